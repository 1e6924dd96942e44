/**
 * Lists the silences that a restore on a new host brings back. A silence that was removed after the backup
 * would hide real failures.
 */
import { silenceMatchText } from '../../../proto/wording/silence-match.ts';
import { statusOf } from '../../../server/state/fsm/silences/match.ts';
import type { State } from '../../../server/state/fsm/state.ts';

/**
 * Returns the silences that are active at `wallMs` or begin later. `ActiveUntil` and `Next` are RFC 3339
 * times, or ''.
 */
export function restoredSilences({ silences }: Readonly<State>, wallMs: number) {
  const timeOf = (atWallMs: number | null) =>
    atWallMs === null ? '' : `${new Date(atWallMs).toISOString().slice(0, 19)}Z`;
  return [...silences.values()].flatMap((silence) => {
    const { id, by, reason, match, activeUntilWallMs, nextWallMs } = statusOf(silence, wallMs);
    if (activeUntilWallMs === null && nextWallMs === null) return [];
    return {
      ID: id,
      Match: silenceMatchText(match),
      ActiveUntil: timeOf(activeUntilWallMs),
      Next: timeOf(nextWallMs),
      By: by,
      Reason: reason,
    };
  });
}

/** Returns a paragraph about the silences, or '' if there are none. */
export function silencesText(silences: ReturnType<typeof restoredSilences>): string {
  if (silences.length === 0) return '';
  const lines = silences.map(
    ({ ID, Match, ActiveUntil, Next, By, Reason }) =>
      `  ${ID}  ${Match}  ${ActiveUntil === '' ? `from ${Next}` : `until ${ActiveUntil}`}  by ${By}: ${Reason}\n`,
  );
  return `These silences of the backup hold back notifications, even if they were removed since. End one with \`rollcall silence remove ID\`:\n\n${lines.join('')}\n`;
}
