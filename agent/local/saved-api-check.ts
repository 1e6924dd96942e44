/**
 * The form in which the agent saves a check of the HTTP API. After a downgrade, the agent would ignore the keys
 * that it does not know, and could report a failing service as passing. So a check with such a key is saved as a
 * placeholder, which shows a warning there, and its own spec is saved beside that.
 */
import { tooOldText } from '../../proto/schema/applied-rights.ts';
import type { CheckDefinition, CheckSpec } from '../../proto/schema/definitions.ts';

export interface SavedApiCheck extends CheckDefinition {
  readonly ownSpec?: CheckSpec;
}

export function savedFormOf(check: CheckDefinition): SavedApiCheck {
  if (!hasNewKeys(check.spec)) return check;
  return { ...check, spec: { type: 'refused', reason: tooOldText }, ownSpec: check.spec };
}

export function fromSavedForm({ ownSpec, ...check }: SavedApiCheck): CheckDefinition {
  return ownSpec === undefined ? check : { ...check, spec: ownSpec };
}

/** Whether the check has a key of `keyLevels` without which it could pass wrongly. */
function hasNewKeys(spec: CheckSpec): boolean {
  if ('ipVersion' in spec) return true;
  if (spec.type === 'tcp' || spec.type === 'udp') return (spec.send ?? spec.expect) !== undefined;
  return spec.type === 'http' && (spec.assertion?.bodyExpressions ?? spec.assertion?.url) !== undefined;
}
