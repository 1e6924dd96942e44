/** Decides from when a new or changed silence counts. Not for the state machine, because it needs time zone data. */
import { ExpectedError } from '../../proto/errors.ts';
import type { Silence, SilenceDraft } from '../../proto/schema/rpc/silences.ts';
import { clockChangeMsMax, parseStoredCron } from '../../proto/time/cron.ts';
import { TimeZone } from '../../proto/time/time-zone.ts';
import { activeUntil, upcomingOccurrence } from '../state/fsm/silences/match.ts';

const secondMs = 1_000;

/**
 * Returns the start to store for `draft`, which replaces `stored` if there is one. Throws BAD_REQUEST if the
 * change could only bring back a time that has ended.
 */
export function startToStore(
  stored: Silence | undefined,
  draft: SilenceDraft,
  nowWallMs: number,
): number | null {
  if (draft.startWallMs === null) return null;
  const startWallMs = withSkippedHour(draft.startWallMs, draft.recurring);
  if (stored === undefined || !beginsUnasked(stored, { ...draft, startWallMs }, nowWallMs))
    return startWallMs;
  if (draft.recurring !== null) return Math.floor(nowWallMs) + secondMs;
  throw new ExpectedError(
    'BAD_REQUEST',
    'Invalid Start: the period with this start has already ended, and changing it does not start it again. To begin again now, leave out Start',
  );
}

/**
 * Whether `changed` would be active at once, although `stored` is not, and nobody has chosen a new start for it.
 * For example, the plan "Fridays at 14:00 for 1 h" is made 4 h long on a Friday at 15:30.
 */
export function beginsUnasked(stored: Silence, changed: Silence, nowWallMs: number): boolean {
  const fromWallMs = upcomingOccurrence(changed, nowWallMs)?.fromWallMs ?? Infinity;
  if (fromWallMs > nowWallMs || activeUntil(stored, nowWallMs) !== null) return false;
  // A plan that has not begun has no time that has ended. "End it this time" sets the start to the next second.
  if (stored.startWallMs > nowWallMs + secondMs) return false;
  if (Math.abs(changed.startWallMs - stored.startWallMs) < secondMs) return true;
  // A program may send its own start again, after the servers have moved the stored one.
  const { recurring } = stored;
  return recurring === null
    ? Math.abs(fromWallMs - stored.startWallMs) < secondMs
    : isTimeOf(recurring.cron, recurring.timezone, fromWallMs);
}

/**
 * If the clocks skip 02:30, then a start at that time is read as 03:30, but cron runs `30 2 * * 0` at 03:00.
 * This moves such a start to 03:00, so that the first time is not left out.
 */
function withSkippedHour(startWallMs: number, recurring: Silence['recurring']): number {
  const zone = recurring && TimeZone.named(recurring.timezone);
  if (!zone) return startWallMs;
  const earlierWallMs = startWallMs - clockChangeMsMax;
  const [offsetMs, changeWallMs] = [zone.offsetMs(earlierWallMs), zone.nextChange(earlierWallMs)];
  const isSkipped = changeWallMs <= startWallMs && startWallMs + offsetMs < zone.localMs(changeWallMs);
  return isSkipped && isTimeOf(recurring.cron, 'UTC', startWallMs + offsetMs) ? changeWallMs : startWallMs;
}

function isTimeOf(expression: string, timezone: string, wallMs: number): boolean {
  const cron = parseStoredCron(expression, timezone);
  return cron.ok && cron.next(wallMs - secondMs) === wallMs;
}
