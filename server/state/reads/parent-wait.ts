/** Says how much later than a failure the servers may notice that a parent in its `depends_on` has failed. */

import { isRemoteHost, type RemoteRow } from '../../../proto/schema/catalog.ts';
import { isHostDependency } from '../../../proto/schema/kubernetes-nodes.ts';
import { isExpectedToAnswer } from '../catalog/site-counts.ts';
import { dependenciesOfFailure, type Failure, hasParent } from '../fsm/problems/dependencies.ts';
import { hostsOfSite } from '../fsm/sites/state.ts';
import type { State } from '../fsm/state.ts';

/** The time that gossip or the check of a parent may need. */
export const beforeParentMs = 10_000;

/** Returns the time in milliseconds, which is 0 without `depends_on`. */
export function parentVerdictMs(state: Readonly<State>, failure: Failure): number {
  if (!hasParent(state.catalog, failure)) return 0;
  return remoteParents(state, failure).reduce(
    (longestMs, { remote }) => Math.max(longestMs, remote.failedAfterMs + beforeParentMs),
    beforeParentMs,
  );
}

/** Whether a remote parent is silent and has no verdict yet. An election, for example, delays that verdict. */
export function isParentInDoubt(state: Readonly<State>, failure: Failure): boolean {
  const { remoteSilentMs } = state;
  return (
    remoteSilentMs.size > 0 && remoteParents(state, failure).some(({ name }) => remoteSilentMs.has(name))
  );
}

/** Maximum number of the hosts of a service that are examined. */
const hostsMax = 100;

/** Returns the remote hosts whose silence would make a parent fail. */
function remoteParents({ catalog, remoteSilentMs }: Readonly<State>, failure: Failure): RemoteRow[] {
  const ownSite = catalog.node(failure.node)?.remote?.site;
  // A host that is heard is not the reason why its Kubernetes Node has failed.
  const parents = dependenciesOfFailure(catalog, failure).filter(
    (each) => !isHostDependency(each) || remoteSilentMs.has(each.node),
  );
  const names = parents.flatMap(({ node, service }) => {
    if (node !== '' || service === '') return node;
    const hosts: string[] = [];
    for (const name of catalog.lookups.serviceName.nodes(service).keys())
      if (hosts.push(name) === hostsMax) break;
    return hosts;
  });
  return [...new Set(names)].flatMap((name) => {
    // A result from a remote host shows that this host and its site are reachable.
    if (name === failure.node || name === ownSite) return [];
    const row = catalog.node(name);
    // A site is notified in place of its hosts, so it does not wait for their verdicts.
    if (row?.remote?.site === failure.node) return [];
    if (isRemoteHost(row)) return row.remote.sleeps || row.state === 'left' ? [] : row;
    return decidingHost(catalog, name) ?? [];
  });
}

/** The host with the shortest time decides when its site fails. */
function decidingHost(catalog: State['catalog'], site: string): RemoteRow | undefined {
  return hostsOfSite(catalog, site)
    .filter(isExpectedToAnswer)
    .sort((a, b) => a.remote.failedAfterMs - b.remote.failedAfterMs)[0];
}

/** Returns for how many milliseconds a remote host or a site is silent before it fails; 0 for other nodes. */
export function ownVerdictMs({ catalog }: Readonly<State>, node: string): number {
  const row = catalog.node(node);
  return (isRemoteHost(row) ? row : decidingHost(catalog, node))?.remote.failedAfterMs ?? 0;
}

/**
 * In a power cut, a UPS shuts one host down while the others just fall silent. So if all these hosts are in one
 * site that has a stopped host, returns the milliseconds until that site would have failed. Otherwise 0.
 */
export function powerCutVerdictMs(state: Readonly<State>, hosts: readonly string[]): number {
  const [site, ...others] = new Set(hosts.map((name) => state.catalog.node(name)?.remote?.site));
  if (!site || others.length > 0) return 0;
  const isStopped = ({ name, remote }: RemoteRow) => !remote.sleeps && state.absentNodes.has(name);
  return hostsOfSite(state.catalog, site).some(isStopped) ? ownVerdictMs(state, site) + beforeParentMs : 0;
}
