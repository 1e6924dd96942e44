/**
 * Fetches the events that this server is missing from another server: events from before a snapshot that it
 * received, and events that its disk has lost. Until they are fetched, this server relays them to its
 * subscribers from a server that has them. If none has them, `lost-events.ts` turns them into a gap.
 */

import { isExpected, messageOf } from '../../proto/errors.ts';
import { everyEvent } from '../../proto/filter/event-filter.ts';
import type { ServerId } from '../../proto/raft/raft.ts';
import { asPageOrMessage, eventsOf, type StoredEvent } from '../../proto/rpc/event-page.ts';
import type { Rpc } from '../../proto/rpc/rpc.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import type { Logger } from '../../proto/runtime/logger.ts';
import type { Subscribe } from '../../proto/runtime/tasks/notifier.ts';
import { every, idleWhile } from '../../proto/runtime/tasks/tasks.ts';
import type { EventLog } from './event-log.ts';

export interface OtherServers {
  /** All other servers, the leader first. */
  otherServers(): readonly ServerId[];
  rpc(server: ServerId): Rpc;
}

/**
 * Streams the consecutive events after the offset `after` from the first server that has them. The stream
 * ends when that server disconnects, or reaches events that it lacks or offsets that the log has skipped. It
 * is empty if no server has the events.
 */
export async function* fetchFromPeers(
  { otherServers, rpc }: OtherServers,
  { after, logId }: { readonly after: number; readonly logId: string },
  signal: AbortSignal,
): AsyncGenerator<readonly StoredEvent[], void, undefined> {
  let at = after;
  for (const id of otherServers()) {
    try {
      const status = await rpc(id).call('status', {});
      const { lacking = [{ from: 1, to: status.firstOffset - 1 }] } = status;
      const end = lacking.find(({ to }) => to > at)?.from ?? Number.POSITIVE_INFINITY;
      if (end <= at + 1 || status.lastOffset <= at) continue;
      const params = { after: at, logId, filter: everyEvent, pages: true };
      for await (const record of rpc(id).stream('events.read', params, { signal })) {
        const item = asPageOrMessage(record);
        if ('Gap' in item) break;
        if (!('Lines' in item)) continue;
        at = item.Offsets.at(-1)!;
        yield eventsOf(item);
        if (at + 1 >= end) break;
      }
    } catch (error) {
      if (!isExpected(error)) throw error;
    }
    if (signal.aborted || at > after) return;
  }
}

export interface BackfillOptions extends OtherServers {
  readonly events: EventLog;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Reports when `otherServers` may have changed. */
  readonly onChange: Subscribe;
}

/** Time between two checks for missing events; a snapshot can arrive at any time. */
const intervalMs = 1_000;
/** Number of events from which a write begins. */
const batchMax = 256;

export function backfillEvents(options: BackfillOptions, signal: AbortSignal): Promise<void> {
  const idle = idleWhile(() => options.otherServers().length === 0, options.onChange);
  return every({ clock: options.clock, signal, intervalMs, idle }, () => fill(options, signal));
}

async function fill(options: BackfillOptions, signal: AbortSignal): Promise<void> {
  const { events, logger } = options;
  const missing = events.missing;
  if (missing === null) return;
  try {
    await fetchRange(options, missing.from - 1, missing.to, signal);
  } catch (error) {
    if (!isExpected(error)) throw error;
    logger.warn(`cannot fetch events ${missing.from} to ${missing.to} yet: ${messageOf(error)}`);
  }
  if (events.missing === null && events.gapAt(missing.to) === undefined)
    logger.info(`fetched events ${missing.from} to ${missing.to} from another server`);
}

async function fetchRange(
  options: BackfillOptions,
  after: number,
  to: number,
  signal: AbortSignal,
): Promise<void> {
  const { events } = options;
  let batch: StoredEvent[] = [];
  for await (const page of fetchFromPeers(options, { after, logId: events.logId }, signal)) {
    batch.push(...page);
    const isLast = page.at(-1)!.offset >= to;
    if (batch.length < batchMax && !isLast) continue;
    if (!(await keep(events, batch))) return;
    batch = [];
    if (isLast) return;
  }
  if (batch.length > 0) await keep(events, batch);
}

/**
 * Stores a batch of fetched events. Returns false if the batch no longer fits the missing range, because
 * events were trimmed or the log was reset.
 */
async function keep(events: EventLog, batch: readonly StoredEvent[]): Promise<boolean> {
  const missing = events.missing;
  const fitting = batch.filter(
    ({ offset }) => missing !== null && offset >= missing.from && offset <= missing.to,
  );
  if (fitting[0]?.offset !== missing?.from) return false;
  await events.backfill(fitting);
  return true;
}
