/**
 * From level 7 (release 1.6) to level 8 (release 2.0). Release 1.6 keeps some rows of 1.5, and corrects them at
 * each read. The former rules do the same until the upgrade is finalized, and the migration then does it once.
 */

import { rolePolicy } from '../../../proto/acl/roles.ts';
import type { AclPolicy } from '../../../proto/schema/acl.ts';
import type { CheckRow } from '../../../proto/schema/catalog.ts';
import { absenceSentence } from '../../../proto/wording/absence-sentence.ts';
import { ownersOfItem } from '../../../proto/wording/plain-words.ts';
import { isStorable, policiesOf } from '../fsm/acl/state.ts';
import { resultOf } from '../fsm/availability/failed-parents.ts';
import { forgetOtherKind } from '../fsm/availability/record.ts';
import { emitRepair } from '../fsm/catalog/journal.ts';
import { keepTitle } from '../fsm/catalog/nodes.ts';
import { findings } from '../fsm/notify/fields.ts';
import type { ToldAlert } from '../fsm/notify/incidents.ts';
import { tablesOf } from '../fsm/notify/rows.ts';
import { restoredReceivers } from '../fsm/notify/table.ts';
import { awaitServices } from '../fsm/problems/awaited-services.ts';
import { orphansOf, orphansOfFleetCheck } from '../fsm/silences/removed.ts';
import type { State } from '../fsm/state.ts';
import { type Step, was } from './step.ts';

export const level8: Step = {
  level: 8,
  formerRules: [
    was(policiesOf, (state, ids) => policiesOf(state, ids).map(withoutNodeWrite)),
    was(resultOf, (state, failure) => withAnswer(resultOf(state, failure))),
    // What was removed lost its title, and left its silences and its uptime to anything with its name.
    was(orphansOf, () => null),
    was(orphansOfFleetCheck, () => null),
    was(forgetOtherKind, () => {}),
    was(keepTitle, () => {}),
    was(emitRepair, () => {}),
    // A service that went with the shutdown of its host was not expected back.
    was(awaitServices, () => {}),
    was(restoredReceivers, () => []),
    was(isStorable, (resource) => resource !== 'definitions'),
    was(ownersOfItem, () => []),
    was(absenceSentence, (evidence) => absenceSentence(evidence, { precision: 'cut' })),
  ],
  migrate(state) {
    const { acl, applied, catalog } = state;
    for (const [id, policy] of acl.policies) acl.policies.set(id, withoutNodeWrite(policy));
    for (const target of applied.targets.keys())
      for (const row of catalog.checksOf(target))
        if (withAnswer(row) !== row) catalog.putCheck(withAnswer(row));
    completeToldWarnings(state);
    // A restore from before the upgrade is no news to the receivers.
    const position = state.notify.position.get('');
    const { offset } = state.lostHistory;
    if (offset > 0)
      state.notify.position.set('', { offset: 0, sequence: 0, ...position, lossOffset: offset });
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

/**
 * A warning that was told before the upgrade to 1.4 lacks `warning`, so no further finding of it would be told.
 * Its current findings count as known, and its end is told at once, as in the release that told it.
 */
function completeToldWarnings(state: State): void {
  const isIncomplete = ({ severity, warning }: ToldAlert) => severity === 'warning' && warning === undefined;
  const completed = (told: ToldAlert): ToldAlert => {
    // Only the incidents of a backup are validated.
    const record = state.notify.problems.get(told.problem);
    const known = findings.safeParse(record?.warning?.findings).data ?? [];
    return { ...told, warning: { endsAfterMs: 0, findings: known, addedClusterMs: null } };
  };
  // New tables make the leader load the rows again, and note which receivers get the default routes.
  state.notify = tablesOf(state.notify);
  for (const [name, incident] of state.notify.incidents) {
    if (!incident.alerts.some(isIncomplete)) continue;
    const alerts = incident.alerts.map((told) => (isIncomplete(told) ? completed(told) : told));
    state.notify.incidents.set(name, { ...incident, alerts });
  }
}
