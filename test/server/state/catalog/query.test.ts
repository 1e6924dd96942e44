import { expect, test } from 'vitest';
import type { CatalogQuery } from '../../../../proto/rpc/rpc.ts';
import { checkOf, FsmHarness, put, serviceOf, startMs, turned } from '../../fsm-harness.ts';

function ask(harness: FsmHarness, query: CatalogQuery) {
  const { rows, index } = harness.query(query);
  return {
    nodes: rows.nodes.map((row) => row.name),
    services: rows.services.map((row) => `${row.node}/${row.id}`),
    checks: rows.checks.map((row) => `${row.node}/${row.id}`),
    index,
  };
}

/** web-2 and web-1 run a shop each, web-1 also a blog. */
function twoHosts(): FsmHarness {
  const harness = new FsmHarness();
  for (const node of ['web-2', 'web-1']) {
    harness.alive(node);
    harness.journal(node, [
      { kind: 'service.put', revision: 1, observedAtWallMs: startMs, service: serviceOf('shop') },
      put(2, checkOf('shop-http', { serviceId: 'shop' })),
      put(3, checkOf('disk')),
    ]);
  }
  harness.journal('web-1', [
    { kind: 'service.put', revision: 4, observedAtWallMs: startMs, service: serviceOf('blog') },
    put(5, checkOf('blog-http', { serviceId: 'blog', status: 'critical' })),
  ]);
  return harness;
}

test('rows are sorted by node and id', () => {
  const harness = twoHosts();
  expect(ask(harness, { of: 'nodes' })).toMatchObject({
    nodes: ['web-1', 'web-2'],
    services: [],
    checks: [],
  });
  expect(ask(harness, { of: 'services' }).services).toEqual(['web-1/blog', 'web-1/shop', 'web-2/shop']);
  expect(ask(harness, { of: 'nodeChecks', node: 'web-1' }).checks).toEqual([
    'web-1/blog-http',
    'web-1/disk',
    'web-1/serfHealth',
    'web-1/shop-http',
  ]);
  expect(ask(harness, { of: 'checksInState', states: ['critical'] }).checks).toEqual(['web-1/blog-http']);
  expect(ask(harness, { of: 'checks' }).checks).toHaveLength(7);
  expect(ask(harness, { of: 'serviceChecks', name: 'shop' }).checks).toEqual([
    'web-1/shop-http',
    'web-2/shop-http',
  ]);
});

test('querying everything includes nodes that left', () => {
  const harness = twoHosts();
  harness.commit({ kind: 'node.left', node: 'web-2', life: 1, cause: 'leave' });
  const { nodes, services, checks } = ask(harness, { of: 'all' });
  expect([nodes, services]).toEqual([
    ['web-1', 'web-2'],
    ['web-1/blog', 'web-1/shop'],
  ]);
  expect(checks).toHaveLength(4);
  expect(ask(harness, { of: 'nodes' }).nodes).toEqual(['web-1']);
});

test('a service query returns its instances, their nodes and the checks of both', () => {
  expect(ask(twoHosts(), { of: 'service', name: 'shop' })).toMatchObject({
    nodes: ['web-1', 'web-2'],
    services: ['web-1/shop', 'web-2/shop'],
    checks: [
      'web-1/disk',
      'web-1/serfHealth',
      'web-1/shop-http',
      'web-2/disk',
      'web-2/serfHealth',
      'web-2/shop-http',
    ],
  });
});

test('names ignore case if no row has the exact name', () => {
  const story = twoHosts();
  expect(ask(story, { of: 'node', node: 'WEB-1' }).nodes).toEqual(['web-1']);
  expect(ask(story, { of: 'service', name: 'Shop' }).services).toEqual(['web-1/shop', 'web-2/shop']);
});

test('an address selects the nodes and services that have it', () => {
  const story = twoHosts();
  const service = serviceOf('cache', { address: '203.0.113.1' });
  story.journal('web-2', [{ kind: 'service.put', revision: 4, observedAtWallMs: startMs, service }]);
  expect(ask(story, { of: 'address', address: '10.0.0.1' }).nodes).toEqual(['web-1', 'web-2']);
  expect(ask(story, { of: 'address', address: '203.0.113.1' })).toMatchObject({
    nodes: [],
    services: ['web-2/cache'],
  });
});

test('a node is found by name or id; an unknown one is not', () => {
  const harness = twoHosts();
  expect(ask(harness, { of: 'node', node: 'id-web-1' })).toMatchObject({
    nodes: ['web-1'],
    services: ['web-1/blog', 'web-1/shop'],
  });
  expect(ask(harness, { of: 'node', node: 'nobody' })).toEqual({
    nodes: [],
    services: [],
    checks: [],
    index: 1,
  });
});

const queries = {
  nodes: { of: 'nodes' },
  'node web-1': { of: 'node', node: 'web-1' },
  'node by id': { of: 'node', node: 'id-web-1' },
  services: { of: 'services' },
  'instances of shop': { of: 'instances', name: 'shop' },
  'health of shop': { of: 'service', name: 'shop' },
  'health of an unknown service': { of: 'service', name: 'mail' },
  'checks of shop': { of: 'serviceChecks', name: 'shop' },
  'checks of web-1': { of: 'nodeChecks', node: 'web-1' },
  checks: { of: 'checks' },
  critical: { of: 'checksInState', states: ['critical'] },
} satisfies Record<string, CatalogQuery>;

/** The queries whose index has risen. None may fall. */
function risenBy(harness: FsmHarness, change: () => void): string[] {
  const before = Object.values(queries).map((query) => ask(harness, query).index);
  change();
  return Object.entries(queries).flatMap(([name, query], i) => {
    const { index } = ask(harness, query);
    expect([name, index]).toEqual([name, Math.max(index, before[i]!)]);
    return index > before[i]! ? [name] : [];
  });
}

test('a change raises the index of the queries that read it, and of no others', () => {
  const harness = twoHosts();
  const risen = (change: () => void) => risenBy(harness, change);
  expect(risen(() => harness.journal('web-2', [turned(4, 'shop-http', 'warning')]))).toEqual([
    'health of shop',
    'checks of shop',
    'checks',
  ]);
  expect(risen(() => harness.journal('web-2', [turned(5, 'disk', 'critical')]))).toEqual([
    'health of shop',
    'checks',
    'critical',
  ]);
  expect(risen(() => harness.journal('web-1', [turned(6, 'blog-http', 'passing')]))).toEqual([
    'checks of web-1',
    'checks',
    'critical',
  ]);
  expect(risen(() => harness.alive('db'))).toEqual(['nodes', 'checks']);
  expect(risen(() => harness.failed('web-2'))).toEqual([
    'nodes',
    'instances of shop',
    'health of shop',
    'checks',
    'critical',
  ]);
});

test('removing the rows of a query raises its index, also when it uses a node id', () => {
  const harness = twoHosts();
  const remove = (node: string, serviceId = '') =>
    harness.commit({ kind: 'catalog.deregister', node, serviceId, checkId: '' });
  expect(risenBy(harness, () => remove('web-1', 'shop'))).toEqual([
    'node web-1',
    'node by id',
    'services',
    'instances of shop',
    'health of shop',
    'checks of shop',
    'checks of web-1',
    'checks',
  ]);
  const risen = risenBy(harness, () => {
    harness.commit({ kind: 'node.left', node: 'web-1', life: 1, cause: 'leave' });
    harness.commit({ kind: 'node.reap', node: 'web-1', life: 1 });
  });
  expect(risen).toEqual(expect.arrayContaining(['nodes', 'node web-1', 'node by id', 'checks of web-1']));
  expect(risen).not.toContain('health of shop');
});

test('the index of an unknown service is 1 and rises when its last instance is removed', () => {
  const harness = twoHosts();
  const blog = () => ask(harness, { of: 'service', name: 'blog' });
  expect(ask(harness, { of: 'service', name: 'mail' }).index).toBe(1);
  const before = blog().index;
  harness.commit({ kind: 'catalog.deregister', node: 'web-1', serviceId: 'blog', checkId: '' });
  expect(blog()).toMatchObject({ services: [], nodes: [] });
  expect(blog().index).toBeGreaterThan(before);
});

test('writing equal rows and advancing a journal change no index', () => {
  const harness = twoHosts();
  const before = ask(harness, { of: 'nodes' }).index;
  harness.alive('web-1');
  harness.journal('web-1', [put(6, checkOf('blog-http', { serviceId: 'blog', status: 'critical' }))]);
  expect(ask(harness, { of: 'nodes' }).index).toBe(before);
});

test('a node that left without services and checks is not listed but keeps its journal revision', () => {
  const harness = twoHosts();
  const before = ask(harness, { of: 'node', node: 'web-2' }).index;
  harness.commit({ kind: 'node.left', node: 'web-2', life: 1, cause: 'leave' });
  expect(ask(harness, { of: 'nodes' }).nodes).toEqual(['web-1']);
  expect(ask(harness, { of: 'node', node: 'web-2' })).toMatchObject({ nodes: [], services: [] });
  expect(ask(harness, { of: 'node', node: 'web-2' }).index).toBeGreaterThan(before);
  expect(harness.fsm.state.catalog.node('web-2')?.revision).toBe(3);
});
