/** Chooses what a notification shows of the output of a check. */

import { causeLength, outputText } from '../../../proto/text/check-output.ts';
import { plainFailure } from '../../../proto/text/failure-sentence.ts';
import { withoutMiddle } from '../../../proto/text/shorten.ts';
import type { Alert } from '../notification.ts';
import { type ReaderClock, withLocalTimes } from './local-time.ts';

/** With these limits, a message about a script fits on the screen of a phone. */
const causeLengthMax = 300;
const detailsLengthMax = 400;

/** Returns the lines to show. The first one is the cause, or for a recovery the new result. */
export function outputLines(
  { node, output, status, check, resolvedWallMs }: Alert,
  clock: ReaderClock,
): string[] {
  const lines = outputText(
    check === '' && node !== '' ? plainFailure(node, output) : output,
    resolvedWallMs === null,
  ).split('\n');
  // rollcall has written all lines about a node, a service or a built-in check.
  if (check === '' || check.startsWith('_')) return lines.map((line) => withLocalTimes(line, clock));
  const [first = '', ...details] = lines;
  const cause = withoutMiddle(withLocalTimes(first, clock), causeLengthMax);
  if (resolvedWallMs !== null || status === 'passing' || details.length === 0) return [cause];
  // The details of a network check are short already, and its URL must stay whole.
  if (causeLength(output) > 0) return [cause, ...details];
  return [cause, ...withoutMiddle(details.join('\n'), detailsLengthMax).split('\n')];
}
