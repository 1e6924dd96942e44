/** Reads of the catalog, filtered by Consul's ACL rules. */
import type { Access } from '../../../proto/acl/access.ts';
import { canReadService } from '../../../proto/acl/event-access.ts';
import { applySelection } from '../../../proto/filter/catalog-selection.ts';
import type { CatalogQuery, CatalogRows } from '../../../proto/rpc/rpc.ts';
import type { ServiceRow } from '../../../proto/schema/catalog.ts';
import type { Catalog } from '../catalog/catalog.ts';
import { nodesOf, rowsOfNodes, selectRows, topicsOf } from '../catalog/query.ts';
import { type AllowedLabels, RemoteLabels } from '../catalog/remote-labels.ts';
import type { State } from '../fsm/state.ts';
import type { Read } from './read.ts';
import { withRestarting } from './restarting.ts';

const listsByNode = new Set<CatalogQuery['of']>([
  'nodes',
  'checks',
  'checksInState',
  'service',
  'instances',
  'serviceChecks',
]);

export type CatalogRead = Read<CatalogQuery, CatalogRows> & { readonly remote: RemoteLabels };

/** Reads the catalog without the tags and metadata of remote hosts. */
export const catalogRead = catalogReadWith();

/** Like `catalogRead`, but the results have the allowed tags and metadata of remote hosts. */
export function catalogReadWith(allowed: AllowedLabels = { tags: [], meta: [] }): CatalogRead {
  const remote = new RemoteLabels(allowed);
  return {
    table: 'catalog',
    remote,
    settingsDigest: remote.digest,
    // Alias checks use these queries, and must not fail because other readers keep the server busy.
    isCheap: (query) => (query.of === 'node' || query.of === 'nodeChecks') && query.select === undefined,
    topics: ({ catalog }, query) => topicsOf(catalog, query),
    rows: (state, query, access) => {
      if (readsNothing(access)) return noRows(query);
      const rows = selectRows(state.catalog, query, access, remote);
      return hasRestarts(state, query) ? withRestarting(state, query.name, rows, remote) : rows;
    },
    filter: (access, query, found) => {
      const rows = readableRows(access, query, found);
      return { rows, isFiltered: count(rows) < count(found) };
    },
    hidesRows: ({ catalog }, query, access) =>
      (query.select !== undefined || readsNothing(access)) && hidesRows(catalog, query, access, remote),
    select: applySelection,
    withoutFilter: (query) =>
      query.select === undefined ? query : { ...query, select: { ...query.select, filter: undefined } },
    count,
    onlyService: ({ catalog }, query) =>
      'name' in query && catalog.findServiceName(query.name) === query.name ? query.name : undefined,
    rowsOfKeys: (state, query, access, keys) => {
      const { catalog } = state;
      if (hasRestarts(state, query)) return null;
      if (query.of === 'serviceNames' && query.select === undefined) {
        return {
          rows: {
            nodes: [],
            services: [],
            checks: [],
            serviceNames: catalog.serviceNames(keys, remote.allowsTag),
          },
          keys: keys.filter((name) => access.readsWhole('service', name)),
        };
      }
      if (!listsByNode.has(query.of)) return null;
      // If the token may not read the service, return null instead of the changes, because the names of the
      // changed nodes would reveal where the service runs.
      const services = 'name' in query ? [query.name, catalog.findServiceName(query.name)] : [];
      if (!services.every((name) => access.allows('service:read', name))) return null;
      return {
        rows: rowsOfNodes(catalog, query, keys, remote),
        keys: keys.filter((name) => access.allows('node:read', name)),
      };
    },
  };
}

function hasRestarts(
  { agentRestarts }: State,
  query: CatalogQuery,
): query is CatalogQuery & { name: string; forDns: true } {
  return agentRestarts.size > 0 && 'forDns' in query && query.forDns === true && query.of === 'service';
}

/**
 * Whether every row would be hidden. The rows are then not collected, so that a stranger's read is cheap in
 * any catalog.
 */
function readsNothing(access: Access): boolean {
  return !access.allowsAny('node:read') && !access.allowsAny('service:read');
}

function noRows({ of, select }: CatalogQuery): CatalogRows {
  const hasNames = of === 'serviceNames' && select === undefined;
  return { nodes: [], services: [], checks: [], ...(hasNames && { serviceNames: [] }) };
}

function count({ nodes, services, checks, serviceNames = [] }: CatalogRows): number {
  return nodes.length + services.length + checks.length + serviceNames.length;
}

function hidesRows(catalog: Catalog, query: CatalogQuery, access: Access, remote: RemoteLabels): boolean {
  const readsServices =
    query.of === 'nodes' ||
    ('name' in query &&
      [query.name, catalog.findServiceName(query.name)].every((name) => access.allows('service:read', name)));
  if (readsServices && access.allowsAll('node:read')) return false;
  const names = nodesOf(catalog, query);
  // Test the nodes in batches of doubling size, because a hidden row is usually found among the first few
  // nodes.
  for (let from = 0; from < names.length; from = 2 * from + 1) {
    const rows = rowsOfNodes(catalog, query, names.slice(from, 2 * from + 1), remote);
    if (count(readableRows(access, query, rows)) < count(rows)) return true;
  }
  return false;
}

function readableRows(access: Access, query: CatalogQuery, rows: CatalogRows): CatalogRows {
  const allowsNode = remember((node) => access.allows('node:read', node));
  const allowsService = remember((service) => access.allows('service:read', service));
  if (rows.serviceNames !== undefined) {
    return {
      ...rows,
      serviceNames: rows.serviceNames.filter(({ name }) => access.readsWhole('service', name)),
    };
  }
  // Return nothing if the token may not read the service, because even the list of nodes would reveal where
  // it runs.
  if ('name' in query && !allowsService(query.name)) return { nodes: [], services: [], checks: [] };
  const services = rows.services.filter(({ name }) => allowsService(name));
  return {
    nodes: rows.nodes.filter(({ name }) => allowsNode(name)),
    services:
      query.of === 'services' && !access.isRemoteHost
        ? services.map((row) => (allowsNode(row.node) ? row : nameAndTags(row)))
        : services.filter(({ node }) => allowsNode(node)),
    checks: rows.checks.filter(
      ({ node, serviceId, serviceName }) =>
        allowsNode(node) &&
        (serviceName === '' ? canReadService(access, serviceId, '') : allowsService(serviceName)),
    ),
  };
}

/**
 * Strips a service row down to its name and tags. As in Consul, listing services needs no access to their
 * nodes, so the rows must not reveal where they run.
 */
function nameAndTags({ name, tags }: ServiceRow): ServiceRow {
  return {
    name,
    tags,
    node: '',
    id: '',
    address: '',
    port: 0,
    meta: {},
    taggedAddresses: {},
    weights: { passing: 1, warning: 1 },
    enableTagOverride: false,
    kind: '',
    createIndex: 0,
    modifyIndex: 0,
  };
}

/** Caches an access decision per name, because thousands of rows share only a few names. */
function remember(decide: (name: string) => boolean): (name: string) => boolean {
  const decided = new Map<string, boolean>();
  return (name) => decided.getOrInsertComputed(name, decide);
}
