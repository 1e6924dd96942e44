/**
 * Reads the event log as one continuous stream. When a server fails, the stream resumes on another server
 * after the last received offset.
 */

import { type ErrorCode, ExpectedError, isExpected } from '../../../proto/errors.ts';
import { asPageOrMessage, type PageOrMessage, pageAfter } from '../../../proto/rpc/event-page.ts';
import type { EventFilter, Rpc, ServerStatus } from '../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { Backoff } from '../../../proto/runtime/tasks/tasks.ts';
import { positionOf } from '../../../proto/schema/stream-position.ts';

/** Delay before the next attempt; doubled each time up to the maximum. */
const retryMsMin = 50;
const retryMsMax = 2_000;
/**
 * Maximum retry delay for a subscriber that reads with a cursor, a named read position that the servers
 * store. The delay is short because a new leader keeps the cursor reserved for its previous subscriber for
 * only 800 ms (server/leader/cursor-leases.ts).
 */
const cursorRetryMsMax = 500;

/** Errors after which another server can continue the stream. They are always retried. */
const serverLost: readonly ErrorCode[] = ['CONNECTION_LOST', 'STOPPING', 'NOT_LEADER'];
/**
 * Errors that mean that no server can serve the event stream right now. They are only retried once the stream
 * has delivered something, or with `retryFromStart`.
 */
const serversMissing: readonly ErrorCode[] = ['NO_SERVERS', 'NO_LEADER', 'TIMEOUT', 'BUSY'];

export interface EventStreamRequest {
  /** Offset after which to start reading; null to read only new events. */
  readonly after: number | null;
  /** Id of the log that `after` belongs to; '' when unknown. */
  readonly logId: string;
  readonly filter: EventFilter;
  /**
   * Name of a cursor, a read position that the servers store for a subscriber. With a cursor, a null `after`
   * means to continue after the last offset that was acknowledged for the cursor.
   */
  readonly cursor?: string | undefined;
  /**
   * Whether the servers send the current offset whenever `filter` has excluded the newest event, so that the
   * subscriber knows how far the log has been read.
   */
  readonly positions?: boolean;
  /**
   * Whether the subscriber acknowledges its events, which lets the servers notice when it hangs. Only used
   * with `cursor`.
   */
  readonly confirms?: boolean;
  /**
   * Whether the subscriber begins with the open problems, and so must know when it gets the cursor. Only used
   * with `cursor`.
   */
  readonly opens?: boolean;
  /**
   * Sets how long an event may wait for `cursor` before the leader warns; null for never. By default, the
   * cursor keeps its setting.
   */
  readonly warnAfterMs?: number | null | undefined;
}

export interface EventFeedPorts {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Whether to keep retrying even if no server is available at the start. Default: false. */
  readonly retryFromStart?: boolean;
}

/**
 * Streams the event log, reconnecting as needed, until `signal` aborts. Errors in the request (BAD_REQUEST,
 * OFFSET_FUTURE …) are always thrown. Errors about unavailable servers (NO_SERVERS …) are only thrown until
 * the stream has delivered something; afterwards they are retried.
 */
export async function* followEvents(
  rpc: Rpc,
  request: EventStreamRequest,
  ports: EventFeedPorts,
): AsyncGenerator<PageOrMessage, void, undefined> {
  const { clock, signal, retryFromStart = false } = ports;
  const { filter, cursor, warnAfterMs, confirms = false, opens = false, positions = false } = request;
  const options = {
    pages: true,
    ...(cursor === undefined ? {} : { cursor, confirms, opens }),
    ...(warnAfterMs === undefined ? {} : { warnAfterMs }),
    ...(positions ? { positions } : {}),
  };
  // To read only new events, fetch the current offset first. Without an offset to resume from, events would
  // be missed if the server failed before sending the first event.
  const onlyNew = request.after === null && cursor === undefined;
  let { after, logId } = onlyNew ? await currentOffset(rpc, request.logId) : request;
  let hasStarted = onlyNew || retryFromStart;
  const backoff = new Backoff({
    firstMs: retryMsMin,
    maxMs: cursor === undefined ? retryMsMax : cursorRetryMsMax,
  });
  while (!signal.aborted) {
    // The first record comes when the leader has given the cursor to this subscriber.
    let isTakeover = opens && cursor !== undefined;
    try {
      for await (const received of rpc.stream(
        'events.read',
        { after, logId, filter, ...options },
        { signal },
      )) {
        hasStarted = true;
        backoff.reset();
        const item = asPageOrMessage(received);
        const record = 'Lines' in item ? pageAfter(item, after ?? 0) : item;
        if (record === null) continue;
        after = positionOf(record, after);
        yield isTakeover && 'Position' in record ? { ...record, Takeover: true } : record;
        isTakeover = false;
        if ('Error' in record) return;
      }
    } catch (error) {
      if (!isExpected(error)) throw error;
      const canRetry = serverLost.includes(error.code) || (hasStarted && serversMissing.includes(error.code));
      if (!canRetry) throw error;
    }
    if (signal.aborted) return;
    await sleep(clock, backoff.nextMs(), signal);
  }
}

/**
 * Returns the id and offsets of the event log. Rejects with NO_LEADER while the server does not know the
 * log's id, because a subscriber could mistake an empty id for a new event log. This happens, for example,
 * after a server restarts, until the other servers have confirmed its node id.
 */
export async function eventLogStatus(rpc: Rpc): Promise<ServerStatus> {
  let status = await rpc.call('status', {});
  if (status.isRestricted) status = await rpc.call('status.full', {});
  if (status.logId === '')
    throw new ExpectedError('NO_LEADER', 'this server is still waiting for the other servers');
  return status;
}

async function currentOffset(rpc: Rpc, logId: string): Promise<{ after: number; logId: string }> {
  const status = await eventLogStatus(rpc);
  if (logId !== '' && status.logId !== logId) {
    throw new ExpectedError('OFFSET_TRIMMED', `the servers have event log ${status.logId}, not ${logId}`);
  }
  return { after: status.lastOffset, logId: status.logId };
}
