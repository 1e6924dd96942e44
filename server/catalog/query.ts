/**
 * Catalog queries. Rows are sorted by node name, then by id. A node that left without services and checks is not returned,
 * although its row still stores the journal revision.
 */
import type { CatalogQuery, CatalogRows } from '../../proto/rpc.ts';
import type { CheckRow, NodeRow, ServiceRow } from '../../proto/schema/catalog.ts';
import type { Catalog } from './catalog.ts';
import { statusTopic, topicOf } from './indexes.ts';

/** All rows of a query, whoever asks. */
export function selectRows(catalog: Catalog, query: CatalogQuery): CatalogRows {
  const nodes = query.withNodes ? shownNodes(catalog) : [];
  return { nodes, services: [], checks: [], ...rowsOf(catalog, query) };
}

/** What the query reads: see `Indexes`. */
export function topicsOf(catalog: Catalog, query: CatalogQuery): readonly string[] {
  const topics = topicsOfRows(catalog, query);
  return query.withNodes ? [...topics, 'nodes'] : topics;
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
    default:
      return [query.of];
  }
}

function rowsOf(catalog: Catalog, query: CatalogQuery): Partial<CatalogRows> {
  switch (query.of) {
    case 'all':
      return {
        nodes: catalog.nodes(),
        services: flat(catalog, (name) => catalog.servicesOf(name)),
        checks: flat(catalog, (name) => catalog.checksOf(name)),
      };
    case 'nodes':
      return { nodes: shownNodes(catalog) };
    case 'node': {
      const node = shownNode(catalog, query.node);
      return node === undefined ? {} : { nodes: [node], services: catalog.servicesOf(node.name) };
    }
    case 'address': {
      const { address } = query;
      const services = flat(catalog, (name) => catalog.servicesOf(name));
      return {
        nodes: shownNodes(catalog).filter((row) => row.address === address),
        services: services.filter((row) => row.address === address),
      };
    }
    case 'services':
      return { services: flat(catalog, (name) => catalog.servicesOf(name)) };
    case 'service':
      return healthOf(catalog, catalog.findServiceName(query.name));
    case 'instances':
      return { ...healthOf(catalog, catalog.findServiceName(query.name)), checks: [] };
    case 'checks':
      return { checks: flat(catalog, (name) => catalog.checksOf(name)) };
    case 'checksInState': {
      const wanted = ({ status }: CheckRow) => query.states.includes(status);
      return { checks: flat(catalog, (name) => catalog.checksOf(name).filter(wanted)) };
    }
    case 'nodeChecks': {
      const node = shownNode(catalog, query.node);
      return { checks: node === undefined ? [] : catalog.checksOf(node.name) };
    }
    case 'serviceChecks': {
      const own = (check: CheckRow) => check.serviceName === query.name;
      return {
        checks: catalog.nodesWithService(query.name).flatMap((name) => catalog.checksOf(name).filter(own)),
      };
    }
  }
}

/** Result of health/service: the instances, their nodes, and the checks of both. */
function healthOf(catalog: Catalog, serviceName: string): Partial<CatalogRows> {
  const nodes: NodeRow[] = [];
  const services: ServiceRow[] = [];
  const checks: CheckRow[] = [];
  for (const name of catalog.nodesWithService(serviceName)) {
    nodes.push(catalog.node(name)!);
    const own = catalog.servicesOf(name).filter((service) => service.name === serviceName);
    services.push(...own);
    const ids = new Set(own.map((service) => service.id));
    checks.push(
      ...catalog.checksOf(name).filter((check) => check.serviceId === '' || ids.has(check.serviceId)),
    );
  }
  return { nodes, services, checks };
}

function shownNodes(catalog: Catalog): NodeRow[] {
  return catalog.nodes().filter((row) => isShown(catalog, row));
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

function flat<Row>(catalog: Catalog, rowsOf: (name: string) => readonly Row[]): Row[] {
  const rows: Row[] = [];
  for (const name of catalog.names()) for (const row of rowsOf(name)) rows.push(row);
  return rows;
}
