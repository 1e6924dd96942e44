/**
 * Detects an outage: a large share of the nodes in a datacenter, or of the nodes that run services with one
 * tag, fails within a short time. rollcall treats an outage as one problem instead of hundreds. It is
 * notified once, and nothing is deregistered automatically while it lasts.
 */

import { forEachSliced } from '../../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../../proto/runtime/slices/scheduler.ts';
import type { CheckRow, NodeRow } from '../../../../proto/schema/catalog.ts';
import { serfHealth } from '../../../../proto/schema/constants.ts';
import type { Catalog } from '../../../state/catalog/catalog.ts';
import { lastChangeWallMs } from '../../../state/fsm/cluster/clock.ts';
import type { Outage, OutageScope } from '../../../state/fsm/liveness/outages.ts';
import { outagesMax } from '../../../state/fsm/liveness/outages.ts';
import type { State } from '../../../state/fsm/state.ts';
import type { Alert } from '../../notification.ts';

export interface OutageSettings {
  /** Share of the nodes that must fail for an outage, from 0 to 1. */
  readonly share: number;
  /** Minimum number of nodes that must fail for an outage. */
  readonly min: number;
  /** Time window in which the failures must occur, in milliseconds. */
  readonly withinMs: number;
}

export const outageDefaults: OutageSettings = { share: 0.3, min: 5, withinMs: 60_000 };

/**
 * An outage ends when the number of failing nodes drops below this fraction of the number needed to start it.
 * For example, if 30 failing nodes start an outage, it ends when fewer than 15 are failing. After a day
 * (`outageMsMax`) it ends anyway, since the failures are then the normal state.
 */
const endShare = 0.5;
const outageMsMax = 24 * 3_600_000;

/**
 * The total number of nodes, and the names of the failing nodes, in one datacenter or with one service tag.
 */
interface ScopeNodes {
  readonly total: number;
  readonly failing: Set<string>;
}

export interface OutageReport {
  /** The outages that begin now. `members` lists the names of the failing nodes. */
  readonly begun: ReadonlyArray<{ scope: OutageScope; total: number; members: readonly string[] }>;
  readonly ended: ReadonlyArray<{ scope: OutageScope; total: number; failing: number }>;
  /** The nodes whose failures count toward an outage that has not begun. */
  readonly recentlyFailed: Set<string>;
}

type Input = Pick<State, 'catalog' | 'nodeExits' | 'outages' | 'clock' | 'leaderless'>;

/**
 * Determines which outages begin and end now. To save work, it reads only the nodes that have a failure, and
 * counts all nodes of a datacenter or tag only if enough of them fail. It yields often, so that other work
 * can run in between.
 *
 * With `onlyNodes`, it reads only the failures of these nodes and ends no outage. Pass `recentlyFailed` of
 * the previous report, together with the nodes that have failed since.
 */
export function* surveyOutages(
  input: Input,
  settings: OutageSettings,
  nowWallMs: number,
  onlyNodes: ReadonlySet<string> | null = null,
): Work<OutageReport> {
  const { catalog, outages } = input;
  const { nodeState, checkStatus } = catalog.lookups;
  const mayEnd = onlyNodes === null ? [...outages.values()] : [];
  const failingByScope = new Map(mayEnd.map(({ scope }) => [scope, new Set<string>()]));
  const recentlyFailed = new Set<string>();
  const names =
    onlyNodes ?? new Set([...nodeState.nodes('failed').keys(), ...checkStatus.nodes('critical').keys()]);
  yield* forEachSliced(names, (name) => {
    const node = catalog.node(name);
    if (node === undefined || node.state === 'left' || node.failedWith !== undefined) return;
    for (const scope of failingScopes(input, node, nowWallMs - settings.withinMs)) {
      if (!outages.has(scope)) recentlyFailed.add(name);
      else if (onlyNodes !== null) continue;
      failingByScope.getOrInsertComputed(scope, () => new Set()).add(name);
    }
  });
  const found = new Map<OutageScope, ScopeNodes>();
  for (const [scope, failing] of failingByScope) {
    if (failing.size < settings.min && !outages.has(scope)) continue;
    // 100 failing nodes are less than 30 % as soon as 334 nodes are counted, so the others need not be
    // counted.
    const isTooMany = (total: number) => !outages.has(scope) && failing.size < settings.share * total;
    const total = yield* countNodes(catalog, scope, isTooMany);
    if (!isTooMany(total)) found.set(scope, { total, failing });
  }
  const needed = ({ total }: ScopeNodes) => Math.max(settings.min, settings.share * total);
  const ended = mayEnd.flatMap(({ scope, startWallMs }) => {
    const { total, failing } = found.get(scope) ?? { total: 0, failing: new Set() };
    const isOver = failing.size < needed({ total, failing: new Set() }) * endShare;
    return isOver || nowWallMs - startWallMs > outageMsMax ? [{ scope, total, failing: failing.size }] : [];
  });
  const begun: Array<OutageReport['begun'][number]> = [];
  while (outages.size + begun.length < outagesMax) {
    const large = [...found].filter(([scope, each]) => {
      return !outages.has(scope) && each.failing.size >= needed(each);
    });
    const best = mostSpecific(large);
    if (best === undefined) break;
    const [scope, { total, failing }] = best;
    const members = [...failing].sort();
    begun.push({ scope, total, members });
    // Nodes that belong to this outage must not count toward a second outage.
    for (const other of found.values()) for (const node of members) other.failing.delete(node);
  }
  return { begun, ended, recentlyFailed };
}

/**
 * Chooses whether to report an outage for a datacenter or for a service tag. Among the datacenters and tags
 * that cover nearly all failing nodes, chooses the one in which the largest share of nodes is failing. For
 * example, if a service with the tag `web` fails on all its nodes, that is an outage of the tag `web` and not
 * of the datacenter.
 */
function mostSpecific(
  large: ReadonlyArray<readonly [OutageScope, ScopeNodes]>,
): readonly [OutageScope, ScopeNodes] | undefined {
  const most = Math.max(...large.map(([, { failing }]) => failing.size));
  const shareOf = ([, { failing, total }]: readonly [OutageScope, ScopeNodes]) => failing.size / total;
  return large
    .filter(([, { failing }]) => failing.size >= most * 0.8)
    .toSorted((a, b) => shareOf(b) - shareOf(a) || (a[0] < b[0] ? -1 : 1))[0];
}

/**
 * Returns the datacenter and the service tags (the scopes) for which this node counts as failing when outages
 * are detected. Only recent failures count: failures since the start of the scope's outage if it has one, and
 * otherwise failures since `fromWallMs`. A node that belongs to an existing outage does not count toward a
 * new outage.
 */
function failingScopes(input: Input, node: NodeRow, fromWallMs: number): OutageScope[] {
  const { outages } = input;
  const failures = [...failuresOf(input, node)];
  const sinceWallMs = (scope: OutageScope, otherwiseWallMs: number) =>
    outages.get(scope)?.sinceWallMs ?? otherwiseWallMs;
  const isExplained = failures.some(([scope, failedWallMs]) => failedWallMs >= sinceWallMs(scope, Infinity));
  return failures
    .filter(
      ([scope, failedWallMs]) => failedWallMs >= sinceWallMs(scope, isExplained ? Infinity : fromWallMs),
    )
    .map(([scope]) => scope);
}

/** How many nodes `countNodes` reads before it yields. */
const nodesPerStep = 64;

/**
 * Counts the nodes in a datacenter or with a tag, except nodes that have left. Stops early when `shouldStop`
 * says so.
 */
function* countNodes(
  catalog: Catalog,
  scope: OutageScope,
  shouldStop: (total: number) => boolean,
): Work<number> {
  const name = scope.slice(scope.indexOf(' ') + 1);
  const isTag = scope === scopeOfTag(name);
  // The tag index ignores case, so it only yields candidates. The loop below compares the exact tag.
  const names = isTag ? [...catalog.lookups.serviceTag.nodes(name.toLowerCase()).keys()] : catalog.names();
  let total = 0;
  for (let at = 0; at < names.length && !shouldStop(total); at++) {
    if (at % nodesPerStep === 0) yield;
    const node = catalog.node(names[at]!);
    if (node === undefined || node.state === 'left') continue;
    const isInScope = isTag
      ? catalog.servicesOf(node.name).some(({ tags }) => tags.includes(name))
      : scopeOfNode(node) === scope;
    if (isInScope) total += 1;
  }
  return total;
}

const never = Number.NEGATIVE_INFINITY;

/**
 * Returns the time of the latest failure on this node, in Unix milliseconds. The map has one entry for the
 * node's datacenter, which covers all its checks, and one for each service tag, which covers the services
 * with that tag. The time is `never` if nothing there is failing.
 */
function failuresOf(input: Input, node: NodeRow): ReadonlyMap<OutageScope, number> {
  const { catalog } = input;
  const exit = input.nodeExits.get(node.name);
  // Remote hosts that fail together have lost their link, which their site or `_server_remote` reports.
  const nodeWallMs = node.state === 'failed' && !node.remote ? (exit?.current?.goneWallMs ?? 0) : never;
  let anyWallMs = nodeWallMs;
  /** Time at which a check of the service last became critical, by service id. */
  const failedWallMs = new Map<string, number>();
  for (const check of catalog.nodeHealth.notPassing(node.name)) {
    if (!isCritical(check)) continue;
    const observedWallMs = lastChangeWallMs(input, check);
    // What has failed while there was no leader would be notified all at once, however long ago that was.
    const leaderless = input.leaderless.find(
      ([from, until]) => from <= observedWallMs && observedWallMs < until,
    );
    const changedWallMs = leaderless?.[1] ?? observedWallMs;
    anyWallMs = Math.max(anyWallMs, changedWallMs);
    failedWallMs.set(check.serviceId, Math.max(changedWallMs, failedWallMs.get(check.serviceId) ?? never));
  }
  const failures = new Map([[scopeOfNode(node), anyWallMs]]);
  for (const { id, tags } of catalog.servicesOf(node.name)) {
    const serviceWallMs = Math.max(nodeWallMs, failedWallMs.get(id) ?? never);
    for (const tag of tags) {
      const scope = scopeOfTag(tag);
      failures.set(scope, Math.max(serviceWallMs, failures.get(scope) ?? never));
    }
  }
  return failures;
}

/**
 * Returns the name of the group in which this node is counted when outages are detected. Normally the group
 * is the node's datacenter. Nodes that `rollcall apply` created, such as targets (hosts or URLs without an
 * agent), are counted separately. Otherwise thousands of healthy targets could hide the loss of all real
 * hosts, and failing targets could look like an outage of the datacenter. The same holds for remote hosts.
 */
const scopeOfNode = ({ datacenter, appliedAs, remote }: NodeRow): OutageScope =>
  appliedAs?.replace('_', ' ') ?? (remote ? 'remote hosts' : `datacenter ${datacenter}`);
const scopeOfTag = (tag: string): OutageScope => `tag ${tag}`;

function isCritical({ status, type, id }: CheckRow): boolean {
  return status === 'critical' && type !== 'maintenance' && id !== serfHealth;
}

/**
 * Returns the ongoing outage (a mass failure in a datacenter or of a service tag) that this failure is part
 * of, or null.
 */
export function outageOf(
  { catalog, outages }: Pick<State, 'catalog' | 'outages'>,
  alert: Pick<Alert, 'node' | 'service' | 'check' | 'sinceWallMs'> & { criticalSinceWallMs?: number | null },
): Outage | null {
  const node = outages.size === 0 ? undefined : catalog.node(alert.node);
  if (node === undefined || node.failedWith !== undefined) return null;
  // A failed node affects the tags of all its services. A failed check affects only the tags of its own
  // service.
  const services = catalog
    .servicesOf(node.name)
    .filter(({ id }) => (alert.check === '' ? true : id === alert.service));
  const scopes = [scopeOfNode(node), ...services.flatMap(({ tags }) => tags.map(scopeOfTag))];
  const found = scopes.map((scope) => outages.get(scope)).find((outage) => outage !== undefined);
  const sinceWallMs = alert.criticalSinceWallMs ?? alert.sinceWallMs;
  return found !== undefined && sinceWallMs >= found.sinceWallMs ? found : null;
}
