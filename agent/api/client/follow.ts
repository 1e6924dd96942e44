/**
 * Reads an endless stream of records and reconnects when it is lost, to the next agent if there are several.
 */
import { type AgentList, LogChangedError } from './agent-list.ts';
import { ConnectionError, RequestError } from './errors.ts';
import type { Query } from './query.ts';
import { readRecords } from './response-body.ts';
import { pause } from './timers.ts';

/** Time before the first retry. The time doubles with each further retry, up to the maximum. */
const retryMsMin = 100;
const retryMsMaxDefault = 5_000;

export interface FollowOptions {
  readonly signal: AbortSignal | undefined;
  readonly retryMsMax: number | undefined;
  /** Called with the response headers when the stream is connected. `closed` aborts when that connection ends. */
  readonly onOpen: (headers: Headers, closed: AbortSignal) => void;
}

/**
 * Yields the records of a stream as they arrive, reconnecting until `signal` aborts. `query` is called for
 * each connection attempt. Throws `LogChangedError` if the event log was replaced, and `RequestError` if the
 * request is invalid.
 */
export async function* follow<Item extends object>(
  agents: AgentList,
  path: string,
  query: () => Query,
  { signal, retryMsMax = retryMsMaxDefault, onOpen }: FollowOptions,
): AsyncGenerator<Item[], void, undefined> {
  let retryMs = retryMsMin;
  while (!signal?.aborted) {
    let retryAtOnce = false;
    try {
      const { headers, body } = await agents.open(path, query(), signal);
      const closed = new AbortController();
      try {
        agents.onOpen();
        onOpen(headers, signal ? AbortSignal.any([signal, closed.signal]) : closed.signal);
        for await (const records of readRecords<Item>(body)) {
          retryMs = retryMsMin;
          retryAtOnce = agents.count > 1;
          yield records;
          if (signal?.aborted) return;
        }
        throw new Error('the agent ended the stream');
      } catch (error) {
        if (signal?.aborted) return;
        agents.useNext(error);
      } finally {
        closed.abort();
      }
    } catch (error) {
      if (signal?.aborted) return;
      // Other errors need no report here, because `agents.open` has already reported them.
      if (error instanceof LogChangedError || (error instanceof RequestError && error.isFinal)) throw error;
    }
    if (retryAtOnce) continue;
    // Half of the time is random, so that many subscribers do not reconnect at the same moment.
    await pause(retryMs * (0.5 + Math.random() / 2), signal);
    retryMs = Math.min(retryMsMax, retryMs * 2);
  }
}

/** Repeats `step` until an agent and the servers answer. Returns null if `signal` aborts first. */
export async function retried<Result>(
  step: () => Promise<Result>,
  signal: AbortSignal | undefined,
): Promise<Result | null> {
  while (!signal?.aborted) {
    try {
      const result = await step();
      // A read that was aborted ends early, and is incomplete.
      return signal?.aborted ? null : result;
    } catch (error) {
      if (!(error instanceof ConnectionError || (error instanceof RequestError && !error.isFinal)))
        throw error;
      await pause(1_000, signal);
    }
  }
  return null;
}
