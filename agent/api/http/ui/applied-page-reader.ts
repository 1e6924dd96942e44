/** Reads the applied `status_page` and the posted notices from the servers, for the visitors of the page. */
import { isExpected } from '../../../../proto/errors.ts';
import type { HttpContext } from '../context.ts';
import { type ServedPage, savePage } from './saved-page.ts';

/** How long all visitors share one answer, so that more visitors do not add load on the servers. */
const sharedMs = 1_000;
const timeoutMs = 3_000;

export interface AppliedSource extends ServedPage {
  /** Changes when `source`, `notices` or `timezone` does. */
  readonly version: string;
  /** True if no server with a current state has answered. The other fields are then those of the saved copy. */
  readonly isStale: boolean;
}

const nothingServed: ServedPage = { source: '', notices: [] };
export const nothingApplied: AppliedSource = { ...nothingServed, version: '', isStale: false };

export class AppliedPageReader {
  #last = nothingApplied;
  #expiresMs = Number.NEGATIVE_INFINITY;
  #reading: Promise<AppliedSource> | null = null;

  async read(context: HttpContext): Promise<AppliedSource> {
    if (context.clock.nowMs() < this.#expiresMs) return this.#last;
    this.#reading ??= this.#ask(context).finally(() => {
      this.#reading = null;
      this.#expiresMs = context.clock.nowMs() + sharedMs;
    });
    return this.#reading;
  }

  async #ask(context: HttpContext): Promise<AppliedSource> {
    const { rpc, config, savedPage } = context;
    let served = savedPage.read()?.served ?? nothingServed;
    let isStale = false;
    try {
      const params = { node: config().nodeName, logoId: served.logoId ?? '' };
      const { logo = served.logo, ...answer } = await rpc.call('fleet.statusPage', params, { timeoutMs });
      served = { notices: [], ...answer, ...(answer.logoId && { logo }) };
    } catch (error) {
      if (!isExpected(error)) throw error;
      // A remote agent may not call this method.
      if (error.code === 'PERMISSION_DENIED') served = nothingServed;
      else isStale = true;
    }
    if (!isStale) savePage(context, () => ({ served }));
    this.#last = { ...served, version: JSON.stringify({ ...served, logo: undefined }), isStale };
    return this.#last;
  }
}
