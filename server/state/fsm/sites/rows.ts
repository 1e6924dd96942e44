/** Creates, changes and removes the catalog rows of sites. A site exists for as long as it has a host. */

import { isSite, type NodeRow } from '../../../../proto/schema/catalog.ts';
import type { NodeExitsState } from '../catalog/node-exits.ts';
import { deleteNode, updateSerfHealth } from '../catalog/nodes.ts';
import type { Change } from '../change.ts';
import type { ProblemsState } from '../problems/state.ts';
import type { MemberState } from '../site-members.ts';
import { hostsOfSite } from '../site-members.ts';
import type { SitesState } from './state.ts';

export type SiteChange = Change<SitesState & ProblemsState & NodeExitsState & MemberState>;

/** Stores the row of a host or site with this value of `failedWith`. */
export function putFailedWith(change: Change, row: NodeRow, failedWith: NodeRow['failedWith']): void {
  const { failedWith: _, ...kept } = row;
  change.catalog.putNode({ ...kept, ...(failedWith && { failedWith }), modifyIndex: change.index });
}

/**
 * Stores the row of a site. The check `serfHealth` shows the state to clients of Consul's API, as for a host.
 */
export function putSite(change: Change, row: NodeRow, failedWith?: NodeRow['failedWith']): void {
  putFailedWith(change, row, failedWith);
  if (row.state === 'alive') updateSerfHealth(change, row.name, 'passing', 'The site has not failed');
  else updateSerfHealth(change, row.name, 'critical', 'No host of the site answers');
}

/** Adds the site of this host to the catalog if the site is not there yet. Returns whether it did. */
export function addSiteOf(change: Change, { remote, state, datacenter }: NodeRow): boolean {
  const { catalog, index } = change;
  const name = remote?.site ?? '';
  if (name === '' || state !== 'alive' || catalog.node(name) !== undefined) return false;
  putSite(change, {
    name,
    id: '',
    address: '',
    datacenter,
    taggedAddresses: null,
    meta: { site: name },
    state: 'alive',
    external: true,
    appliedAs: 'sites',
    life: 1,
    incarnation: 0,
    journalId: '',
    revision: 0,
    createIndex: index,
    modifyIndex: index,
  });
  change.emit({ Kind: 'node.joined', Node: name, To: 'alive', Cause: 'join', Life: 1 });
  return true;
}

/**
 * Removes a site whose hosts are all gone for good. A failed site also goes when only hosts are left that
 * sleep, were shut down or had failed alone, because such hosts never make a site fail. The site returns with
 * the first of them. Returns whether the site was removed.
 */
export function removeUnusedSite(change: SiteChange, name: string): boolean {
  const { catalog, state } = change;
  const site = catalog.node(name);
  if (!isSite(site) || isUsed(change, site)) return false;
  state.siteFailures.delete(name);
  deleteNode(change, site, 'leave');
  for (const host of hostsOfSite(catalog, name)) addSiteOf(change, host);
  return true;
}

function isUsed({ catalog: { lookups }, state }: SiteChange, site: NodeRow): boolean {
  const { expectedToAnswer, notLeft } = lookups.siteCounts.of(site.name);
  if (site.state === 'failed') return expectedToAnswer > 0;
  if (notLeft > 0) return true;
  for (const node of lookups.nodeSite.nodes(site.name).keys()) if (state.absentNodes.has(node)) return true;
  return false;
}
