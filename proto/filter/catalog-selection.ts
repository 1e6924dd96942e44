/**
 * Applies the `select` part of a catalog query: Consul's `filter`, `tag`, `node-meta` and `passing`
 * parameters. The functions keep no catalog state, but their input must contain all of the query's rows for
 * each node.
 */
import type { CatalogQuery, CatalogRows, CatalogSelection, ServiceName } from '../rpc/rpc.ts';
import type { Work } from '../runtime/slices/scheduler.ts';
import type { CheckRow, NodeRow, ServiceRow } from '../schema/catalog.ts';
import {
  type InstanceRows,
  joinInstances,
  shapeCatalogService,
  shapeCheck,
  shapeInstance,
  shapeNode,
  shapeServiceHealth,
} from '../schema/consul-shapes.ts';
import { discoveryStatus, isForCommand } from '../schema/consul-status.ts';
import {
  catalogServiceFields,
  checkFields,
  healthServiceFields,
  nodeFields,
  serviceFields,
} from './catalog-fields.ts';
import { type Expression, type Fields, parseFilter } from './filter.ts';

/**
 * The fields that a filter may use for each kind of query. They are the fields of the query's HTTP response.
 */
const fieldsOf: Readonly<Record<CatalogQuery['of'], Fields>> = {
  all: {},
  address: {},
  nodes: nodeFields,
  node: serviceFields,
  services: catalogServiceFields,
  serviceNames: catalogServiceFields,
  instances: catalogServiceFields,
  service: healthServiceFields,
  checks: checkFields,
  checksInState: checkFields,
  nodeChecks: checkFields,
  serviceChecks: checkFields,
};

/** Caches the parsed filter of each query, because a watched query is evaluated again after every change. */
const parsed = new WeakMap<CatalogQuery, Expression>();

/**
 * Returns the parsed filter of the query, or null if the query has none. Throws BAD_REQUEST if the filter is
 * invalid.
 */
export function filterOf(query: CatalogQuery): Expression | null {
  if (query.select?.filter === undefined) return null;
  if (!parsed.has(query)) parsed.set(query, parseFilter(query.select.filter, fieldsOf[query.of]));
  return parsed.get(query)!;
}

/** Whether applying `select` requires node rows that the query would not otherwise return. */
export function needsNodes({ of, select }: CatalogQuery): boolean {
  if (select === undefined) return false;
  return (
    of === 'services' ||
    of === 'serviceNames' ||
    (fieldsOf[of] === checkFields && select.nodeMeta !== undefined)
  );
}

/**
 * Returns the rows that match `query.select`. Yields after each row, so that the work can run in time slices.
 * Throws BAD_REQUEST if the filter is invalid, or if a text is too long for its regular expressions.
 */
export function* applySelection(query: CatalogQuery, rows: CatalogRows): Work<CatalogRows> {
  const { select } = query;
  if (select === undefined) return rows;
  const filter = filterOf(query);
  switch (query.of) {
    case 'nodes': {
      const matches = (row: NodeRow) => hasMeta(row, select) && (filter?.matches(shapeNode(row)) ?? true);
      return { ...rows, nodes: yield* matching(rows.nodes, matches) };
    }
    case 'node': {
      const matches = (row: ServiceRow) => filter?.matches(shapeInstance(row)) ?? true;
      return { ...rows, services: yield* matching(rows.services, matches) };
    }
    case 'services':
    case 'instances':
    case 'service':
      return yield* selectInstances(query, select, rows);
    case 'serviceNames': {
      const { services } = yield* selectInstances(query, select, rows);
      return { nodes: [], services: [], checks: [], serviceNames: yield* namesOf(services) };
    }
    default:
      return yield* selectChecks(filter, select, rows);
  }
}

function* selectChecks(
  filter: Expression | null,
  select: CatalogSelection,
  rows: CatalogRows,
): Work<CatalogRows> {
  const nodes = yield* matching(rows.nodes, (row) => hasMeta(row, select));
  const names = new Set(nodes.map(({ name }) => name));
  const checks = yield* matching(
    rows.checks,
    (row) =>
      (select.nodeMeta === undefined || names.has(row.node)) &&
      (filter?.matches(shapeCheck(row, select.pending)) ?? true),
  );
  const used = new Set(nodes.length === 0 ? [] : checks.map(({ node }) => node));
  return { nodes: nodes.filter(({ name }) => used.has(name)), services: [], checks };
}

function* selectInstances(
  query: CatalogQuery,
  select: CatalogSelection,
  rows: CatalogRows,
): Work<CatalogRows> {
  const matches = instanceTest(query, select);
  const nodes = new Set<NodeRow>();
  const services: ServiceRow[] = [];
  const checks = new Set<CheckRow>();
  for (const instance of joinInstances(rows)) {
    if (matches(instance)) {
      nodes.add(instance.node);
      services.push(instance.service);
      for (const check of instance.checks) checks.add(check);
    }
    yield;
  }
  return { nodes: [...nodes], services, checks: rows.checks.filter((row) => checks.has(row)) };
}

function instanceTest(query: CatalogQuery, select: CatalogSelection): (instance: InstanceRows) => boolean {
  const filter = filterOf(query);
  const tags = select.tags?.map((tag) => tag.toLowerCase()) ?? [];
  const serialize = (row: CheckRow) => shapeCheck(row, select.pending);
  return (instance) => {
    const { node, service } = instance;
    const checks = select.ignoresCommands
      ? instance.checks.filter((row) => !isForCommand(row))
      : instance.checks;
    if (!hasMeta(node, select)) return false;
    if (!tags.every((wanted) => service.tags.some((tag) => tag.toLowerCase() === wanted))) return false;
    if (select.passing && checks.some((row) => discoveryStatus(row, select.pending) !== 'passing'))
      return false;
    if (filter === null) return true;
    return filter.matches(
      query.of === 'service'
        ? shapeServiceHealth({ ...instance, checks }, serialize)
        : shapeCatalogService(service, node),
    );
  };
}

function hasMeta({ meta }: NodeRow, { nodeMeta = [] }: CatalogSelection): boolean {
  return nodeMeta.every(([key, value]) => meta !== null && Object.hasOwn(meta, key) && meta[key] === value);
}

function* namesOf(services: readonly ServiceRow[]): Work<ServiceName[]> {
  const tagsByName = new Map<string, Set<string>>();
  for (const { name, tags } of services) {
    const known = tagsByName.getOrInsertComputed(name, () => new Set());
    for (const tag of tags) known.add(tag);
    yield;
  }
  return [...tagsByName.keys()].sort().map((name) => ({ name, tags: [...tagsByName.get(name)!] }));
}

function* matching<Row>(rows: readonly Row[], matches: (row: Row) => boolean): Work<Row[]> {
  const selected: Row[] = [];
  for (const row of rows) {
    if (matches(row)) selected.push(row);
    yield;
  }
  return selected;
}
