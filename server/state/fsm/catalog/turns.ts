/**
 * Decides when a host may begin work that it announces with `rollcall maint --wait`. A group is the hosts of
 * a service, the hosts without one, the servers, or the hosts with the same value of a key in `node_meta`.
 * For a remote host, that key and the lack of a service count only within its site. A host that sleeps, or is
 * in its closing hours, blocks others only during its own turn.
 *
 * A turn is a time limit among those of `maintenance-limits.ts`, so it lasts through a reboot and ends by
 * itself. The state machine admits the host, so that two hosts are never admitted together, even by two
 * leaders.
 */

import type { z } from 'zod';
import { isMaintenanceId, isReservedServiceId } from '../../../../proto/schema/built-in-checks.ts';
import type { CheckRow, NodeRow } from '../../../../proto/schema/catalog.ts';
import { affectsDiscovery, labelsOf } from '../../../../proto/schema/check-labels.ts';
import { consulServiceName } from '../../../../proto/schema/constants.ts';
import { discoveryStatus } from '../../../../proto/schema/consul-status.ts';
import { type TurnGroup, turnRequest } from '../../../../proto/schema/rpc/maintenance.ts';
import type { Silence } from '../../../../proto/schema/rpc/silences.ts';
import { deleteIn, setIn } from '../../catalog/by-node.ts';
import { metaPair } from '../../catalog/lookups.ts';
import type { Change } from '../change.ts';
import type { CoreState } from '../core-state.ts';
import { ruleOf } from '../former-rules.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import type { ProblemsState } from '../problems/state.ts';
import { plannedReason, turnLimit } from '../silences/maintenance.ts';
import { activeUntil } from '../silences/match.ts';
import { type SilencedState, silenceOf } from '../silences/planned-suppression.ts';
import type { MemberState } from '../site-members.ts';
import { defineTable } from '../table.ts';
import { isClosed, type MaintenanceLimitsState } from './maintenance-limits.ts';
import type { NodeExitsState } from './node-exits.ts';

type State = CoreState &
  MemberState &
  NodeExitsState &
  MaintenanceLimitsState &
  Pick<SilencedState, 'silences'> &
  Pick<ProblemsState, 'absentNodes' | 'problems'>;
/** `returning` has the services of each host that is back, but has not registered them yet. */
type Hosts = State & {
  readonly returning: ReadonlyMap<string, readonly string[]>;
  readonly justBack: ReadonlySet<string>;
};
type TurnRequest = z.infer<typeof turnRequest>;
type EndOf = (silence: Silence) => number | null;

/** The host for which another host waits. Without a group, one of the two is the only server. */
export interface Blocker {
  readonly node: string;
  readonly group?: TurnGroup | undefined;
  readonly reason:
    | 'has its turn'
    | 'is down'
    | 'is in maintenance'
    | 'has a critical check'
    | 'has a check without a result'
    | 'is behind in Raft';
}

const endTurnBody = turnRequest.pick({ node: true, id: true });

/** This table has no rows of its own. */
export const turnsTable = defineTable({
  name: 'turns',
  empty: () => ({}),
  records: {},
  restore() {},
  commands: {
    'maintenance.beginTurn': { schema: turnRequest, apply: applyBeginTurn },
    'maintenance.endTurn': { schema: endTurnBody, apply: applyEndTurn },
  },
});

/** Returns the running turn of a host. */
export function turnOf({ maintenanceLimits }: MaintenanceLimitsState, node: string) {
  const turn = maintenanceLimits.get(node)?.get(turnLimit);
  return turn?.isOver === false ? turn : undefined;
}

/**
 * Returns the first host that keeps this host from its turn, or undefined if it may begin. `endOf` gives the
 * end of an active silence. The state machine must pass its own, because the default reads time zones.
 */
export function blockerOf(
  stored: State,
  request: TurnRequest,
  nowWallMs: number,
  endOf: EndOf = (silence) => activeUntil(silence, nowWallMs),
): Blocker | undefined {
  const state = hostsAt(stored, nowWallMs);
  const { node, id } = request;
  const groups = ruleOf(state, groupsOf)(state, request);
  for (const other of state.maintenanceLimits.keys()) {
    const turn = turnOf(state, other);
    if (turn === undefined || (other === node && turn.id === id)) continue;
    // A turn has its own list of groups, because its host may have lost its services in the work.
    const group =
      turn.groups?.find((each) => isIn(state, node, each)) ?? groups.find((each) => isIn(state, other, each));
    // Nothing can be stored while the only server restarts, so its turn excludes all others.
    if (group || other === node || isOnlyServer(state, node) || isOnlyServer(state, other))
      return { node: other, group, reason: 'has its turn' };
  }
  const isOut = isOutOfDns(state, node);
  for (const group of groups)
    for (const other of hostsIn(state, group)) {
      const reason = other === node ? undefined : troubleOf(state, other, node, endOf);
      // A host that serves nobody cannot make things worse, and its work may be the repair. But a server
      // still votes, so it waits for a server that is down. And no host may get an update that has failed.
      const isServerDown = reason === 'is down' && group.service === consulServiceName;
      if (reason && (!isOut || isServerDown || hasOnlyFailedUpgrade(state, other, node)))
        return { node: other, group, reason };
    }
  return undefined;
}

/** Whether no other host is in any group of this host. */
export function isAlone(stored: State, request: TurnRequest, nowWallMs: number): boolean {
  const state = hostsAt(stored, nowWallMs);
  return groupsOf(state, request).every((group) =>
    hostsIn(state, group).every((each) => each === request.node),
  );
}

/** The servers are the hosts of the service `consul`. */
export function groupsOf(state: Hosts, { node, onePer }: TurnRequest): TurnGroup[] {
  const { meta, remote } = state.catalog.node(node) ?? {};
  const value = meta?.[onePer];
  const inSite = remote && { site: remote.site };
  const ofMeta = typeof value === 'string' ? [{ meta: [onePer, value] as const, ...inSite }] : [];
  const ofServices = [...new Set(servicesOf(state, node))].map((service) => ({ service }));
  const ofNone = ofServices.length === 0 ? [{ service: '', ...inSite }] : [];
  return [...ofServices, ...ofNone, ...ofMeta];
}

function servicesOf({ returning, absentNodes, catalog }: Hosts, node: string): readonly string[] {
  return (
    returning.get(node) ?? absentNodes.get(node)?.services ?? catalog.servicesOf(node).map(({ name }) => name)
  );
}

/** A host that is back from a shutdown needs some seconds to register its services again. It gets 30. */
function hostsAt(state: State, nowWallMs: number): Hosts {
  const returning = new Map<string, readonly string[]>();
  const justBack = new Set<string>();
  for (const [node, { services, current, past }] of state.nodeExits) {
    const isRecent = current === null && nowWallMs < (past[0]?.returnedWallMs ?? 0) + 30_000;
    if (isRecent) justBack.add(node);
    if (services && isRecent && state.catalog.servicesOf(node).length === 0) returning.set(node, services);
  }
  return { ...state, returning, justBack };
}

function isIn(state: Hosts, node: string, { service, meta, site }: TurnGroup): boolean {
  if (service) return servicesOf(state, node).includes(service);
  const [row, absent] = [state.catalog.node(node), state.absentNodes.get(node)];
  if (!ruleOf(state, isOfSite)(row, site)) return false;
  const isGone = row?.external || (row?.state === 'left' && absent === undefined);
  if (meta === undefined) return !isGone && servicesOf(state, node).length === 0;
  return !isGone && (row ?? absent?.subject)?.meta?.[meta[0]] === meta[1];
}

export function isOfSite(row: NodeRow | undefined, site: string | undefined): boolean {
  return site !== '' && row?.remote?.site === site;
}

/** Includes the hosts that are expected back, and a server that is still in Raft. */
function hostsIn(state: Hosts, group: TurnGroup): string[] {
  const { catalog, absentNodes, returning } = state;
  const listed = group.meta
    ? catalog.lookups.nodeMeta.nodes(metaPair(...group.meta)).keys()
    : group.service === ''
      ? catalog.names()
      : catalog.nodesWithService(group.service!);
  return [...listed, ...absentNodes.keys(), ...returning.keys()]
    .filter((node) => isIn(state, node, group))
    .sort();
}

function troubleOf(state: Hosts, node: string, waiter: string, endOf: EndOf): Blocker['reason'] | undefined {
  const row = state.catalog.node(node);
  if (row?.remote && (row.remote.sleeps || isClosed(state, row.remote.site))) return undefined;
  if (row?.state !== 'alive' || state.returning.has(node)) return 'is down';
  // After a reboot, the check for a failed upgrade is registered later than the services.
  const isLacking = (check: CheckRow) =>
    ruleOf(state, blocksAlways)(check) && !state.catalog.check(node, check.id);
  if (state.justBack.has(node) && state.catalog.checksOf(waiter).some(isLacking))
    return 'has a check without a result';
  const checks = ruleOf(state, blockingChecks)(state, node, waiter, endOf);
  if (checks.some(({ id }) => isMaintenanceId(id))) return 'is in maintenance';
  if (checks.some(({ status }) => status === 'critical')) return 'has a critical check';
  if (checks.length > 0) return 'has a check without a result';
  // Hosts that share a window of planned maintenance would otherwise all wait for each other.
  const isPlanned = plannedReason(state, node) !== undefined && plannedReason(state, waiter) === undefined;
  return isPlanned ? 'is in maintenance' : undefined;
}

/** Returns the checks that are critical, or lack a result that matters. Maintenance is a critical check. */
export function failingChecks(state: State, node: string): CheckRow[] {
  const pending = state.catalog.node(node)?.settings?.pendingStatus ?? 'critical';
  return state.catalog.checksOf(node).filter((check) => {
    if (ruleOf(state, blocksAlways)(check)) return !['passing', 'warning'].includes(check.status);
    return check.status === 'critical' || discoveryStatus(check, pending) === 'critical';
  });
}

/** The guide to patching gives this label to the check that reports a failed upgrade. */
export function blocksAlways(check: CheckRow): boolean {
  return labelsOf(check).blocks_turns === 'always';
}

/** Whether an upgrade has failed on `node`, and none on `other`. */
function hasOnlyFailedUpgrade(state: State, node: string, other: string): boolean {
  const hasFailed = (host: string) =>
    state.catalog
      .checksOf(host)
      .some((check) => check.status === 'critical' && ruleOf(state, blocksAlways)(check));
  return hasFailed(node) && !hasFailed(other);
}

/**
 * Returns the checks of `node` for which `waiter` must wait. Of two hosts that would wait for each other, the
 * one with a failed upgrade, or else with the newer failure, goes first: its work may be the repair, and a bad update stays where it is.
 */
export function blockingChecks(state: State, node: string, waiter: string, endOf: EndOf): CheckRow[] {
  const against = (host: string, other: string) =>
    failingChecks(state, host).filter((check) => {
      if (affectsDiscovery(check) || blocksAlways(check)) return true;
      const { id, name, serviceId: service } = check;
      const named = { node: host, service, check: id, name, labels: labelsOf(check) };
      return state.catalog.check(other, id)?.status !== 'critical' && !silenceOf(state, named, endOf);
    });
  const theirs = against(node, waiter);
  const own = theirs.length === 0 ? [] : against(waiter, node);
  // A host in maintenance, or without results, waits for nobody.
  const mayBeWaiting = theirs.every(({ id, status }) => status === 'critical' && !isMaintenanceId(id));
  if (own.length === 0 || !mayBeWaiting || hasOnlyFailedUpgrade(state, node, waiter)) return theirs;
  if (hasOnlyFailedUpgrade(state, waiter, node)) return [];
  if (standsIn(state, waiter, node)) return theirs;
  if (standsIn(state, node, waiter)) return [];
  const sinceWallMs = (check: CheckRow) =>
    state.problems.get(check.node)?.get(check.id)?.criticalSinceWallMs ?? (Date.parse(check.lastChange) || 0);
  const lead = Math.max(...own.map(sinceWallMs)) - Math.max(...theirs.map(sinceWallMs));
  return lead > 0 || (lead === 0 && waiter < node) ? [] : theirs;
}

/** Whether `node` has a service in DNS whose instance on `other` is out, so that its work may cause an outage. */
function standsIn(state: State, node: string, other: string): boolean {
  const instances = (host: string, isOut: boolean) => {
    const failing = failingChecks(state, host).filter(affectsDiscovery);
    return state.catalog
      .servicesOf(host)
      .filter(({ id }) => isOut === failing.some(({ serviceId }) => serviceId === '' || serviceId === id))
      .map(({ name }) => name);
  };
  const lacking = instances(other, true);
  return instances(node, false).some((name) => lacking.includes(name));
}

/** A check without a result does not count, because it only shows that the host has just started. */
function isOutOfDns({ catalog }: State, node: string): boolean {
  const services = catalog.servicesOf(node).filter(({ id }) => !isReservedServiceId(id));
  const failing = catalog
    .checksOf(node)
    .filter((check) => discoveryStatus(check, 'passing') === 'critical')
    .map(({ serviceId }) => serviceId);
  return services.length > 0 && (failing.includes('') || services.every(({ id }) => failing.includes(id)));
}

function isOnlyServer({ servers, catalog }: State, node: string): boolean {
  return servers.size === 1 && servers.has(catalog.node(node)?.id ?? '');
}

/** A repeated request begins the same turn anew, because the host may not have got the first answer. */
function applyBeginTurn(change: Change<State>, request: TurnRequest): ApplyResult {
  const { state, wallMs: startWallMs } = change;
  const { node, id, durationMs } = request;
  // Only the leader may read time zones. It has just asked whether each recurring silence is active.
  const endOf: EndOf = (silence) => (silence.recurring ? Infinity : activeUntil(silence, startWallMs));
  if (state.catalog.node(node) === undefined || blockerOf(state, request, startWallMs, endOf) !== undefined)
    return unchanged;
  const turn = { node, check: turnLimit, id, startWallMs, durationMs, isOver: false };
  setIn(state.maintenanceLimits, node, turnLimit, {
    ...turn,
    groups: ruleOf(state, groupsOf)(hostsAt(state, startWallMs), request),
  });
  change.markChanged('maintenanceLimits');
  return {};
}

function applyEndTurn(change: Change<State>, { node, id }: z.infer<typeof endTurnBody>): ApplyResult {
  if (turnOf(change.state, node)?.id !== id) return unchanged;
  deleteIn(change.state.maintenanceLimits, node, turnLimit);
  change.markChanged('maintenanceLimits');
  return {};
}
