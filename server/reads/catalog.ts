/** Reads of the catalog, filtered by Consul's rules. */
import type { Access } from '../../proto/acl/access.ts';
import { canReadService } from '../../proto/acl/event-access.ts';
import type { CatalogQuery, CatalogRows } from '../../proto/rpc.ts';
import type { ServiceRow } from '../../proto/schema/catalog.ts';
import { selectRows, topicsOf } from '../catalog/query.ts';
import type { Read } from './read.ts';

export const catalogRead: Read<CatalogQuery, CatalogRows> = {
  table: 'catalog',
  topics: ({ catalog }, query) => topicsOf(catalog, query),
  rows: ({ catalog }, query) => selectRows(catalog, query),
  filter: (access, query, found) => {
    const rows = readableRows(access, query, found);
    return { rows, isFiltered: count(rows) < count(found) };
  },
  count,
};

function count({ nodes, services, checks }: CatalogRows): number {
  return nodes.length + services.length + checks.length;
}

function readableRows(access: Access, query: CatalogQuery, rows: CatalogRows): CatalogRows {
  const allowsNode = remember((node) => access.allows('node:read', node));
  const allowsService = remember((service) => access.allows('service:read', service));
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
