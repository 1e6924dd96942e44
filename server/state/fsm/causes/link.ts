/** The parents that need no `depends_on`: the site of a remote host, and the link of the servers. */
import { isReservedCheckId } from '../../../../proto/schema/built-in-checks.ts';
import { isRemoteHost, isSite, type NodeRow, type RemoteRow } from '../../../../proto/schema/catalog.ts';
import { isExpectedToAnswer } from '../../catalog/site-counts.ts';
import { hostsOfSite, isShutDown } from '../site-members.ts';
import {
  beforeParentMs,
  type CauseState,
  type Child,
  type Failure,
  onNode,
  type ParentKind,
  readNode,
  type Walk,
} from './parent-kind.ts';

/** Stands for the link of the servers where the name of a site is expected. No node has this name. */
export const serversLink = '';

export const link: ParentKind = {
  parents: (walk, child) => linksOf(walk, child).map(onNode),
  children({ state }, { node: site, check }) {
    if (check !== '' || !isSite(state.catalog.node(site))) return [];
    const hosts = hostsOfSite(state.catalog, site).map(({ name }) => name);
    const answering = new Set(answeringHosts(state, site).map(({ name }) => name));
    const needsSite = (target: string) =>
      state.targetAgents.get(target)?.every((node) => answering.has(node));
    return [
      ...hosts.map((host): Child => [host, '', answering.has(host)]),
      ...checksOf(state, site, true),
      ...targetsOf(state, hosts).flatMap((target) => checksOf(state, target, needsSite(target))),
    ];
  },
  cutsOff: true,
  describe(state, { node }) {
    const isServers = node === serversLink;
    const name = isServers ? "the servers' link to the remote agents" : `site ${node}`;
    const isDown = isServers ? state.remoteOutage?.isOpen : isNodeDown({ state }, state.catalog.node(node)!);
    return { name, reason: `${name} ${isDown ? 'is down' : 'has only just recovered'}` };
  },
};

/** Returns the hosts for which the problem of a site stands. */
export function answeringHosts({ catalog }: CauseState, site: string): RemoteRow[] {
  return hostsOfSite(catalog, site).filter(isExpectedToAnswer);
}

/** Returns the targets that one of these hosts checks, sorted by name. */
export function targetsOf({ agentTargets }: CauseState, hosts: readonly string[]): string[] {
  return [...new Set(hosts.flatMap((node) => [...(agentTargets.get(node) ?? [])]))].sort();
}

export function checksOf({ catalog }: CauseState, node: string, isCutOff = false): Child[] {
  return catalog.checksOf(node).map(({ id }) => [node, id, isCutOff && !isReservedCheckId(id)]);
}

/**
 * Returns the site or `serversLink` that explains the failure of this node or check, if any. A stale target has
 * those of its agents, if all its agents have one.
 */
export function linksOf(walk: Walk, { node, check }: Failure): string[] {
  const { state } = walk;
  const row = readNode(walk, node);
  const isOfSite = isSite(row) && check !== '' && !isReservedCheckId(check);
  if (isOfSite && row.failedWith === undefined) return isOpen(state, row) ? [node] : [];
  const isStale = row?.appliedAs === 'targets' && state.catalog.check(node, check)?.status === 'stale';
  const hosts = isStale ? (state.targetAgents.get(node) ?? []) : [node];
  const links = hosts.map((host) => linkOfNode(walk, readNode(walk, host)));
  return links.every((each) => each !== null) ? [...new Set(links)] : [];
}

function linkOfNode(walk: Walk, row: NodeRow | undefined): string | null {
  const { state } = walk;
  if (row?.failedWith === 'servers') return serversLink;
  if (!isRemoteHost(row)) return null;
  const site = readNode(walk, row.remote.site);
  const isAsleep = row.state === 'left' && row.remote.sleeps;
  if (row.state === 'left' && isShutDown(state.catalog, row.remote.site)) return row.remote.site;
  // A host that has failed alone or was shut down alone is a problem of its own.
  if (row.state !== 'alive' && row.failedWith === undefined && !isAsleep) return null;
  if (isSite(site)) {
    // A host that sleeps can keep running while its site is failed.
    if (row.state === 'alive' && row.remote.sleeps && site.state === 'failed') return null;
    if (isOpen(state, site) || row.failedWith === 'site') return site.name;
  }
  return isAsleep && state.remoteOutage?.isOpen ? serversLink : null;
}

/** Whether a site has failed, or has returned and still waits for some of its hosts. */
function isOpen({ siteFailures }: CauseState, site: NodeRow): boolean {
  return site.state === 'failed' || siteFailures.get(site.name)?.returns != null;
}

/** Whether a host or site has failed, or is off together with the whole site. */
export function isNodeDown(walk: Walk, row: NodeRow): boolean {
  if (row.state === 'left') return row.remote?.sleeps === false && linkOfNode(walk, row) !== null;
  return row.state === 'failed' || isShutDown(walk.state.catalog, row.name);
}

/**
 * Returns how many milliseconds after `child` one of these nodes may be found to have failed: 10 s, and for a
 * remote host or a site also its `remote.failed_after`.
 */
export function verdictAbout(state: CauseState, nodes: readonly string[], child: Failure): number {
  const ownSite = state.catalog.node(child.node)?.remote?.site;
  const silentMs = [...new Set(nodes)].map((name) => {
    // A result from a remote host shows that this host and its site are reachable.
    if (name === child.node || name === ownSite) return 0;
    const row = state.catalog.node(name);
    // A site is notified in place of its hosts, so it does not wait for their verdicts.
    if (row?.remote?.site === child.node) return 0;
    return isRemoteHost(row) && (row.remote.sleeps || row.state === 'left') ? 0 : ownVerdictMs(state, name);
  });
  return beforeParentMs + Math.max(0, ...silentMs);
}

/**
 * Returns for how many milliseconds a remote host or a site is silent before it fails; 0 for other nodes. In a
 * site, the host with the shortest time decides.
 */
export function ownVerdictMs(state: CauseState, node: string): number {
  const row = state.catalog.node(node);
  if (isRemoteHost(row)) return row.remote.failedAfterMs;
  return answeringHosts(state, node).reduce(
    (ms, { remote }) => Math.min(ms || Infinity, remote.failedAfterMs),
    0,
  );
}
