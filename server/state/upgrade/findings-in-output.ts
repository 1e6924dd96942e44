/**
 * Reads the findings of a warning from the sentences of release 2.0, for a result without a cause. Do not adapt
 * the patterns to a new wording.
 */
import { withoutQuantities } from '../../../proto/text/quantities.ts';
import { statusLine } from '../../../proto/wording/check-output.ts';

/** Returns what a check of this type has found, without numbers. */
export function findingsIn(type: string, output: string): string[] {
  // A disk has one sentence for each fault. For other types, the rest of the output explains the first sentence.
  const sentences = output.trim().split('\n', 1)[0]!.split('. ');
  const findings = failuresOfResponse(output) ?? sentences.slice(0, type === 'disk' ? undefined : 1);
  return findings.map(withoutQuantities);
}

/** Returns the failed assertions and a status that is no success, or null if the output has no response. */
function failuresOfResponse(output: string): string[] | null {
  const found = statusLine.exec(output);
  if (found === null) return null;
  const failures = output.slice(0, found.index).split('\n').slice(0, -1);
  return found[2]!.startsWith('2') ? failures : [...failures, 'the status is no success'];
}
