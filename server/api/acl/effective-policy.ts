import { rolePolicy } from '../../../proto/acl/roles.ts';
import type { AclPolicy } from '../../../proto/schema/acl.ts';

const former = rolePolicy('operator', ['oncall', 'operator', 'node']);

/**
 * Returns a stored policy as it is enforced and shown. The policy `operator` as 1.5 has created it loses its
 * `node:write`. A policy whose name, description or rules somebody has changed stays as it is.
 */
export function effectivePolicy(policy: AclPolicy): AclPolicy {
  const { name, description, rules } = policy;
  if (name !== former.Name || description !== former.Description || rules !== former.Rules) return policy;
  const parsedRules = policy.parsedRules.map((each) =>
    each.resource === 'node' ? { ...each, access: 'read' as const } : each,
  );
  return { ...policy, rules: rolePolicy('operator').Rules, parsedRules };
}
