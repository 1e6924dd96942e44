import type { CheckSpec } from '../../proto/schema/definitions.ts';
import { type CheckResult, type CheckType, withCause } from './check-type.ts';

const other = { kind: 'other' } as const;

const lacksCause = ({ status, resultCause }: CheckResult) =>
  status !== 'passing' && resultCause === undefined;

/**
 * Gives the cause `other` to the results for which the check type names none. The servers would otherwise look
 * for a cause in the output, and could take the text of a script for one of ours.
 */
export function withCauses(type: CheckType<CheckSpec>): CheckType<CheckSpec> {
  return { run: (spec, context) => type.run(spec, context).then(completed) };
}

function completed(given: CheckResult): CheckResult {
  const result = lacksCause(given) ? withCause(given, other) : given;
  if (!given.items?.some(lacksCause)) return result;
  return {
    ...result,
    items: given.items.map((item) => (lacksCause(item) ? { ...item, resultCause: other } : item)),
  };
}
