/** Reads the applied `status_page` and the posted notices from the servers, for the visitors of the page. */
import { isExpected } from '../../../../proto/errors.ts';
import { sleep } from '../../../../proto/runtime/tasks/notifier.ts';
import type { HttpContext } from '../context.ts';
import { type ServedPage, savePage } from './saved-page.ts';

/** How long all visitors share one answer, so that more visitors do not add load on the servers. */
const sharedMs = 1_000;
const timeoutMs = 3_000;
const startWaitMs = 8_000;
const retryMs = 200;

export interface AppliedSource extends ServedPage {
  /** Changes when `source`, `notices` or `timezone` does. */
  readonly version: string;
  /** True if no server with a current state has answered. The other fields are then those of the saved copy. */
  readonly isStale: boolean;
}

const nothingServed: ServedPage = { source: '', notices: [] };
export const nothingApplied: AppliedSource = { ...nothingServed, version: '', isStale: false };

/** The key is the saved copy, because all ports of an agent share it. */
const starts = new WeakMap<object, { readonly untilMs: number; readonly signal: AbortSignal }>();

/**
 * Lets visitors wait for a server in the next seconds, or until `signal` aborts. Call it when the agent starts: its
 * copy may have what was taken off the page while the agent was stopped, and usually a server answers soon.
 */
export function expectServers({ clock, savedPage }: HttpContext, signal: AbortSignal): void {
  starts.set(savedPage, { untilMs: clock.nowMs() + startWaitMs, signal });
}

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
    const { clock, savedPage } = context;
    const start = starts.get(savedPage);
    let answer = await askServers(context);
    while (answer === undefined && start && !start.signal.aborted && clock.nowMs() < start.untilMs) {
      await sleep(clock, retryMs, start.signal);
      answer = await askServers(context);
    }
    const served = answer ?? savedPage.read()?.served ?? nothingServed;
    if (answer !== undefined) savePage(context, () => ({ served }));
    const version = JSON.stringify({ ...served, logo: undefined });
    this.#last = { ...served, version, isStale: answer === undefined };
    return this.#last;
  }
}

/** Returns undefined if no server with a current state has answered. */
async function askServers({ rpc, config, savedPage }: HttpContext): Promise<ServedPage | undefined> {
  const saved = savedPage.read()?.served;
  try {
    const params = { node: config().nodeName, logoId: saved?.logoId ?? '' };
    const { logo = saved?.logo, ...answer } = await rpc.call('fleet.statusPage', params, { timeoutMs });
    return { notices: [], ...answer, ...(answer.logoId && { logo }) };
  } catch (error) {
    if (!isExpected(error)) throw error;
    // A remote agent may not call this method.
    return error.code === 'PERMISSION_DENIED' ? nothingServed : undefined;
  }
}
