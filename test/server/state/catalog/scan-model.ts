/**
 * Random catalogs and queries, and their results from a plain scan of lists. It shares no code with the
 * catalog or the filters.
 */
import * as fc from 'fast-check';
import type { CatalogRows, CatalogSelection } from '../../../../proto/rpc/rpc.ts';
import type { CheckRow, NodeRow, ServiceRow } from '../../../../proto/schema/catalog.ts';
import { Catalog } from '../../../../server/state/catalog/catalog.ts';
import { checkOf, serviceOf } from '../../fsm-harness.ts';

const one = fc.constantFrom;
export const nodeName = one('a', 'ab', 'Ab', 'AB', 'c', 'd', 'hidden');
export const serviceName = one('web', 'WEB', 'db', 'secret');
export const address = one('', '10.0.0.1', '10.0.0.2');
export const status = one('passing', 'warning', 'critical', 'pending', 'stale', 'odd');
export const tag = one('v1', 'V1', 'v2');
export const rack = one('r1', 'r2', '');
const serviceId = one('s1', 's2');

export const write = fc.record({
  kind: one(
    'node',
    'node',
    'service',
    'service',
    'service',
    'check',
    'check',
    'check',
    'check',
    '-node',
    '-service',
    '-check',
  ),
  node: nodeName,
  state: one('alive', 'alive', 'failed', 'left'),
  rack: fc.option(rack),
  address,
  serviceId,
  serviceName,
  tags: fc.array(tag, { maxLength: 3 }),
  checkId: one('c1', 'c2', 'c3'),
  status,
});
type Write = typeof write extends fc.Arbitrary<infer Value> ? Value : never;

const marks = { createIndex: 1, modifyIndex: 1 };

export function nodeOf(name: string, fields: Partial<NodeRow> = {}): NodeRow {
  return {
    name,
    id: '',
    address: '',
    datacenter: 'dc1',
    taggedAddresses: null,
    meta: null,
    state: 'alive',
    external: true,
    life: 1,
    incarnation: 0,
    journalId: '',
    revision: 0,
    ...marks,
    ...fields,
  };
}

/** Makes each write in a catalog and in lists. */
export class Model {
  readonly catalog = new Catalog();
  nodes: NodeRow[] = [];
  services: ServiceRow[] = [];
  checks: CheckRow[] = [];

  apply(change: Write): void {
    const { kind, node, state, rack, address } = change;
    if (kind === 'node' || !this.nodes.some(({ name }) => name === node)) {
      const row = nodeOf(node, { state, address, meta: rack === null ? null : { rack } });
      this.nodes = [...this.nodes.filter(({ name }) => name !== node), row].sort((a, b) =>
        a.name < b.name ? -1 : 1,
      );
      this.catalog.putNode(row);
    }
    if (kind.endsWith('service')) this.#writeService(change);
    if (kind.endsWith('check')) this.#writeCheck(change);
    if (kind !== '-node') return;
    this.nodes = this.nodes.filter(({ name }) => name !== node);
    this.services = this.services.filter((row) => row.node !== node);
    this.checks = this.checks.filter((row) => row.node !== node);
    this.catalog.removeNode(node, 1);
  }

  #writeService(change: Write): void {
    const { kind, node, serviceId: id, serviceName: name, tags, address } = change;
    const row = {
      ...serviceOf(id, { name, tags, address, meta: change.rack === null ? {} : { rack: change.rack } }),
      node,
      ...marks,
    };
    this.services = replaced(this.services, row, kind === 'service');
    if (kind === 'service') this.catalog.putService(row);
    else this.catalog.removeService(node, id, 1);
    // As the state machine does.
    for (const check of this.checks.filter((it) => it.node === node && it.serviceId === id)) {
      this.#writeCheck({ ...change, kind: kind === 'service' ? 'check' : '-check' }, check.id);
    }
  }

  #writeCheck({ kind, node, serviceId, checkId, status }: Write, id: string = checkId): void {
    const service = this.services.find((row) => row.node === node && row.id === serviceId);
    const row = {
      ...checkOf(id, { status, serviceId: service?.id ?? '' }),
      node,
      serviceName: service?.name ?? '',
      serviceTags: service?.tags ?? [],
      lastChange: '',
      ...marks,
    };
    this.checks = replaced(this.checks, row, kind === 'check');
    if (kind === 'check') this.catalog.putCheck(row);
    else this.catalog.removeCheck(node, id, 1);
  }
}

function replaced<Row extends ServiceRow | CheckRow>(rows: Row[], row: Row, exists: boolean): Row[] {
  const key = ({ node, id }: Row) => `${node} ${id}`;
  const others = rows.filter((other) => key(other) !== key(row));
  return (exists ? [...others, row] : others).sort((a, b) => (key(a) < key(b) ? -1 : 1));
}

/** The values of a node, check or instance that a filter can ask for. */
export type Facts = Record<keyof typeof values, ReadonlyArray<string | undefined>>;
const values = {
  node: nodeName,
  address,
  rack,
  service: fc.oneof(serviceName, one('')),
  serviceAddress: address,
  serviceRack: rack,
  tag,
  status,
};

export interface RandomFilter {
  readonly text: string;
  matches(facts: Facts): boolean;
}

export function filterOn(selectors: Partial<Record<keyof Facts, string>>): fc.Arbitrary<RandomFilter> {
  const conditions = (Object.keys(selectors) as Array<keyof Facts>).map((key) =>
    fc.tuple(values[key] as fc.Arbitrary<string>, one(true, true, true, false)).map(
      ([value, is]): RandomFilter =>
        key === 'tag'
          ? {
              text: `"${value}" ${is ? 'in' : 'not in'} ${selectors.tag}`,
              matches: (facts) => facts.tag.includes(value) === is,
            }
          : {
              text: `${selectors[key]} ${is ? '==' : '!='} "${value}"`,
              matches: (facts) => facts[key].some((it) => (it === value) === is),
            },
    ),
  );
  const nested = (part: fc.Arbitrary<RandomFilter>) =>
    fc.oneof(
      part,
      fc.tuple(part, one('and', 'or', 'and not', 'or not'), part).map(
        ([a, word, b]): RandomFilter => ({
          text: `(${a.text} ${word} ${b.text})`,
          matches: (facts) => {
            const second = b.matches(facts) !== word.endsWith('not');
            return word.startsWith('and') ? a.matches(facts) && second : a.matches(facts) || second;
          },
        }),
      ),
    );
  return nested(nested(fc.oneof(...conditions)));
}

export function checksOfInstance({ checks }: CatalogRows, { node, id }: ServiceRow): CheckRow[] {
  return checks.filter((row) => row.node === node && ['', id].includes(row.serviceId));
}

/** The nodes, instances and checks that each match by themselves. */
export function scan(rows: CatalogRows, select: CatalogSelection, filter: RandomFilter | null): CatalogRows {
  const seen = ({ status }: CheckRow) => ({ pending: select.pending, stale: 'critical' })[status] ?? status;
  const matches = (name: string, own: Partial<Facts>) => {
    const { address, meta } = rows.nodes.find((row) => row.name === name)!;
    const facts = {
      node: [name],
      address: [address],
      rack: [meta?.rack],
      service: [],
      serviceAddress: [],
      serviceRack: [],
      tag: [],
      status: [],
      ...own,
    };
    return (
      (select.nodeMeta ?? []).every(([key, value]) => meta?.[key] === value) &&
      (filter?.matches(facts) ?? true)
    );
  };
  return {
    nodes: rows.nodes.filter(({ name }) => matches(name, {})),
    services: rows.services.filter((row) => {
      const status = checksOfInstance(rows, row).map(seen);
      if (select.passing && status.some((it) => it !== 'passing')) return false;
      if (select.tags?.some((it) => !String(row.tags).toUpperCase().includes(it.toUpperCase()))) return false;
      return matches(row.node, {
        service: [row.name],
        serviceAddress: [row.address],
        serviceRack: [row.meta.rack],
        tag: row.tags,
        status,
      });
    }),
    checks: rows.checks.filter((row) =>
      matches(row.node, { service: [row.serviceName], tag: row.serviceTags, status: [seen(row)] }),
    ),
  };
}
