/**
 * Warns when a subscriber is stuck or gone, because its script may be somebody's pager. The leader warns when
 * events have waited for a cursor for its `warnAfterMs`, and the cursor has not moved in that time. The start
 * of each wait is stored in Raft, so that an election neither ends a warning nor begins the wait again.
 */
import { durationText } from '../../../proto/time/duration.ts';
import { openWarnings, type WarningDraft } from '../../state/fsm/cluster/server-warnings.ts';
import type { CursorRow, CursorWait } from '../../state/fsm/events/cursors.ts';
import { countEvents } from '../../state/fsm/offset-gaps.ts';
import type { LeaderContext } from '../context.ts';
import type { CursorLeases } from '../cursor-leases.ts';
import { awaitedText } from './event-warnings.ts';
import { draftOf } from './find-warnings.ts';

/**
 * How long a new leader begins no warning. Subscribers cannot acknowledge without a leader, and need time to
 * reconnect.
 */
const reconnectMs = 30_000;
/** Maximum number of cursors that have a warning of their own. One further warning stands for all others. */
const warningsMax = 20;
/** Maximum number of cursors in one Raft command. */
const waitsMax = 1_000;

/**
 * Stores for which cursors events have begun or ceased to wait. Rejects with an `ExpectedError` if this
 * server is no longer the leader.
 */
export async function recordCursorWaits(
  { state, propose }: LeaderContext,
  leases: CursorLeases,
): Promise<void> {
  const { cursors, events } = state();
  const waits: CursorWait[] = [];
  for (const [name, { offset, pendingProblems, wait }] of cursors) {
    const after = leases.doneOffset(name, offset);
    if (pendingProblems > 0 || countEvents(events.gaps, after + 1, events.last) > 0) {
      if (wait === null || after > wait.after) waits.push({ name, after });
    } else if (wait !== null) waits.push({ name, after: null });
    if (waits.length === waitsMax) break;
  }
  if (waits.length > 0) await propose({ kind: 'cursor.waits', waits });
}

/**
 * Returns the warnings about subscribers that apply now. `leadingMs` is how long this server has been the
 * leader.
 */
export function findSubscriberWarnings(
  leader: LeaderContext,
  leases: CursorLeases,
  leadingMs: number,
): WarningDraft[] {
  const state = leader.state();
  const nowClusterMs = leader.clusterMs();
  const open = new Set(
    openWarnings(state).flatMap(({ kind, subject }) => (kind === 'subscriber' ? subject : [])),
  );
  const overdue = [...state.cursors]
    .filter(([name, { wait, warnAfterMs }]) => {
      if (wait === null || warnAfterMs === null || nowClusterMs - wait.sinceClusterMs < warnAfterMs)
        return false;
      return open.has(name) || open.has('') || leadingMs >= Math.min(reconnectMs, warnAfterMs);
    })
    .sort(([a], [b]) => Number(open.has(b)) - Number(open.has(a)));
  const warningOf = (subject: string, output: string) => {
    const { isOpen: _, ...draft } = draftOf(leader, 'subscriber', subject, leader.id);
    return { ...draft, output };
  };
  const { awaited } = leader.events;
  const causeOf = (name: string, row: CursorRow) =>
    awaited !== null && row.offset < awaited.to
      ? `The cursor ${JSON.stringify(name)} cannot advance. ${awaitedText(state, awaited)}`
      : textOf(name, row, leases.wasTakenRecently(name));
  const warnings = overdue.slice(0, warningsMax).map(([name, row]) => warningOf(name, causeOf(name, row)));
  if (overdue.length <= warningsMax) return warnings;
  const text = `More than ${warningsMax} subscribers are stuck or gone. GET /v1/events/cursors lists all cursors.`;
  return [...warnings, warningOf('', text)];
}

function textOf(name: string, { pendingProblems, warnAfterMs }: CursorRow, isTaken: boolean): string {
  const ofStream = isTaken
    ? 'Its subscriber was connected, but did not acknowledge them.'
    : 'No subscriber was connected when this warning began.';
  return [
    `Events have waited for the cursor ${JSON.stringify(name)} for at least ${durationText(warnAfterMs!, 'cut')}.`,
    pendingProblems > 0
      ? 'Its subscriber has not handled all problems that were open at its start.'
      : ofStream,
    'See the log of the subscriber. If the cursor is no longer needed, remove it with DELETE /v1/events/cursors/NAME.',
  ].join(' ');
}
