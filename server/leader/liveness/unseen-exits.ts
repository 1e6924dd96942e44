/** Estimates when a host went down that no server and no other agent saw go. */

import { runSaveIntervalMs } from '../../../proto/schema/absence.ts';
import type { NodeRow } from '../../../proto/schema/catalog.ts';
import { serfHealth } from '../../../proto/schema/constants.ts';
import type { Downtime } from '../../../proto/schema/rpc/liveness.ts';
import { lastChangeWallMs } from '../../state/fsm/cluster/clock.ts';
import type { Estimate } from '../../state/fsm/estimates.ts';
import type { State } from '../../state/fsm/state.ts';
import { catchUpMs } from './commands.ts';
import { wallMsOf } from './observation.ts';

type Log = Pick<State, 'catalog' | 'leaderless' | 'servers' | 'clock'>;

/** The time that a slow disk can add to the interval between two saves of an agent. */
const slowSaveMs = 5_000;
/**
 * An idle agent whose crash is dated by the servers ran for at most this much longer. It would otherwise have
 * noticed that they are gone, and saved its record.
 */
const idleRunMs = 90_000;

/**
 * Returns when the agent of `row` crashed, and the limits of that time. The agent has reported the downtime as
 * `reported`, which begins with its last save. `dated` begins where the servers' own records put the start.
 */
export function estimateCrash(
  log: Log,
  row: NodeRow,
  { reported, dated }: { readonly reported: Downtime; readonly dated: Downtime },
  wallMs: number,
): { goneWallMs: number; estimate: Estimate } {
  const savedWallMs = wallMsOf(reported.fromAgoMs, wallMs);
  const datedWallMs = wallMsOf(dated.fromAgoMs, wallMs);
  const returnedWallMs = wallMsOf(reported.untilAgoMs, wallMs);
  const nextSaveWallMs = savedWallMs + (reported.startWithinMs ?? runSaveIntervalMs) + slowSaveMs;
  const latestWallMs = Math.min(nextSaveWallMs, datedWallMs + idleRunMs, returnedWallMs);
  // All that the log has of this run, such as a note, was written before the servers lost their leader. If that
  // was after the last save, the save would put the crash before those events. `dated` has that time already
  // if the agent was idle.
  const [lostWallMs = 0] =
    log.leaderless.find(([fromWallMs]) => fromWallMs >= savedWallMs && fromWallMs < returnedWallMs) ?? [];
  const goneWallMs =
    reported.startWithinMs === undefined
      ? Math.min(Math.max(datedWallMs, lostWallMs), latestWallMs)
      : datedWallMs;
  // The only server ran for as long as there was a leader.
  const isOnlyServer = log.servers.size === 1 && log.servers.has(row.id);
  const earliestWallMs = isOnlyServer ? goneWallMs : Math.max(savedWallMs, goneWallMs - detectionMsOf(row));
  return { goneWallMs, estimate: { earliestWallMs, latestWallMs: Math.max(goneWallMs, latestWallMs) } };
}

/**
 * For a host of which the running servers know nothing but that it does not answer now: returns the limits of
 * the time of its failure. Undefined unless the servers have just been without a leader.
 */
export function estimateSilence(log: Log, row: NodeRow, wallMs: number): Estimate | undefined {
  const remoteMs = row.remote?.failedAfterMs ?? 0;
  let lostWallMs = wallMs;
  // Leaders that were replaced before they could log the host have not seen it either.
  for (const [fromWallMs, untilWallMs] of log.leaderless.toReversed())
    if (lostWallMs - untilWallMs <= catchUpMs + 2 * remoteMs) lostWallMs = fromWallMs;
  if (lostWallMs === wallMs) return undefined;
  const aliveWallMs = lastChangeWallMs(log, log.catalog.check(row.name, serfHealth)) || 0;
  const earliestWallMs = Math.max(lostWallMs - detectionMsOf(row), aliveWallMs);
  return { earliestWallMs: Math.round(Math.min(earliestWallMs, wallMs)), latestWallMs: Math.ceil(wallMs) };
}

/** The longest time for which a host can be dead without a leader noticing. */
function detectionMsOf({ remote }: NodeRow): number {
  return remote?.failedAfterMs ?? 30_000;
}
