/** Finds the likely mistakes in a valid change, about which the web page asks first. */
import type { Access } from '../../../../proto/acl/access.ts';
import type { Work } from '../../../../proto/runtime/slices/scheduler.ts';
import { joinNames } from '../../../../proto/wording/join-names.ts';
import type { Given, Plan } from '../../../leader/applied/plan.ts';
import { agentNodes } from '../../../state/fsm/applied/definitions.ts';
import { mayCheckTarget } from '../../../state/fsm/applied-selection.ts';
import { parsedOrNull, type SourceRow } from '../../../state/fsm/parsed-rows.ts';
import type { State } from '../../../state/fsm/state.ts';
import { addressesOf } from '../../lists/target-addresses.ts';

/** Addresses with a secret are not compared, so that an editor cannot test a guess. */
function comparable(row: SourceRow | undefined): string[] {
  return [...addressesOf(row).values()].flatMap((each) =>
    each.includes('(hidden)') ? [] : each.replace(/\/$/, ''),
  );
}

/** Returns sentences without a full stop. */
export function* findQuestions(state: Readonly<State>, given: Given): Work<string[]> {
  if (given.kind !== 'targets') return [];
  const { select } = given.definition;
  if (!agentNodes(state).some((row) => row.state !== 'left' && mayCheckTarget(select, row)))
    return [
      'no host matches “Where it is checked from”, so it would get no results, and its receivers would be notified of that',
    ];
  const before = comparable(given.before);
  const added = comparable(given).filter((address) => !before.includes(address));
  for (const row of added.length > 0 ? [...state.applied.targets.values()] : []) {
    const other = comparable(row).some((each) => added.includes(each)) && parsedOrNull('targets', row);
    // From other hosts, an address such as 192.168.1.1 can be another device.
    if (other && JSON.stringify(other.select) === JSON.stringify(select))
      return [`“${other.title ?? other.name}” already checks this address`];
    yield;
  }
  return [];
}

/** Names what depends on the targets and cron jobs that a plan removes. */
export function dependentWarnings({ catalog }: Readonly<State>, { removed }: Plan, access: Access): string[] {
  const gone = new Set(removed.flatMap(({ kind, name }) => (kind === 'fleet_checks' ? [] : name)));
  const titleOf = (name: string) => catalog.titleOf(name) || name;
  return [...gone].flatMap((parent) => {
    const names = new Set(Array.from(catalog.lookups.dependents.of({ node: parent }), ([name]) => name));
    const left = [...names].filter((name) => !gone.has(name) && access.allows('node:read', name));
    if (left.length === 0) return [];
    const verb = left.length === 1 ? 'depends' : 'depend';
    return `${joinNames(left.map(titleOf))} ${verb} on ${titleOf(parent)}, whose failure will no longer hold messages back`;
  });
}
