/** Reads of the catalog, filtered by Consul's rules. */
import type { Access } from '../../proto/acl/access.ts';
import { canReadService } from '../../proto/acl/event-access.ts';
import { applySelection } from '../../proto/filter/catalog-selection.ts';
import type { CatalogQuery, CatalogRows } from '../../proto/rpc.ts';
import type { ServiceRow } from '../../proto/schema/catalog.ts';
import type { Catalog } from '../catalog/catalog.ts';
import { nodesOf, rowsOfNodes, selectRows, topicsOf } from '../catalog/query.ts';
import type { Read } from './read.ts';

const listsByNode = new Set<CatalogQuery['of']>([
  'nodes',
  'checks',
  'checksInState',
  'service',
  'instances',
  'serviceChecks',
]);

export const catalogRead: Read<CatalogQuery, CatalogRows> = {
  table: 'catalog',
  // Alias checks read these. They must not fail because of other readers.
  isCheap: (query) => (query.of === 'node' || query.of === 'nodeChecks') && query.select === undefined,
  topics: ({ catalog }, query) => topicsOf(catalog, query),
  rows: ({ catalog }, query, access) => selectRows(catalog, query, access),
  filter: (access, query, found) => {
    const rows = readableRows(access, query, found);
    return { rows, isFiltered: count(rows) < count(found) };
  },
  hidesRows: ({ catalog }, query, access) => query.select !== undefined && hidesRows(catalog, query, access),
  select: applySelection,
  count,
  onlyService: ({ catalog }, query) =>
    'name' in query && catalog.findServiceName(query.name) === query.name ? query.name : undefined,
  rowsOfKeys: ({ catalog }, query, access, keys) => {
    if (query.of === 'serviceNames' && query.select === undefined) {
      const changed = new Set(keys);
      const serviceNames = catalog.serviceNames().filter(({ name }) => changed.has(name));
      return {
        rows: { nodes: [], services: [], checks: [], serviceNames },
        keys: keys.filter((name) => access.allows('service:read', name)),
      };
    }
    if (!listsByNode.has(query.of)) return null;
    // The names of the nodes would show where a hidden service runs.
    const services = 'name' in query ? [query.name, catalog.findServiceName(query.name)] : [];
    if (!services.every((name) => access.allows('service:read', name))) return null;
    return {
      rows: rowsOfNodes(catalog, query, keys),
      keys: keys.filter((name) => access.allows('node:read', name)),
    };
  },
};

function count({ nodes, services, checks, serviceNames = [] }: CatalogRows): number {
  return nodes.length + services.length + checks.length + serviceNames.length;
}

function hidesRows(catalog: Catalog, query: CatalogQuery, access: Access): boolean {
  const readsServices =
    query.of === 'nodes' ||
    ('name' in query &&
      [query.name, catalog.findServiceName(query.name)].every((name) => access.allows('service:read', name)));
  if (readsServices && access.allowsAll('node:read')) return false;
  const names = nodesOf(catalog, query);
  // One of the first nodes usually decides.
  for (let from = 0; from < names.length; from = 2 * from + 1) {
    const rows = rowsOfNodes(catalog, query, names.slice(from, 2 * from + 1));
    if (count(readableRows(access, query, rows)) < count(rows)) return true;
  }
  return false;
}

function readableRows(access: Access, query: CatalogQuery, rows: CatalogRows): CatalogRows {
  const allowsNode = remember((node) => access.allows('node:read', node));
  const allowsService = remember((service) => access.allows('service:read', service));
  if (rows.serviceNames !== undefined) {
    return { ...rows, serviceNames: rows.serviceNames.filter(({ name }) => allowsService(name)) };
  }
  // The nodes alone would show where the service runs.
  if ('name' in query && !allowsService(query.name)) return { nodes: [], services: [], checks: [] };
  const services = rows.services.filter(({ name }) => allowsService(name));
  return {
    nodes: rows.nodes.filter(({ name }) => allowsNode(name)),
    services:
      query.of === 'services'
        ? services.map((row) => (allowsNode(row.node) ? row : nameAndTags(row)))
        : services.filter(({ node }) => allowsNode(node)),
    checks: rows.checks.filter(
      ({ node, serviceId, serviceName }) =>
        allowsNode(node) &&
        (serviceName === '' ? canReadService(access, serviceId, '') : allowsService(serviceName)),
    ),
  };
}

/** As in Consul, the list of services needs no right to their nodes. So it must not show where they run. */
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

/** Thousands of rows have few names. */
function remember(decide: (name: string) => boolean): (name: string) => boolean {
  const decided = new Map<string, boolean>();
  return (name) => {
    let answer = decided.get(name);
    if (answer === undefined) {
      answer = decide(name);
      decided.set(name, answer);
    }
    return answer;
  };
}
