/**
 * Says how the health of a node and its service instances counts in the uptime history.
 * `docs/reference/uptime.md` describes these rules for users.
 */
import { isReservedCheckId } from '../../../../proto/schema/built-in-checks.ts';
import { type CheckRow, isSite, type NodeRow } from '../../../../proto/schema/catalog.ts';
import { affectsDiscovery } from '../../../../proto/schema/check-labels.ts';
import type { Catalog } from '../../catalog/catalog.ts';
import { type Health as Found, type HostFacts, healthOn, type View, views } from '../../catalog/health.ts';
import { type RuledState, ruleOf } from '../former-rules.ts';
import { type HostState, hostFactsOf } from '../problems/host-facts.ts';
import { registeredCount } from '../problems/removed-instances.ts';
import type { ProblemsState } from '../problems/state.ts';
import { isShutDown } from '../site-members.ts';

/**
 * How the time of a node or instance counts. `failed` means that the host has failed or was shut down,
 * `down` that a check fails, and `absent` that the node or instance is not registered.
 */
export const healths = ['up', 'down', 'failed', 'maintenance', 'unknown', 'absent'] as const;
export type Health = (typeof healths)[number];

/** One part of a node: either the node itself (`id` and `service` are '') or one of its service instances. */
interface NamedPart {
  readonly id: string;
  readonly service: string;
}

export interface PartHealth extends NamedPart {
  readonly health: Health;
}

export const wholeNode: NamedPart = { id: '', service: '' };

type State = HostState & RuledState & Pick<ProblemsState, 'removedInstances'>;

/**
 * Returns the health of a node that has not left, followed by that of each service instance in the order of
 * ids.
 */
export function healthOfParts(state: State, row: NodeRow, view: View = views.uptime): PartHealth[] {
  const { catalog } = state;
  const healthOf = healthOn(hostFactsOf(state, row.name), view);
  const services = catalog.servicesOf(row.name);
  const partOf = (id: string, service: string): PartHealth => {
    const found = healthOf(id);
    const health = countedAs(catalog, row, id, found);
    const isExcused = found.excuses.some(({ kind }) => {
      // Planned maintenance leaves a healthy instance in DNS, where it keeps its service up if the others fail.
      if (kind === 'plan') return health !== 'up' || registeredCount(state, service) <= 1;
      // This kind is about instances, so it says nothing about a host that has none.
      return kind !== 'modeWithoutService' || row.external || services.length > 0;
    });
    return { id, service, health: isExcused ? 'maintenance' : health };
  };
  return [partOf('', ''), ...services.map(({ id, name }) => partOf(id, name))];
}

/**
 * Returns the health of a host that is expected back, and of the instances that it had, which the catalog no
 * longer lists. `parts` is undefined if the uptime history has not seen the host run, as after a restore.
 */
export function healthWhileAbsent(
  state: State,
  node: string,
  parts: readonly NamedPart[] | undefined,
): PartHealth[] {
  const host = parts ? hostFactsOf(state, node) : ruleOf(state, factsOfUnseenHost)(state, node);
  const healthOf = healthOn(host, views.uptimeWhenAbsent);
  return (parts ?? [wholeNode]).map(({ id, service }) => ({
    id,
    service,
    health: healthOf(id).excuses.length > 0 ? 'maintenance' : 'failed',
  }));
}

export function factsOfUnseenHost(state: HostState, node: string): HostFacts {
  return hostFactsOf(state, node);
}

function countedAs(catalog: Catalog, row: NodeRow, id: string, { status, isBlocked, own }: Found): Health {
  // The hosts of a site may still return, so nobody knows yet whether the site has failed.
  if (isShutDown(catalog, row.name)) return 'unknown';
  // While the servers' own link is down, nobody knows whether a remote host works.
  if (status === 'failed') return row.failedWith === 'servers' ? 'unknown' : 'failed';
  // On a node without an agent, `stale` only means that nobody checks it.
  if (status === 'critical' || (status === 'stale' && !row.external)) return 'down';
  const hasPassing = catalog.nodeHealth.hasPassing(row.name, id);
  // One answer is enough for a target. Otherwise a check that rarely runs would turn most of its up time into
  // unknown time.
  if (id === '' && row.external && !isSite(row))
    return hasPassing || [...catalog.nodeHealth.notPassing(row.name)].some(isAnswer) ? 'up' : 'unknown';
  return isBlocked || (own.isOnlyPending && !hasPassing) ? 'unknown' : 'up';
}

/** Whether a check that is not passing shows that its target is up. A prediction comes from an answer too. */
function isAnswer(check: CheckRow): boolean {
  if (isReservedCheckId(check.id)) return false;
  return (
    check.isPrediction === true ||
    (check.serviceId === '' && check.status === 'warning' && affectsDiscovery(check))
  );
}
