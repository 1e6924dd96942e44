/** Reads the event log as one stream: when a server fails, the stream continues at another one after the last offset. */

import { type ErrorCode, ExpectedError, isExpected } from '../../proto/errors.ts';
import type { Clock } from '../../proto/host.ts';
import { sleep } from '../../proto/notifier.ts';
import type { EventFilter, Rpc, ServerStatus } from '../../proto/rpc.ts';
import type { StreamRecord } from '../../proto/schema/event.ts';
import { positionOf } from '../../proto/schema/stream-position.ts';
import { Backoff } from '../../proto/tasks.ts';

/** Delay before the next attempt; doubled each time up to the maximum. */
const retryMsMin = 50;
const retryMsMax = 2_000;
/** With a cursor: a new leader reserves the cursor for 800 ms (server/leader/cursor-leases.ts). */
const cursorRetryMsMax = 500;

/** This server cannot continue, but another one can. */
const serverLost: readonly ErrorCode[] = ['CONNECTION_LOST', 'STOPPING', 'NOT_LEADER'];
/** No server can continue now. These errors are retried only after the first record, or with `retryFromStart`. */
const serversMissing: readonly ErrorCode[] = ['NO_SERVERS', 'NO_LEADER', 'TIMEOUT', 'BUSY'];

export interface EventStreamRequest {
  /** null: only new events. */
  readonly after: number | null;
  /** Id of the log that `after` belongs to; '' when unknown. */
  readonly logId: string;
  readonly filter: EventFilter;
  /** Name of a cursor; `after` null then means after its acknowledged offset. */
  readonly cursor?: string | undefined;
  /** Get the position each time the servers have skipped the newest event. */
  readonly positions?: boolean;
  /** With `cursor`: the subscriber acknowledges events, so the servers notice when it hangs. */
  readonly confirms?: boolean;
}

export interface EventFeedPorts {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Also retries when no server is available at the start. Default: false. */
  readonly retryFromStart?: boolean;
}

/**
 * Ends only when `signal` aborts. Throws errors of the request (BAD_REQUEST, OFFSET_FUTURE …), and before the first record also
 * errors of the servers (NO_SERVERS …).
 */
export async function* followEvents(
  rpc: Rpc,
  request: EventStreamRequest,
  ports: EventFeedPorts,
): AsyncGenerator<StreamRecord, void, undefined> {
  const { clock, signal, retryFromStart = false } = ports;
  const { filter, cursor, confirms = false, positions = false } = request;
  const options = {
    ...(cursor === undefined ? {} : { cursor, confirms }),
    ...(positions ? { positions } : {}),
  };
  // For new events the current offset is needed first, or events would be missed if the server failed before the first one.
  const onlyNew = request.after === null && cursor === undefined;
  let { after, logId } = onlyNew ? await currentOffset(rpc, request.logId) : request;
  let hasStarted = onlyNew || retryFromStart;
  const backoff = new Backoff({
    firstMs: retryMsMin,
    maxMs: cursor === undefined ? retryMsMax : cursorRetryMsMax,
  });
  while (!signal.aborted) {
    try {
      for await (const record of rpc.stream(
        'events.read',
        { after, logId, filter, ...options },
        { signal },
      )) {
        hasStarted = true;
        backoff.reset();
        if ('Offset' in record && after !== null && record.Offset <= after) continue;
        after = positionOf(record, after);
        yield record;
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
 * Id and offsets of the event log. Rejects with NO_LEADER while the server has none, for example after a restart until the other
 * servers have confirmed its node id: a subscriber must not take that for a new event log.
 */
export async function eventLogStatus(rpc: Rpc): Promise<ServerStatus> {
  const status = await rpc.call('status', {});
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
