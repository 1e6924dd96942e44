import { deepStrictEqual as same } from 'node:assert';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Access, fullAccess } from '../../../../proto/acl/access.ts';
import { Authorizer } from '../../../../proto/acl/authorizer.ts';
import type { CatalogQuery, CatalogRows, CatalogSelection } from '../../../../proto/rpc/rpc.ts';
import { runAtOnce } from '../../../../proto/runtime/slices/scheduler.ts';
import { emptyState } from '../../../../server/state/fsm/state.ts';
import { catalogRead } from '../../../../server/state/reads/catalog.ts';
import { resultOf, selectedRows } from '../../../../server/state/reads/read.ts';
import {
  address,
  checksOfInstance,
  filterOn,
  Model,
  nodeName,
  type RandomFilter,
  rack,
  scan,
  serviceName,
  status,
  tag,
  write,
} from './scan-model.ts';

function denying(node: string, service: string): Access {
  const rules = [
    { resource: 'node', name: node, isPrefix: false, access: 'deny' },
    { resource: 'service', name: service, isPrefix: false, access: 'deny' },
  ] as const;
  return new Access(
    new Authorizer(
      rules.filter(({ name }) => name !== ''),
      'allow',
    ),
    'id',
    `${node} ${service}`,
  );
}

function beforeSelection({ catalog }: Model, query: CatalogQuery, access = fullAccess) {
  return resultOf(catalogRead, { ...emptyState('log'), catalog }, query, access);
}

function ask(model: Model, query: CatalogQuery, access = fullAccess, nowMs = () => 0): CatalogRows {
  return runAtOnce(selectedRows(catalogRead, query, beforeSelection(model, query, access).rows, { nowMs }));
}

/** Asks between the writes, so that outdated cached values are noticed. */
async function forAll<Question>(
  question: fc.Arbitrary<Question>,
  check: (model: Model, question: Question) => void,
): Promise<void> {
  const step = fc.tuple(fc.array(write, { maxLength: 4 }), question);
  const property = fc.property(fc.array(step, { maxLength: 80, size: 'max' }), (steps) => {
    const model = new Model();
    for (const [writes, asked] of steps) {
      for (const change of writes) model.apply(change);
      check(model, asked);
    }
  });
  await fc.assert(property, { numRuns: 25 });
}

const sometimes = <Value>(value: fc.Arbitrary<Value>) =>
  fc.oneof({ weight: 3, arbitrary: fc.constant(undefined) }, value);

function questionOn(selectors: Parameters<typeof filterOn>[0], hasPassing = false) {
  return fc.record({
    name: serviceName,
    states: fc.array(status, { maxLength: 3 }),
    deniedNode: fc.constantFrom('', 'hidden'),
    deniedService: fc.constantFrom('', '', 'secret'),
    filter: fc.option(filterOn(selectors)),
    params: fc.record({
      pending: fc.constantFrom('passing', 'warning', 'critical'),
      tags: sometimes(fc.array(tag, { maxLength: 2 })),
      nodeMeta: sometimes(rack.map((value) => [['rack', value] as const])),
      passing: sometimes(fc.constant(hasPassing)),
    }),
  });
}

interface Question {
  readonly deniedNode: string;
  readonly deniedService: string;
  readonly filter: RandomFilter | null;
  readonly params: CatalogSelection;
}

function prepare(model: Model, { deniedNode, deniedService, filter, params }: Question) {
  const isReadable = (node: string, service: string) =>
    node !== deniedNode && (service === '' || service !== deniedService);
  const readable = {
    nodes: model.nodes.filter(({ name }) => name !== deniedNode),
    services: model.services.filter(({ node, name }) => isReadable(node, name)),
    checks: model.checks.filter(({ node, serviceName }) => isReadable(node, serviceName)),
  };
  return {
    access: denying(deniedNode, deniedService),
    select: { ...params, filter: filter?.text },
    expected: scan(readable, params, filter),
  };
}

function spelling(names: string[], wanted: string): string | undefined {
  return names.includes(wanted)
    ? wanted
    : names.sort().find((name) => name.toUpperCase() === wanted.toUpperCase());
}

function shown({ checks }: Model, nodes: CatalogRows['nodes']) {
  return nodes.filter(({ name, state }) => state !== 'left' || checks.some(({ node }) => node === name));
}

function namesOf(services: CatalogRows['services']) {
  return [...new Set(services.map(({ name }) => name))].sort().map((name) => ({
    name,
    tags: [...new Set(services.flatMap((row) => (row.name === name ? row.tags : [])))],
  }));
}

test('selected nodes equal those of a scan', async () => {
  await forAll(questionOn({ node: 'Node', address: 'Address', rack: 'Meta.rack' }), (model, question) => {
    const { access, select, expected } = prepare(model, question);
    same(ask(model, { of: 'nodes', select }, access).nodes, shown(model, expected.nodes));
  });
});

test('selected checks equal those of a scan, and the selection does not change whether rows count as hidden', async () => {
  await forAll(
    questionOn({ node: 'Node', service: 'ServiceName', tag: 'ServiceTags', status: 'Status' }),
    (model, question) => {
      const { access, select, expected } = prepare(model, question);
      const { name, states } = question;
      const found = (query: CatalogQuery) => ask(model, query, access).checks;
      same(found({ of: 'checks', select }), expected.checks);
      same(
        found({ of: 'checksInState', states, select }),
        expected.checks.filter((row) => states.some((it) => it === row.status)),
      );
      same(
        found({ of: 'serviceChecks', name, select }),
        expected.checks.filter((row) => row.serviceName === name),
      );
      same(
        found({ of: 'nodeChecks', node: 'c', select }),
        expected.checks.filter((row) => row.node === 'c'),
      );
      for (const query of [{ of: 'checks' }, { of: 'serviceChecks', name }] as const) {
        same(
          beforeSelection(model, { ...query, select }, access).isFiltered,
          beforeSelection(model, query, access).isFiltered,
        );
      }
    },
  );
});

test('selected instances and service names equal those of a scan', async () => {
  const selectors = {
    node: 'Node',
    address: 'Address',
    rack: 'NodeMeta.rack',
    service: 'ServiceName',
    serviceAddress: 'ServiceAddress',
    serviceRack: 'ServiceMeta.rack',
    tag: 'ServiceTags',
  };
  await forAll(questionOn(selectors), (model, question) => {
    const { access, select, expected } = prepare(model, question);
    same(ask(model, { of: 'services', select }, access).services, expected.services);
    same(
      ask(model, { of: 'instances', name: 'db', select }, access).services,
      expected.services.filter(({ name }) => name === 'db'),
    );
    same(ask(model, { of: 'serviceNames', select }, access).serviceNames, namesOf(expected.services));
    same(
      ask(model, { of: 'serviceNames' }, access).serviceNames,
      namesOf(model.services.filter(({ name }) => name !== question.deniedService)),
    );
  });
});

test('the selected health of a service has the instances of a scan, with their nodes and checks only', async () => {
  const selectors = {
    node: 'Node.Node',
    address: 'Node.Address',
    rack: 'Node.Meta.rack',
    serviceAddress: 'Service.Address',
    serviceRack: 'Service.Meta.rack',
    tag: 'Service.Tags',
    status: 'Checks.Status',
  };
  await forAll(questionOn(selectors, true), (model, question) => {
    const { access, select, expected } = prepare(model, question);
    const wanted = spelling(
      model.services.map(({ name }) => name),
      question.name,
    );
    const services = expected.services.filter(({ name }) => name === wanted);
    const checks = services.flatMap((row) => checksOfInstance(model, row));
    same(ask(model, { of: 'service', name: question.name, select }, access), {
      nodes: model.nodes.filter(({ name }) => services.some(({ node }) => node === name)),
      services,
      checks: model.checks.filter((row) => checks.includes(row)),
    });
  });
});

test('addresses, node names in any case and counters agree with a scan', async () => {
  await forAll(fc.record({ node: nodeName, address }), (model, { node, address }) => {
    const nodes = shown(model, model.nodes);
    const wanted = spelling(
      model.nodes.map(({ name }) => name),
      node,
    );
    same(
      ask(model, { of: 'node', node }).nodes,
      nodes.filter(({ name }) => name === wanted),
    );
    same(ask(model, { of: 'address', address }), {
      nodes: nodes.filter((row) => row.address === address),
      services: model.services.filter((row) => row.address === address),
      checks: [],
    });
    const { lookups } = model.catalog;
    const counts = new Map<string, number>();
    for (const { status } of model.checks) counts.set(status, (counts.get(status) ?? 0) + 1);
    same(new Map(lookups.checkStatus.counts()), counts);
    for (const [state, names] of Object.entries(lookups.namesByState())) {
      same(
        names.toSorted(),
        model.nodes.filter((row) => row.state === state).map(({ name }) => name),
      );
    }
  });
});

/** Four nodes run `web`. Node `c` is in another rack, and may also run `secret`, which is critical. */
function fourNodes(hasSecret: boolean): Model {
  const model = new Model();
  for (const node of ['a', 'ab', 'c', 'd'] as const) {
    for (const kind of ['service', 'check'] as const) {
      const base = { kind, node, state: 'alive', rack: node === 'c' ? 'r2' : 'r1' } as const;
      model.apply({
        ...base,
        address: '',
        serviceId: 's1',
        serviceName: 'web',
        tags: [],
        checkId: 'c1',
        status: 'passing',
      });
      if (node !== 'c' || !hasSecret) continue;
      model.apply({
        ...base,
        address: '10.0.0.2',
        serviceId: 's2',
        serviceName: 'secret',
        tags: ['v2'],
        checkId: 'c2',
        status: 'critical',
      });
    }
  }
  return model;
}

const narrow = [
  ['checks', { filter: 'ServiceName == secret' }],
  ['checks', { filter: 'Status == critical and Name != x' }],
  ['checks', { filter: 'Node == c or Node == unknown' }],
  ['checks', { nodeMeta: [['rack', 'r2']] }],
  ['services', { filter: 'NodeMeta.rack == r2' }],
  ['services', { filter: 'ServiceAddress == "10.0.0.2"' }],
  ['services', { filter: 'v2 in ServiceTags' }],
  ['services', { filter: 'ServiceMeta.rack == r2' }],
  ['services', { tags: ['V2'] }],
] as const;

test.each(narrow)('%s with %j: only the rows of the matching node are tested', (of, params) => {
  const { rows } = beforeSelection(fourNodes(true), { of, select: { ...params, pending: 'critical' } });
  expect(rows[of].map(({ node }) => node)).toEqual(['c', 'c']);
});

test.each(narrow)('%s with %j: the tested rows do not depend on a hidden service', (of, params) => {
  const query = { of, select: { ...params, pending: 'critical' } } as const;
  const tested = (hasSecret: boolean) =>
    beforeSelection(fourNodes(hasSecret), query, denying('', 'secret')).rows;
  expect(tested(true)).toEqual(tested(false));
});

test('a filter with more conditions than use an index still finds all rows', () => {
  const filter = `${'Node == x or '.repeat(40)}Node == d`;
  expect(ask(fourNodes(false), { of: 'nodes', select: { filter, pending: 'critical' } }).nodes).toMatchObject(
    [{ name: 'd' }],
  );
});

test('a selection pauses between slow rows, and ends when it has used too much CPU time', () => {
  const query = { of: 'checks', select: { filter: 'Name != x', pending: 'critical' } } as const;
  const model = fourNodes(false);
  let wallMs = 0;
  expect(
    [...selectedRows(catalogRead, query, beforeSelection(model, query).rows, { nowMs: () => ++wallMs })]
      .length,
  ).toBeGreaterThanOrEqual(4);
  expect(() => ask(model, query, fullAccess, () => 2_000 * ++wallMs)).toThrow('more than 10 s of CPU time');
});
