/** Chooses what a notification shows of the output of a check. */
import { outputText } from '../../../proto/text/check-output.ts';
import type { Alert } from '../notification.ts';
import { type ReaderClock, withLocalTimes } from './local-time.ts';

/** Returns the lines to show. The first one is the cause, or for a recovery the new result. */
export function outputLines({ output, status, check, resolvedWallMs }: Alert, clock: ReaderClock): string[] {
  const lines = outputText(output, resolvedWallMs === null).split('\n');
  // rollcall has written all lines about a node, a service or a built-in check.
  if (check === '' || check.startsWith('_')) return lines.map((line) => withLocalTimes(line, clock));
  return [withLocalTimes(lines[0]!, clock), ...(status === 'passing' ? [] : lines.slice(1))];
}
