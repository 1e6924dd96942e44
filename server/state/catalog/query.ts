/**
 * Runs catalog queries. Rows are sorted by node name, then by id. A node that has left and has no checks is
 * not returned. The catalog keeps its row only to remember which of the agent's changes were already applied.
 */

import type { Access } from '../../../proto/acl/access.ts';
import { needsNodes } from '../../../proto/filter/catalog-selection.ts';
import type { CatalogQuery, CatalogRows } from '../../../proto/rpc/rpc.ts';
import type { CheckRow, NodeRow, ServiceRow } from '../../../proto/schema/catalog.ts';
import { type Candidates, candidatesOf, intersection, union } from './candidates.ts';
import type { Catalog } from './catalog.ts';
import { statusTopic, topicOf } from './indexes.ts';
import type { RemoteLabels } from './remote-labels.ts';

/**
 * Returns the rows of a query, before ACL filtering and `applySelection`. `access` only decides which
 * secondary indexes may be used. Throws BAD_REQUEST for an invalid filter.
 */
export function selectRows(
  catalog: Catalog,
  query: CatalogQuery,
  access: Access,
  remote: RemoteLabels,
): CatalogRows {
  if (query.of === 'serviceNames' && query.select === undefined) {
    return {
      nodes: [],
      services: [],
      checks: [],
      serviceNames: catalog.serviceNames(undefined, remote.allowsTag),
    };
  }
  const names = nodesOf(catalog, query, candidatesOf(catalog.lookups, query, access));
  return rowsOfNodes(catalog, query, names, remote);
}

/** Returns the sorted names of the `candidates` that can have rows for the query, ignoring its `select`. */
export function nodesOf(
  catalog: Catalog,
  query: CatalogQuery,
  candidates: Candidates = null,
): readonly string[] {
  const found = intersection([indexedNodes(catalog, query), candidates]);
  if (found === null) return catalog.names();
  const isFound = (name: string) => found.has(name);
  // If many nodes were found, filtering the sorted list of all names is faster than sorting the found names.
  if (found.size > catalog.nodeCount / 4) return catalog.names().filter(isFound);
  return [...new Set(found.keys())].filter(isFound).sort();
}

/**
 * Returns the rows that the given nodes contribute to the query. `names` may include any nodes, even removed
 * ones.
 */
export function rowsOfNodes(
  catalog: Catalog,
  query: CatalogQuery,
  names: Iterable<string>,
  remote: RemoteLabels,
): CatalogRows {
  const nodes: NodeRow[] = [];
  const services: ServiceRow[] = [];
  const checks: CheckRow[] = [];
  const read = nodeReader(catalog, query);
  const addsNodes = needsNodes(query) || query.of === 'service' || query.of === 'instances';
  for (const name of names) {
    const node = catalog.node(name);
    if (node === undefined) continue;
    const part = read(node);
    const countBefore = services.length + checks.length;
    for (const row of part.services ?? []) services.push(node.remote ? remote.service(row) : row);
    for (const row of part.checks ?? []) checks.push(node.remote ? remote.check(row) : row);
    if (part.hasNode || (addsNodes && services.length + checks.length > countBefore))
      nodes.push(node.remote ? remote.node(node) : node);
  }
  return { nodes, services, checks };
}

/**
 * Returns the keys (topics) in `Indexes` under which the changes that affect this query's result are tracked.
 */
export function topicsOf(catalog: Catalog, query: CatalogQuery): readonly string[] {
  const topics = topicsOfRows(catalog, query);
  return needsNodes(query) ? [...topics, 'nodes'] : topics;
}

function topicsOfRows(catalog: Catalog, query: CatalogQuery): readonly string[] {
  switch (query.of) {
    case 'all':
      return ['nodes', 'services', 'checks'];
    case 'address':
      return ['nodes', 'services'];
    case 'node':
    case 'nodeChecks':
      return [topicOf(query.of, findNode(catalog, query.node)?.name ?? query.node)];
    case 'service':
      return [topicOf('health', query.name)];
    case 'instances':
    case 'serviceChecks':
      return [topicOf(query.of, query.name)];
    case 'checksInState':
      return query.states.map(statusTopic);
    case 'serviceNames':
      return ['services'];
    default:
      return [query.of];
  }
}

function indexedNodes(catalog: Catalog, query: CatalogQuery): Candidates {
  const { lookups } = catalog;
  switch (query.of) {
    case 'node':
    case 'nodeChecks':
      return new Set([findNode(catalog, query.node)?.name ?? query.node]);
    case 'address':
      return union([lookups.nodeAddress.nodes(query.address), lookups.serviceAddress.nodes(query.address)]);
    case 'service':
    case 'instances':
      return lookups.serviceName.nodes(catalog.findServiceName(query.name));
    case 'serviceChecks':
      return lookups.serviceName.nodes(query.name);
    case 'checksInState':
      return union(query.states.map((status) => lookups.checkStatus.nodes(status)));
    default:
      return null;
  }
}

/** What one node adds to a result. */
interface NodePart {
  /** Whether the node's own row is returned even if the node contributes no services or checks. */
  readonly hasNode?: boolean;
  readonly services?: readonly ServiceRow[];
  readonly checks?: readonly CheckRow[];
}

function nodeReader(catalog: Catalog, query: CatalogQuery): (node: NodeRow) => NodePart {
  switch (query.of) {
    case 'all':
      return ({ name }) => ({
        hasNode: true,
        services: catalog.servicesOf(name),
        checks: catalog.checksOf(name),
      });
    case 'nodes':
      return (node) => ({ hasNode: isShown(catalog, node) });
    case 'node': {
      const wanted = shownNode(catalog, query.node);
      return (node) => (node === wanted ? { hasNode: true, services: catalog.servicesOf(node.name) } : {});
    }
    case 'address':
      return (node) => ({
        hasNode: node.address === query.address && isShown(catalog, node),
        // A stolen remote host must not give a name to the address of another host.
        services: node.remote
          ? []
          : catalog.servicesOf(node.name).filter(({ address }) => address === query.address),
      });
    case 'services':
    case 'serviceNames':
      return ({ name }) => ({ services: catalog.servicesOf(name) });
    case 'service':
    case 'instances': {
      const wanted = catalog.findServiceName(query.name);
      return ({ name }) => {
        const services = catalog.servicesOf(name).filter((row) => row.name === wanted);
        if (query.of === 'instances' || services.length === 0) return { services };
        const ids = new Set(services.map(({ id }) => id));
        const checks = catalog
          .checksOf(name)
          .filter(({ serviceId }) => serviceId === '' || ids.has(serviceId));
        return { services, checks };
      };
    }
    case 'checks':
      return ({ name }) => ({ checks: catalog.checksOf(name) });
    case 'checksInState':
      return ({ name }) => ({
        checks: catalog.checksOf(name).filter(({ status }) => query.states.includes(status)),
      });
    case 'nodeChecks': {
      const wanted = findNode(catalog, query.node);
      return (node) => (node === wanted ? { checks: catalog.checksOf(node.name) } : {});
    }
    case 'serviceChecks': {
      const hosts = catalog.lookups.serviceName.nodes(query.name);
      const isOwn = ({ serviceName }: CheckRow) => serviceName === query.name;
      return ({ name }) => (hosts.has(name) ? { checks: catalog.checksOf(name).filter(isOwn) } : {});
    }
  }
}

function findNode(catalog: Catalog, nameOrId: string): NodeRow | undefined {
  return catalog.node(nameOrId) ?? catalog.nodeById(nameOrId) ?? catalog.nodeIgnoringCase(nameOrId);
}

function shownNode(catalog: Catalog, nameOrId: string): NodeRow | undefined {
  const row = findNode(catalog, nameOrId);
  return row !== undefined && isShown(catalog, row) ? row : undefined;
}

function isShown(catalog: Catalog, row: NodeRow): boolean {
  return row.state !== 'left' || catalog.checksOf(row.name).length > 0;
}
