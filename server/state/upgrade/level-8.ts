/**
 * From level 7 (release 1.6) to level 8 (release 2.0). Release 1.6 keeps some rows of 1.5, and corrects them at
 * each read. The former rules do the same until the upgrade is finalized, and the migration then does it once.
 */
import { rolePolicy } from '../../../proto/acl/roles.ts';
import type { AclPolicy } from '../../../proto/schema/acl.ts';
import type { CheckRow } from '../../../proto/schema/catalog.ts';
import { policiesOf } from '../fsm/acl/state.ts';
import { resultOf } from '../fsm/availability/failed-parents.ts';
import { type Step, was } from './step.ts';

export const level8: Step = {
  level: 8,
  formerRules: [
    was(policiesOf, (state, ids) => policiesOf(state, ids).map(withoutNodeWrite)),
    was(resultOf, (state, failure) => withAnswer(resultOf(state, failure))),
  ],
  migrate({ acl, applied, catalog }) {
    for (const [id, policy] of acl.policies) acl.policies.set(id, withoutNodeWrite(policy));
    for (const target of applied.targets.keys())
      for (const row of catalog.checksOf(target))
        if (withAnswer(row) !== row) catalog.putCheck(withAnswer(row));
  },
};

const formerOperator = rolePolicy('operator', ['oncall', 'operator', 'node']);

/**
 * The policy `operator` as 1.5 has created it loses its `node:write`. A policy whose name, description or rules
 * somebody has changed stays as it is.
 */
function withoutNodeWrite(policy: AclPolicy): AclPolicy {
  const { Name, Description, Rules } = formerOperator;
  if (policy.name !== Name || policy.description !== Description || policy.rules !== Rules) return policy;
  const parsedRules = policy.parsedRules.map((each) =>
    each.resource === 'node' ? { ...each, access: 'read' as const } : each,
  );
  return { ...policy, rules: rolePolicy('operator').Rules, parsedRules };
}

/**
 * Matches the output with which 1.5 reports that it has reached a target: an HTTP status, a refused connection,
 * a bad certificate, a missing DNS record, or the status of gRPC or SNMP. A name server that refuses is no such
 * answer.
 */
const answer =
  /^(?!.*\blookup )(?:HTTP [A-Z]+ \S+: \d{3} |SNMP \S+: (?!no response)|DNS .*(?:; missing: |: no records)|gRPC check \S+: [A-Z_]+$|.*(?:: connection refused|(?:the|verify|no) certificate))/m;

/** Agents before 1.6 do not say whether a failing target has answered, so their output decides. */
function withAnswer(row: CheckRow): CheckRow {
  const hasAnswered = row.status === 'critical' && row.hasAnswered === undefined && answer.test(row.output);
  return hasAnswered ? { ...row, hasAnswered } : row;
}
