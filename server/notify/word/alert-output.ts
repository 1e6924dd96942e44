/** Chooses what a notification shows of the output of a check. */

import { isLoopback } from '../../../proto/parse/address.ts';
import { coveredBy } from '../../../proto/schema/check-labels.ts';
import { withoutMiddle } from '../../../proto/text/shorten.ts';
import { causeLength, outputText } from '../../../proto/wording/check-output.ts';
import { plainFailure } from '../../../proto/wording/failure-sentence.ts';
import type { Alert } from '../notification.ts';
import { type ReaderClock, withLocalTimes } from './local-time.ts';

/** With these limits, a message about a script fits on the screen of a phone. */
const causeLengthMax = 300;
const detailsLengthMax = 400;
/** `rollcall discover` names the check of a site like this: `https://shop.example`. */
const siteName = /^https?:\/\/[^\s/]+$/;

/** Returns the lines to show. The first one is the cause, or for a recovery the new result. */
export function outputLines(alert: Alert, clock: ReaderClock): string[] {
  const { node, output, status, check, resolvedWallMs } = alert;
  // These checks also pass with an answer such as `405 Not Allowed`, which would read like an error.
  if (status === 'passing' && /^(?:HTTP |A program listens )/.test(output) && isProposed(alert))
    return ['It answers again'];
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
  if (causeLength(output) > 0) return [cause, ...details.flatMap((line) => withoutProbe(line, alert))];
  return [cause, ...withoutMiddle(details.join('\n'), detailsLengthMax).split('\n')];
}

function isProposed({ name, labels }: Alert): boolean {
  return siteName.test(name) || labels.discovered !== undefined || coveredBy(labels).length > 0;
}

/** Nobody can open `https://127.0.0.1/`. So a site gets its name, and a web server's request is left out. */
function withoutProbe(line: string, alert: Alert): string[] {
  const [, method, address, rest] =
    /^([A-Z]+) https?:\/\/([\d.]+|\[[\da-f:]+\])(?::\d+)?(\/.*)/.exec(line) ?? [];
  if (address === undefined || !isProposed(alert)) return [line];
  if (!siteName.test(alert.name)) return [];
  const place = isLoopback(address.replace(/^\[|\]$/g, '')) ? 'on this host' : `at ${address}`;
  return [`${method} ${alert.name}${rest} (asked ${place})`];
}
