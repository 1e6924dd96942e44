/**
 * Tells another kind of finding from another number in the output of a warning. Agents of all versions send
 * only the output, so the kinds are read from that text.
 */
import { failuresOfResponse } from './check-output.ts';

/** Other programs write the output of these check types, or rollcall copies it from another check. */
const foreignTypes: ReadonlySet<string> = new Set([
  '',
  'script',
  'docker',
  'ttl',
  'alias',
  'cron',
  'refused',
]);

/** A number with its unit, because the unit changes with the number: `2 more days`, `47 more hours`, `2 h 3 min`. */
const quantity =
  /-?\d[\d.]*(?: ?(?:more )?(?:[KMGTP]iB|B|ms|min|[smhd]|(?:day|hour|minute|second)s?)(?![a-z])(?: (?=\d+ (?:h|min|s)\b))?)?/g;

/**
 * Returns what a check of this type has found, without numbers. Returns [] for a type such as `script`, whose
 * output can be anything.
 */
export function findingsOf(type: string, output: string): string[] {
  if (foreignTypes.has(type)) return [];
  // A disk has one sentence for each fault. For other types, the rest of the output explains the first sentence.
  const sentences = output.trim().split('\n', 1)[0]!.split('. ');
  const findings = failuresOfResponse(output) ?? sentences.slice(0, type === 'disk' ? undefined : 1);
  return findings.map((finding) => finding.replaceAll(quantity, ''));
}
