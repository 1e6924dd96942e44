/**
 * Collects each node with the services and checks that a token may read, and derives the statuses of nodes
 * and instances from them.
 */

import type { Access } from '../../../proto/acl/access.ts';
import { canReadService } from '../../../proto/acl/event-access.ts';
import type { ListQuery } from '../../../proto/rpc/rpc.ts';
import { isMaintenanceId } from '../../../proto/schema/built-in-checks.ts';
import type { CheckRow, NodeRow, ServiceRow } from '../../../proto/schema/catalog.ts';
import {
  consulServiceName,
  nodeMaintenance,
  serfHealth,
  serviceMaintenancePrefix,
} from '../../../proto/schema/constants.ts';
import type { RemoteHost } from '../../../proto/schema/lists.ts';
import { nodeKindOf } from '../../../proto/schema/node-kind.ts';
import { isoTime } from '../../../proto/time/iso-time.ts';
import { sortedBy, sortKeyOf } from '../../../proto/wording/node-title.ts';
import {
  type Health,
  type HostFacts,
  healthOn,
  type StoppedStatus,
  views,
} from '../../state/catalog/health.ts';
import { isBehindMaintenance } from '../../state/fsm/availability/record.ts';
import { maintenanceEndWallMs } from '../../state/fsm/catalog/maintenance-limits.ts';
import { estimateOf } from '../../state/fsm/estimates.ts';
import type { SourceRow } from '../../state/fsm/parsed-rows.ts';
import { hostFactsOf } from '../../state/fsm/problems/host-facts.ts';
import type { AbsentNode } from '../../state/fsm/problems/state.ts';
import { siteOf } from '../../state/fsm/site-members.ts';
import type { State } from '../../state/fsm/state.ts';
import { worstStatus } from './page.ts';

export interface Host {
  readonly node: Pick<NodeRow, 'name' | 'title' | 'address' | 'meta' | 'state' | 'appliedAs'>;
  readonly services: readonly ServiceRow[];
  readonly checks: readonly CheckRow[];
  /** Set for a host that is expected back, but whose services and checks are no longer in the catalog. */
  readonly absence: Absence | null;
  /** Set for a host that runs a remote agent. */
  readonly remote?: RemoteHost | undefined;
  /** The stored definition of a target. */
  readonly target?: SourceRow | undefined;
  readonly facts: HostFacts;
  /** Set for a target that fails during the maintenance of its parent. */
  readonly isBehindMaintenance: boolean;
  /** Whether the time at which the node has failed is an estimate. */
  readonly isSinceEstimated?: boolean;
  readonly maintenanceLimits?: ReturnType<State['maintenanceLimits']['get']>;
}

interface Absence {
  readonly status: StoppedStatus;
  /** When the host was shut down or failed, in Unix milliseconds; null if that is unknown. */
  readonly sinceWallMs: number | null;
  /**
   * When the host will be reported as missing, in Unix milliseconds; null unless the status is `shutdown`.
   */
  readonly dueWallMs: number | null;
  /** Whether no server could confirm the shutdown. */
  readonly isUnconfirmed: boolean;
  /** The names of the services that the host had. */
  readonly services: readonly string[];
}

type HostSelection = Pick<ListQuery, 'node' | 'service' | 'kind'> & {
  /** Only the nodes with these names. Default: none, for no such restriction. */
  readonly names?: readonly string[];
  /** Only remote hosts. Default: false. */
  readonly remote?: boolean;
  /** Only this site and what belongs to it. Default: '', for no such restriction. */
  readonly site?: string;
};

/**
 * Returns the readable hosts, sites, targets and cron jobs, sorted by title or name, including the hosts that are
 * expected back. They reflect the catalog at the time of this call, however slowly the caller iterates.
 */
export function hostsOf(
  state: Readonly<State>,
  { node, service, kind, names: wanted = [], remote: onlyRemote = false, site = '' }: HostSelection,
  access: Access,
): Iterable<Host> {
  const { catalog } = state;
  // Return nothing if the token may not read the service, because even the list of nodes would reveal where
  // it runs.
  if (service !== '' && !access.allows('service:read', service)) return [];
  const names = node !== '' ? [node] : service !== '' ? namesWithService(state, service) : allNames(state);
  const hosts: Host[] = [];
  const isWanted = new Set(wanted);
  for (const name of names) {
    if (isWanted.size > 0 && !isWanted.has(name)) continue;
    const row = catalog.node(name);
    if (kind && nodeKindOf(row) !== kind) continue;
    const remote = remoteOf(state, name, row);
    if ((onlyRemote && remote === undefined) || (site !== '' && siteOf(state, name) !== site)) continue;
    const [services, checks] = [catalog.servicesOf(name), catalog.checksOf(name)];
    const absent = row === undefined || row.state === 'left' ? state.absentNodes.get(name) : undefined;
    const live = hostFactsOf(state, name);
    const goneWallMs = live.stop?.sinceWallMs;
    const common = {
      services,
      checks,
      remote,
      // The catalog changes its own map in place.
      facts: live.notPassing.size === 0 ? live : { ...live, notPassing: new Map(live.notPassing) },
      isBehindMaintenance: isBehindMaintenance(state, name),
      isSinceEstimated:
        goneWallMs != null && estimateOf(state, { node: name, check: '' }, goneWallMs) !== undefined,
      maintenanceLimits: state.maintenanceLimits.get(name),
    };
    if (absent !== undefined) {
      const absence = absenceOf(state, absent, live.stop!);
      const nodeState = absence.status === 'failed' ? 'failed' : 'left';
      const known = {
        name,
        address: row?.address ?? '',
        meta: absent.subject.meta,
        state: nodeState,
      } as const;
      hosts.push({ node: known, absence, ...common });
    } else if (row !== undefined && (row.state !== 'left' || services.length + checks.length > 0)) {
      // A node that has left for good is skipped. The catalog keeps its row only to remember which of its
      // agent's changes were applied.
      const target = row.appliedAs === 'targets' ? state.applied.targets.get(name) : undefined;
      hosts.push({ node: row, absence: null, target, ...common });
    }
  }
  const sorted = sortedBy(hosts, ({ node }) => sortKeyOf(node));
  return access.readsAll ? sorted : readable(sorted, access);
}

/**
 * Describes a remote host. Undefined for any other node. Once the row of an absent host is reaped, only its
 * enrollment is left.
 */
function remoteOf(state: Readonly<State>, name: string, row: NodeRow | undefined): RemoteHost | undefined {
  const enrolled = row === undefined ? state.enrolledNodes.get(name) : undefined;
  const Site = enrolled?.role === 'remote' ? (enrolled.site ?? '') : row?.remote?.site;
  if (Site === undefined) return undefined;
  const exit = state.nodeExits.get(name)?.current;
  return {
    ID: row?.id ?? '',
    Datacenter: row?.datacenter ?? '',
    Version: row?.settings?.remote?.version ?? '',
    Site,
    Server: '',
    LastContact: isoTime(exit?.contactWallMs ?? null),
  };
}

/**
 * Returns the sorted names of the nodes in the catalog, and of the hosts that are expected back after their
 * row was reaped.
 */
function allNames({ catalog, absentNodes }: Readonly<State>): readonly string[] {
  const reaped = [...absentNodes.keys()].filter((name) => catalog.node(name) === undefined);
  return reaped.length === 0 ? catalog.names() : [...catalog.names(), ...reaped].sort();
}

/** Returns the sorted names of the nodes that have this service, or that had it and are expected back. */
function namesWithService({ catalog, absentNodes }: Readonly<State>, service: string): readonly string[] {
  const present = catalog.nodesWithService(service);
  const absent = [...absentNodes].flatMap(([name, { services }]) =>
    services.includes(service) && (catalog.node(name)?.state ?? 'left') === 'left' ? [name] : [],
  );
  return absent.length === 0 ? present : [...new Set([...present, ...absent])].sort();
}

function absenceOf(
  state: Readonly<State>,
  { missingClusterMs, services, isUnconfirmed = false }: AbsentNode,
  { status, sinceWallMs }: NonNullable<HostFacts['stop']>,
): Absence {
  const dueWallMs = status === 'shutdown' ? missingClusterMs! + state.events.wallMs - state.clusterMs : null;
  return { status, sinceWallMs, dueWallMs, services, isUnconfirmed };
}

function* readable(hosts: readonly Host[], access: Access): Generator<Host> {
  for (const host of hosts) {
    if (!access.allows('node:read', host.node.name)) continue;
    yield {
      ...host,
      absence: host.absence && {
        ...host.absence,
        services: host.absence.services.filter((name) => access.allows('service:read', name)),
      },
      services: host.services.filter(({ name }) => access.allows('service:read', name)),
      checks: host.checks.filter((check) => canReadService(access, check.serviceId, check.serviceName)),
    };
  }
}

/** Whether this is a regular check, and not Consul's `serfHealth` or a maintenance check. */
export function isOrdinary({ id }: CheckRow): boolean {
  return id !== serfHealth && !isMaintenanceId(id);
}

/** Pass '' as `id` to ask about the node itself. */
function healthOf({ facts }: Host, id: string): Health {
  return healthOn(facts, views.lists)(id);
}

/** Returns the reason of the maintenance mode, or null. Planned maintenance has lists of its own. */
function modeOf({ excuses }: Health): string | null {
  return excuses.find(({ kind }) => kind !== 'plan' && kind !== 'site')?.reason ?? null;
}

/** Planned maintenance is shown even for a host that is down, which maintenance mode is not. */
function isPlanned(host: Host, { excuses }: Health): boolean {
  return host.isBehindMaintenance || excuses.some(({ kind }) => kind === 'plan' || kind === 'site');
}

/**
 * Returns the fields of a list's row about maintenance. If a service and its node are both in maintenance,
 * the later end counts.
 */
export function maintenanceJson(host: Host, serviceId: string) {
  const Maintenance = modeOf(healthOf(host, serviceId));
  if (Maintenance === null) return { Maintenance };
  const ids =
    host.absence === null
      ? [nodeMaintenance, serviceMaintenancePrefix + serviceId].filter((id) =>
          host.checks.some((check) => check.id === id),
        )
      : [nodeMaintenance];
  const endWallMs = Math.max(
    ...ids.map((id) => maintenanceEndWallMs(host.maintenanceLimits, id) ?? Infinity),
  );
  return { Maintenance, ...(Number.isFinite(endWallMs) && { MaintenanceUntil: isoTime(endWallMs) }) };
}

export function nodeSinceOf({ checks, absence }: Host): string {
  if (absence !== null) return isoTime(absence.sinceWallMs);
  return checks.find(({ id }) => id === serfHealth)?.lastChange ?? '';
}

/** Status of a node with all its checks. */
export function nodeStatus(host: Host): string {
  const health = healthOf(host, '');
  if (isPlanned(host, health)) return 'maintenance';
  if (host.node.state !== 'alive') return health.status;
  return modeOf(health) === null ? worstOf(host.checks) : 'maintenance';
}

/**
 * Returns the status of a service instance, derived from its own checks and its node's checks, as in Consul.
 */
export function instanceStatus(host: Host, id: string): string {
  const health = healthOf(host, id);
  if (isPlanned(host, health)) return 'maintenance';
  if (host.node.state !== 'alive') return host.node.state;
  // This service is shown as "Servers". A server keeps working when a check of its host fails, such as that
  // of a disk.
  if (id === consulServiceName) return health.own.worst?.status ?? 'passing';
  return modeOf(health) === null ? health.status : 'maintenance';
}

function worstOf(checks: readonly CheckRow[]): string {
  const others = checks.filter((check) => check.status !== 'passing');
  return worstStatus(others.map((check) => (isMaintenanceId(check.id) ? 'maintenance' : check.status)));
}

/** Formats a map as `key=value` strings, leaving out empty values such as Consul's network segment. */
export function pairs(values: Readonly<Record<string, unknown>> | null): string[] {
  const entries = Object.entries(values ?? {}).filter(
    ([, value]) => typeof value === 'string' && value !== '',
  );
  return entries.map(([key, value]) => `${key}=${value}`);
}
