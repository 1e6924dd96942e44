/**
 * Decides what the catalog keeps of that which an agent says about its host. Whether a host is remote, and
 * its site, come only from its enrollment. A remote host is easy to steal, so it gets no address: an address
 * would appear in DNS, and the servers would send pings to it.
 */

import type { NodeRow } from '../../../../proto/schema/catalog.ts';
import { remoteFailedAfterMs } from '../../../../proto/schema/constants.ts';
import type { AgentIdentity } from '../../../../proto/schema/journal.ts';
import { mapKeysMax } from '../../../../proto/schema/limits.ts';
import type { EnrolledNode } from '../../../../proto/schema/rpc/enrollment.ts';
import type { CatalogState } from '../core-state.ts';
import type { EnrolledNodes } from '../enrolled-nodes.ts';
import { isSameData, removeMapPrototypes } from '../plain-data.ts';

/** The part of the enrollment table that says which hosts are remote. */
export interface EnrolledRoles {
  readonly enrolledNodes: ReadonlyMap<string, Pick<EnrolledNode, 'role' | 'site'>>;
}

type State = EnrolledRoles & Pick<CatalogState, 'catalog'>;
export type HostFields = Pick<
  NodeRow,
  'address' | 'datacenter' | 'taggedAddresses' | 'meta' | 'settings' | 'remote'
>;

/** Returns the fields of the node's row that follow from the identity that its agent has sent. */
export function hostFieldsOf(state: State, identity: AgentIdentity): HostFields {
  const { address, datacenter, taggedAddresses, meta } = identity;
  const { remote: wanted, ...settings } = identity.settings ?? {};
  const site = siteOf(state, identity);
  if (site === undefined)
    return { address, datacenter, taggedAddresses, meta, ...(identity.settings && { settings }) };
  const { gossipPort: _, ...kept } = settings;
  const { min, max } = remoteFailedAfterMs;
  const host = {
    address: '',
    datacenter,
    taggedAddresses: {},
    meta: withSite(meta, site),
    settings: { ...kept, ...(wanted && { remote: wanted }) },
    remote: {
      site,
      failedAfterMs: Math.min(max, Math.max(min, wanted?.failedAfterMs ?? remoteFailedAfterMs.default)),
      sleeps: wanted?.sleeps ?? false,
    },
  };
  removeMapPrototypes(host);
  return host;
}

/** Returns the metadata by which fleet checks select the host. They are the same as in its row. */
export function metaOf(
  state: State,
  identity: Pick<AgentIdentity, 'node' | 'nodeId' | 'meta'>,
): AgentIdentity['meta'] {
  const site = siteOf(state, identity);
  return site === undefined ? identity.meta : withSite(identity.meta, site);
}

function withSite(meta: AgentIdentity['meta'], site: string): AgentIdentity['meta'] {
  const own = Object.entries(meta).filter(([key]) => key.toLowerCase() !== 'site');
  return { ...Object.fromEntries(own.slice(0, mapKeysMax - 1)), ...(site !== '' && { site }) };
}

/** Returns the site of a remote host, which is '' if it has none. Undefined for any other host. */
function siteOf(
  { catalog, enrolledNodes }: State,
  { node, nodeId }: Pick<AgentIdentity, 'node' | 'nodeId'>,
): string | undefined {
  const enrolled = enrolledNodes.get(node);
  if (enrolled !== undefined) return enrolled.role === 'remote' ? (enrolled.site ?? '') : undefined;
  // A restore can bring back the row of a host without its enrollment.
  const row = catalog.node(node);
  return row?.id === nodeId ? row.remote?.site : undefined;
}

/** Returns the site of enrolled hosts that has this name, ignoring case. */
export function siteNamed(
  { enrolledNodes }: { readonly enrolledNodes: EnrolledNodes },
  name: string,
): string | undefined {
  return enrolledNodes.where('site', name).next().value?.site;
}

export function hasHostFields(row: NodeRow, host: HostFields): boolean {
  return (
    row.address === host.address &&
    row.datacenter === host.datacenter &&
    sameTexts(row.taggedAddresses, host.taggedAddresses) &&
    isSameData(row.settings, host.settings) &&
    isSameData(row.remote, host.remote) &&
    sameTexts(row.meta, host.meta)
  );
}

export function sameTexts(
  a: Readonly<Record<string, string>> | null,
  b: Readonly<Record<string, string>> | null,
): boolean {
  if (a === null || b === null) return a === b;
  const keys = Object.keys(a);
  return keys.length === Object.keys(b).length && keys.every((key) => a[key] === b[key]);
}
