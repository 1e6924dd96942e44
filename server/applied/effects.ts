/** Tells the author of an `apply` which hosts it affects, and what will not work as written. */
import type { NodeRow } from '../../proto/schema/catalog.ts';
import type { FleetCheck, Target } from '../../proto/schema/definitions/applied.ts';
import type { AppliedChange } from '../../proto/schema/rpc/applied.ts';
import type { Work } from '../../proto/slices/scheduler.ts';
import { joinNames } from '../../proto/text/join-names.ts';
import type { AppliedRow } from '../fsm/applied-state.ts';
import type { State } from '../fsm/state.ts';
import { requirementsKey } from '../targets/assign.ts';
import { agentNodes, isSelected, parsedOrNull, refusalOn } from './definitions.ts';
import type { Plan } from './plan.ts';

const hostNamesMax = 20;
const warningsMax = 100;

/** The warnings are about all given definitions, so that repeating an `apply` shows whether they still hold. */
export function* effectsOf(
  state: Readonly<State>,
  plan: Plan,
): Work<{ changes: AppliedChange[]; warnings: string[] }> {
  const agents = agentNodes(state).filter((row) => row.state !== 'left');
  const hostsOf = ({ select, definition: { serviceId } }: FleetCheck) =>
    agents.filter(
      (row) =>
        isSelected(select, row) &&
        (serviceId === '' || state.catalog.service(row.name, serviceId) !== undefined),
    );
  const affected = (before: AppliedRow | undefined, after: FleetCheck | null) => {
    const checks = [before === undefined ? null : parsedOrNull('fleet_checks', before), after];
    const names = new Set(
      checks.flatMap((check) => (check === null ? [] : hostsOf(check).map(({ name }) => name))),
    );
    return { count: names.size, names: [...names].sort().slice(0, hostNamesMax) };
  };
  const changes: AppliedChange[] = [];
  for (const { kind, source, definition, before } of plan.changed) {
    const hosts = kind === 'fleet_checks' ? affected(before, definition) : null;
    changes.push({ kind, name: definition.name, before: before?.source ?? null, after: source, hosts });
    yield;
  }
  for (const row of plan.removed) {
    const { kind, name, source } = row;
    changes.push({
      kind,
      name,
      before: source,
      after: null,
      hosts: kind === 'fleet_checks' ? affected(row, null) : null,
    });
    yield;
  }
  const warnings: string[] = [];
  // Thousands of targets usually have the same requirements, and then the same warning.
  const targets = new Map<string, [first: Target, names: string[]]>();
  for (const { kind, definition } of plan.given) {
    if (kind === 'fleet_checks') warnings.push(...fleetWarnings(definition, hostsOf(definition)));
    if (kind === 'targets') {
      const key = `${definition.agents} ${requirementsKey(definition)}`;
      const group = targets.get(key) ?? [definition, []];
      targets.set(key, group);
      group[1].push(definition.name);
    }
    yield;
  }
  for (const [target, names] of targets.values()) {
    const warning = targetWarning(target, agents);
    if (warning !== null) warnings.push(`targets ${joinNames(names)}: ${warning}`);
    yield;
  }
  const omitted = warnings.length - warningsMax;
  return {
    changes,
    warnings: omitted > 0 ? [...warnings.slice(0, warningsMax), `${omitted} more warnings`] : warnings,
  };
}

function fleetWarnings(check: FleetCheck, hosts: readonly NodeRow[]): string[] {
  const subject = `fleet_checks ${check.name}`;
  const { serviceId } = check.definition;
  if (hosts.length === 0) {
    const service = serviceId === '' ? '' : ` and has the service "${serviceId}"`;
    return [`${subject}: no host matches its selector${service}, so it runs nowhere until one does`];
  }
  const refusing = new Map<string, string[]>();
  for (const row of hosts) {
    const reason = refusalOn(row, [check]);
    if (reason === null) continue;
    const names = refusing.get(reason) ?? [];
    refusing.set(reason, names);
    names.push(row.name);
  }
  return [...refusing].map(
    ([reason, names]) => `${subject}: will not run on ${joinNames(names)}, because ${reason}`,
  );
}

function targetWarning({ select, checks, spread }: Target, agents: readonly NodeRow[]): string | null {
  const selected = agents.filter((row) => isSelected(select, row));
  if (selected.length === 0)
    return 'no agent matches the selector, so the status stays unknown until one does';
  const able = selected.filter((row) => refusalOn(row, checks) === null);
  if (able.length === 0) return `no agent will check, because ${refusalOn(selected[0]!, checks)}`;
  if (spread !== '' && !able.some(({ meta }) => meta !== null && Object.hasOwn(meta, spread))) {
    return `no agent has "${spread}" in its node_meta, so spread has no effect`;
  }
  return null;
}
