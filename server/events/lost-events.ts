/**
 * Decides what becomes of the events that this server is missing:
 *
 *     this server can still read them           they are salvaged (`salvage.ts`)
 *     another server has them                   they are fetched (`backfill.ts`)
 *     a server that cannot be asked may have    their readers wait, and the leader warns
 *     every server says that it lacks them      they become a gap
 *
 * Every server comes to that result by itself, so readers pass the gap even while the leader cannot record it
 * (`record-lost-events.ts`), as before an upgrade is finalized.
 */
import { isExpected } from '../../proto/errors.ts';
import type { ServerId } from '../../proto/raft/raft.ts';
import { every } from '../../proto/runtime/tasks/tasks.ts';
import { lostGap, type OffsetRange, without } from '../state/fsm/offset-gaps.ts';
import type { BackfillOptions } from './backfill.ts';

export interface LostEventsOptions extends Omit<BackfillOptions, 'onChange'> {
  /** Whether this server has applied an entry of the present leader, so that it knows all other servers. */
  isCurrent(): boolean;
}

const intervalMs = 1_000;
const timeoutMs = 3_000;

export function findLostEvents(options: LostEventsOptions, signal: AbortSignal): Promise<void> {
  const { events, clock, logger } = options;
  let logged = 0;
  const idle = {
    forMs: () => (events.missing || events.awaited || events.damage.length > logged ? 0 : Infinity),
    onChange: (wake: () => void) => events.onAppend(wake),
  };
  return every({ clock, signal, intervalMs, firstMs: 0, idle }, async () => {
    for (const { file, reason } of events.damage.slice(logged))
      logger.error(`corrupt event log segment; check the disk of this server: ${file}: ${reason}`);
    logged = events.damage.length;
    if (events.missing !== null) await events.salvage();
    if (events.missing === null) events.awaited = null;
    else if (options.isCurrent()) await askServers(options, signal);
  });
}

async function askServers(options: LostEventsOptions, signal: AbortSignal): Promise<void> {
  const { events, clock, logger, otherServers } = options;
  const servers = otherServers();
  const { logId } = events;
  const answers = await Promise.all(servers.map((id) => lackingOn(options, id)));
  const hasChanged = events.logId !== logId || otherServers().some((id) => !servers.includes(id));
  if (signal.aborted || hasChanged || events.lacking === undefined) return;
  let nowhere = events.allMissing;
  for (const lacking of answers) if (lacking) nowhere = without(nowhere, without(nowhere, lacking));
  const unasked = servers.filter((_, at) => answers[at] === undefined);
  if (unasked.length > 0 && nowhere.length > 0) {
    const sinceMs = events.awaited?.sinceMs ?? clock.nowMs();
    events.awaited = { from: nowhere[0]!.from, to: nowhere.at(-1)!.to, servers: unasked, sinceMs };
    return;
  }
  events.awaited = null;
  for (const range of nowhere) {
    logger.error(`no server has the events ${range.from} to ${range.to} any more; subscribers get a gap`);
    events.skip(lostGap(range, new Date(clock.wallMs()).toISOString()));
  }
}

/** Returns the events that a server lacks, or undefined if it does not say. */
async function lackingOn(
  { rpc, events }: LostEventsOptions,
  server: ServerId,
): Promise<readonly OffsetRange[] | undefined> {
  try {
    const { logId, lacking, firstOffset } = await rpc(server).call('status', {}, { timeoutMs });
    if (logId !== events.logId) return undefined;
    // Without the list, a server says only from which offset on it has all events.
    return lacking ?? (firstOffset <= (events.allMissing[0]?.from ?? 0) ? [] : undefined);
  } catch (error) {
    if (!isExpected(error)) throw error;
    return undefined;
  }
}
