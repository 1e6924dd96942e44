/**
 * Tells the person who runs `rollcall apply` which hosts the definitions affect, and what will not work as
 * written.
 */

import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import type { CheckRow, NodeRow } from '../../../proto/schema/catalog.ts';
import type { FleetCheck, Target } from '../../../proto/schema/definitions/applied.ts';
import { ownAddressOf } from '../../../proto/schema/definitions/own-address.ts';
import type { AppliedChange, HostList } from '../../../proto/schema/rpc/applied.ts';
import { hasExtensions } from '../../../proto/time/cron.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';
import { spellingAdvice } from '../../../proto/wording/suggest.ts';
import { agentNodes } from '../../state/fsm/applied/definitions.ts';
import type { AppliedRow } from '../../state/fsm/applied/state.ts';
import { isWithheld, withheldReason, withheldText } from '../../state/fsm/applied/withheld.ts';
import { isSelected, mayCheckTarget } from '../../state/fsm/applied-selection.ts';
import { parsedOrNull } from '../../state/fsm/parsed-rows.ts';
import type { State } from '../../state/fsm/state.ts';
import { requirementsKey } from '../targets/assign.ts';
import { movedJobText } from './job-zone.ts';
import { onlyHostOf } from './local-targets.ts';
import { needsOf, type Obstacle, obstacleFinder } from './obstacles.ts';
import type { Plan } from './plan.ts';
import { keptZoneText } from './timezones.ts';
import { findUnknownNames } from './unknown-names.ts';

const hostNamesMax = 20;
const warningsMax = 100;
const overridden: Obstacle = {
  effect: 'will not run',
  reason:
    'a local check has the same id: give the fleet check another id, or remove the local check. The checks of the package count as local if their checks.yaml was changed',
};
const withheld: Obstacle = { effect: 'will not run', reason: withheldReason('select') };

/**
 * Returns the changes that a `rollcall apply` makes, and its warnings. The warnings cover all submitted
 * definitions, even unchanged ones, so that running the command again shows which warnings still apply.
 */
export function* effectsOf(
  state: Readonly<State>,
  plan: Plan,
): Work<{ changes: AppliedChange[]; warnings: string[] }> {
  const agents = agentNodes(state).filter((row) => row.state !== 'left');
  const hostsOf = (check: FleetCheck) => agents.filter((row) => appliesTo(state, check, row));
  const runningOn = (check: FleetCheck | null) =>
    new Set(
      check &&
        hostsOf(check).filter(
          (host) => !isOverriddenOn(state, host, check) && !isWithheld(state, check, host.name),
        ),
    );
  const affected = (row: AppliedRow | undefined, check: FleetCheck | null) => {
    const before = runningOn(row === undefined ? null : parsedOrNull('fleet_checks', row));
    const after = runningOn(check);
    const gaining = [...after].filter((host) => !before.has(host));
    const losing = [...before].filter((host) => !after.has(host));
    return { ...hostList([...before, ...gaining]), gaining: hostList(gaining), losing: hostList(losing) };
  };
  const changes: AppliedChange[] = [];
  for (const { kind, source, definition, before, isForPage } of plan.changed) {
    const hosts = kind === 'fleet_checks' ? affected(before, definition) : null;
    changes.push({
      kind,
      name: definition.name,
      before: before?.source ?? null,
      after: source,
      hosts,
      ...(before?.isFromPage && { wasFromPage: true }),
      ...(isForPage && { isForPage }),
    });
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
      ...(row.isFromPage && { wasFromPage: true }),
    });
    yield;
  }
  const warnings: string[] = [];
  const fleetChecks = yield* fleetChecksAfter(state, plan);
  // Group the targets (hosts or URLs to check) by what they require of the agents that check them. Thousands
  // of targets usually have the same requirements, and would otherwise each get the same warning.
  const targets = new Map<string, [first: Target, names: string[]]>();
  for (const { kind, definition, addedHost, keptZone } of plan.given) {
    const zoneText =
      (kind === 'cron_jobs' && movedJobText(state, definition)) || (keptZone && keptZoneText(keptZone));
    if (zoneText) warnings.push(`${kind} ${definition.name}: ${zoneText}`);
    if (kind === 'fleet_checks') {
      const hosts = hostsOf(definition);
      warnings.push(...definitionWarnings(state, definition, hosts));
      warnings.push(...(yield* overlapWarnings(state, definition, hosts, fleetChecks)));
    }
    if (kind === 'cron_jobs' && 'cron' in definition.schedule && hasExtensions(definition.schedule.cron)) {
      warnings.push(
        `cron_jobs ${definition.name}: cron does not know #, L, W, ? and +, so it may run "${definition.schedule.cron}" on other days than rollcall expects. For example, Debian's cron takes 1#2 as every Monday, not as the second Monday of the month`,
      );
    }
    if (kind === 'targets') {
      const key = `${definition.agents} ${requirementsKey(definition)} ${JSON.stringify(needsOf(definition.checks))}`;
      const group = targets.getOrInsertComputed(key, () => [definition, []]);
      group[1].push(definition.name);
      warnings.push(...ownAddressWarnings(definition, addedHost));
    }
    yield;
  }
  for (const [target, names] of targets.values()) {
    const allowed = agents.filter(({ name }) => !isWithheld(state, target, name));
    const leftOut = withheldText(state, target, agents);
    for (const warning of [leftOut, targetWarning(target, allowed, leftOut !== '')])
      if (warning) warnings.push(`targets ${joinNames(names)}: ${warning}`);
    yield;
  }
  warnings.push(...(yield* findUnknownNames(state, plan, agents)));
  const omitted = warnings.length - warningsMax;
  return {
    changes,
    warnings: omitted > 0 ? [...warnings.slice(0, warningsMax), `${omitted} more warnings`] : warnings,
  };
}

/** Whether a fleet check selects the host, and the host has the service of that check. */
export function appliesTo(
  { catalog }: Readonly<State>,
  { select, definition: { serviceId } }: FleetCheck,
  host: NodeRow,
): boolean {
  return (
    isSelected(select, host) && (serviceId === '' || catalog.service(host.name, serviceId) !== undefined)
  );
}

function hostList(hosts: readonly NodeRow[]): HostList {
  const names = hosts.map(({ name }) => name).sort();
  return { count: names.length, names: names.slice(0, hostNamesMax) };
}

/** Returns all fleet checks that are stored once the plan is carried out. */
function* fleetChecksAfter({ applied }: Readonly<State>, plan: Plan): Work<FleetCheck[]> {
  const checks = new Map<string, FleetCheck | null>();
  for (const row of [...applied.fleet_checks.values()]) {
    checks.set(row.name, parsedOrNull('fleet_checks', row));
    yield;
  }
  for (const { kind, name } of plan.removed) if (kind === 'fleet_checks') checks.delete(name);
  for (const { kind, definition } of plan.changed)
    if (kind === 'fleet_checks') checks.set(definition.name, definition);
  return [...checks.values()].filter((check) => check !== null);
}

/**
 * Returns the host's own check that has the same id as the fleet check (a check that the servers distribute
 * to many hosts), if there is one. A default check of the package does not count, because the fleet check
 * replaces it.
 */
function localCheckOn({ catalog }: Readonly<State>, host: NodeRow, check: FleetCheck): CheckRow | undefined {
  const row = catalog.check(host.name, check.definition.id);
  return row?.definition.FleetCheck || row?.definition.HasDefault ? undefined : row;
}

/**
 * Whether a host's local check is known to override the fleet check with the same id. A local check of the
 * node always does, because only a configuration file or a token with `node:write` can define it. Whether a
 * local check of a service does depends on who defined it. Only the agent knows that, and sets
 * `OverridesFleetCheck` after it has received the fleet check.
 */
function isOverriding(local: CheckRow | undefined): boolean {
  return local?.serviceId === '' || local?.definition.OverridesFleetCheck === true;
}

/** Whether the host would run a local check in place of the fleet check. */
export function isOverriddenOn(state: Readonly<State>, host: NodeRow, check: FleetCheck): boolean {
  return isOverriding(localCheckOn(state, host, check));
}

function definitionWarnings(state: Readonly<State>, check: FleetCheck, hosts: readonly NodeRow[]): string[] {
  const subject = `fleet_checks ${check.name}`;
  const { serviceId } = check.definition;
  if (hosts.length === 0) {
    const service = serviceId === '' ? '' : ` and has the service "${serviceId}"`;
    return [`${subject}: no host matches its selector${service}, so it runs nowhere until one does`];
  }
  const hindered = new Map<string, Obstacle & { names: string[] }>();
  const withDefault: string[] = [];
  const withServiceCheck: string[] = [];
  const obstacleOn = obstacleFinder([check]);
  for (const row of hosts) {
    const local = localCheckOn(state, row, check);
    if (local && !isOverriding(local)) withServiceCheck.push(row.name);
    const obstacle = isOverriding(local)
      ? overridden
      : isWithheld(state, check, row.name)
        ? withheld
        : obstacleOn(row);
    if (obstacle !== null) {
      const group = hindered.getOrInsertComputed(obstacle.reason, () => ({ ...obstacle, names: [] }));
      group.names.push(row.name);
    } else if (state.catalog.check(row.name, replacedId(check))?.definition.HasDefault)
      withDefault.push(row.name);
  }
  const warnings = [...hindered.values()].map(
    ({ effect, reason, names }) => `${subject}: ${effect} on ${joinNames(names)}, because ${reason}`,
  );
  const lost = lostCoverage(check);
  if (lost !== null && withDefault.length > 0)
    warnings.push(
      `${subject}: replaces the default check of all ${lost.items} on ${joinNames(withDefault)}, but does not have ${lost.key}: "*". To keep watching all ${lost.items}, use that pattern or ${check.definition.replacesDefault ? 'remove replaces_default' : 'give the fleet check another id'}`,
    );
  if (withServiceCheck.length === 0) return warnings;
  return [
    ...warnings,
    `${subject}: a service on ${joinNames(withServiceCheck)} has a check with the same id. If that check comes from a file or from a token with node:write, the fleet check will not run there. Otherwise the service loses its check`,
  ];
}

/**
 * The id of the default check that this fleet check replaces, if the host has a default check with that id.
 */
function replacedId({ definition }: FleetCheck): string {
  return definition.replacesDefault ?? definition.id;
}

/**
 * Returns the id of the default check that reports the same failures as this fleet check. `host-load` reports
 * none.
 */
function similarDefault({ definition: { spec } }: FleetCheck): string | null {
  if (spec.type === 'disk' && spec.path === '*') return 'host-disks';
  if (spec.type === 'os_service' && spec.unit === '*') return 'host-units';
  if (spec.type === 'bond' && spec.pattern.include === '*') return 'host-bonds';
  if (spec.type === 'listeners' && spec.pattern.include === '*') return 'host-listeners';
  return spec.type === 'memory' ? 'host-memory' : null;
}

/** Returns what the replaced default check watches in full, if this fleet check watches less. */
function lostCoverage(check: FleetCheck): { items: string; key: string } | null {
  const id = replacedId(check);
  if (id === similarDefault(check)) return null;
  if (id === 'host-disks') return { items: 'file systems', key: 'disk' };
  return id === 'host-units' ? { items: 'units', key: 'os_service' } : null;
}

/** Warns if another check on the same hosts also watches all file systems, units, bonds or listeners, or the memory. */
function* overlapWarnings(
  state: Readonly<State>,
  check: FleetCheck,
  hosts: readonly NodeRow[],
  fleetChecks: readonly FleetCheck[],
): Work<string[]> {
  const id = similarDefault(check);
  if (id === null) return [];
  const related = fleetChecks.filter((other) => similarDefault(other) === id || replacedId(other) === id);
  const overlapOn = (host: NodeRow): string | null => {
    const running = related.filter((other) => appliesTo(state, other, host));
    const similar = running.find((other) => other.name !== check.name && similarDefault(other) === id);
    if (similar)
      return `the fleet check ${similar.name} watches the same. Use select to give each host only one of them`;
    const existing = state.catalog.check(host.name, id)?.definition;
    if (existing === undefined || check.name === id) return null;
    if (!existing.HasDefault)
      return existing.FleetCheck
        ? null
        : `the local check ${id} keeps running. The checks of the package count as local if their checks.yaml was changed`;
    if (running.some((other) => replacedId(other) === id)) return null;
    return `the default check ${id} watches the same. To replace the default, write "id: ${id}" or add "replaces_default: ${id}"`;
  };
  const namesByReason = new Map<string, string[]>();
  for (const host of hosts) {
    const reason = overlapOn(host);
    if (reason !== null) {
      namesByReason.getOrInsert(reason, []).push(host.name);
    }
    yield;
  }
  return [...namesByReason].map(
    ([reason, names]) =>
      `fleet_checks ${check.name}: a failure on ${joinNames(names)} can be reported twice, because ${reason}`,
  );
}

function ownAddressWarnings(target: Target, addedHost: string | undefined): string[] {
  const address = ownAddressOf(target);
  // With one named agent, `localhost` is a definite host. Its port may be a tunnel to the target.
  if (address === undefined || (addedHost === undefined && onlyHostOf(target) !== undefined)) return [];
  const effect = addedHost
    ? `only ${addedHost} checks it. To choose another host, name that host`
    : 'each agent checks its own host. Use an address at which other hosts reach the target, or name its one host';
  return [
    `targets ${target.name}: it uses ${address}, so ${effect} in from.select.node, or in "Check from these hosts" on the web page`,
  ];
}

function targetWarning(
  { select, checks, spread }: Target,
  agents: readonly NodeRow[],
  hasLeftOut: boolean,
): string | null {
  const selected = agents.filter((row) => mayCheckTarget(select, row));
  if (selected.length === 0)
    return `no ${hasLeftOut ? 'other ' : ''}agent matches the selector, so the status stays unknown until one does`;
  const obstacleOn = obstacleFinder(checks);
  const able = selected.filter((row) => obstacleOn(row) === null);
  if (able.length === 0) return `no agent will check, because ${obstacleOn(selected[0]!)!.reason}`;
  if (able.every((row) => row.state === 'failed'))
    return `all agents that could check have failed: ${joinNames(able.map(({ name }) => name))}`;
  if (spread !== '' && !able.some(({ meta }) => meta !== null && Object.hasOwn(meta, spread))) {
    const keys = new Set(able.flatMap(({ meta }) => Object.keys(meta ?? {})));
    return `no agent has "${spread}" in its node_meta, so spread has no effect: ${spellingAdvice(spread, keys)}`;
  }
  return null;
}
