/** Reads the applied `status_page` and the posted notices from the servers, for the visitors of the page. */
import { isExpected } from '../../../../proto/errors.ts';
import type { Notice } from '../../../../proto/schema/status-page.ts';
import type { RouteContext } from '../route.ts';

/** How long all visitors share one answer, so that more visitors do not add load on the servers. */
const sharedMs = 1_000;
const timeoutMs = 3_000;

export interface AppliedSource {
  /** The JSON of the block, or '' if none is applied. */
  readonly source: string;
  /** The logo of the block, which is not in `source`. */
  readonly logo?: string | undefined;
  readonly logoId?: string;
  readonly notices: readonly Notice[];
  /** The time zone of the cluster. */
  readonly timezone?: string;
  /** Changes when `source`, `notices` or `timezone` does. */
  readonly version: string;
  /** True if no server with a current state has answered. The other fields are then those of the last answer. */
  readonly isStale: boolean;
}

export const nothingApplied: AppliedSource = { source: '', notices: [], version: '', isStale: false };

export class AppliedPageReader {
  #last = nothingApplied;
  #expiresMs = Number.NEGATIVE_INFINITY;
  #reading: Promise<AppliedSource> | null = null;

  async read(context: RouteContext): Promise<AppliedSource> {
    if (context.clock.nowMs() < this.#expiresMs) return this.#last;
    this.#reading ??= this.#ask(context).finally(() => {
      this.#reading = null;
      this.#expiresMs = context.clock.nowMs() + sharedMs;
    });
    return this.#reading;
  }

  async #ask({ rpc, config }: RouteContext): Promise<AppliedSource> {
    try {
      const params = { node: config().nodeName, logoId: this.#last.logoId ?? '' };
      const { logo = this.#last.logo, ...answer } = await rpc.call('fleet.statusPage', params, { timeoutMs });
      this.#last = {
        notices: [],
        ...answer,
        logo: answer.logoId && logo,
        version: JSON.stringify(answer),
        isStale: false,
      };
    } catch (error) {
      if (!isExpected(error)) throw error;
      // A remote agent may not call this method.
      this.#last = error.code === 'PERMISSION_DENIED' ? nothingApplied : { ...this.#last, isStale: true };
    }
    return this.#last;
  }
}
