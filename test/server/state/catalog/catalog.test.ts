import { expect, test, vi } from 'vitest';
import type { CheckRow } from '../../../../proto/schema/catalog.ts';
import { Catalog } from '../../../../server/state/catalog/catalog.ts';
import { dataSize } from '../../../../server/state/catalog/data-size.ts';
import { healthOfParts } from '../../../../server/state/fsm/availability/health.ts';
import { emptyState } from '../../../../server/state/fsm/state.ts';
import { serviceOf } from '../../fsm-harness.ts';

function nodeOf(name: string, id: string, index: number) {
  return {
    name,
    id,
    address: '10.0.0.1',
    datacenter: 'dc1',
    taggedAddresses: null,
    meta: null,
    state: 'alive' as const,
    external: false,
    life: 1,
    incarnation: 0,
    journalId: '',
    revision: 0,
    createIndex: index,
    modifyIndex: index,
  };
}

function instance(node: string, id: string, name: string, index: number) {
  return { ...serviceOf(id, { name }), node, createIndex: index, modifyIndex: index };
}

function checkOf(id: string, fields: Partial<CheckRow> = {}): CheckRow {
  const texts = { name: id, notes: '', output: '', lastChange: '', type: '' };
  const service = { serviceId: 'a', serviceName: 'shop', serviceTags: [] };
  const indexes = { createIndex: 3, modifyIndex: 3 };
  return {
    node: 'web-1',
    id,
    status: 'passing',
    definition: {},
    ...texts,
    ...service,
    ...indexes,
    ...fields,
  };
}

/** A catalog in which `web-1` runs the instance `a` of the service `shop`. */
function shopCatalog(): Catalog {
  const catalog = new Catalog();
  catalog.putNode(nodeOf('web-1', 'id-1', 1));
  catalog.putService(instance('web-1', 'a', 'shop', 2));
  return catalog;
}

function healthOfShop(catalog: Catalog) {
  return healthOfParts({ ...emptyState('log'), catalog }, catalog.node('web-1')!)[1]!.health;
}

test('a node is found by its current node id', () => {
  const catalog = new Catalog();
  catalog.putNode(nodeOf('web-1', 'first', 1));
  catalog.putNode(nodeOf('web-1', 'second', 2));
  expect(catalog.nodeById('first')).toBeUndefined();
  expect(catalog.nodeById('second')?.name).toBe('web-1');
  catalog.removeNode('web-1', 3);
  expect(catalog.nodeById('second')).toBeUndefined();
});

test('nodes are listed for a service while they run an instance, also after a rename', () => {
  const catalog = new Catalog();
  catalog.putNode(nodeOf('web-1', 'id-1', 1));
  catalog.putService(instance('web-1', 'a', 'shop', 2));
  catalog.putService(instance('web-1', 'b', 'shop', 3));
  catalog.removeService('web-1', 'a', 4);
  expect(catalog.nodesWithService('shop')).toEqual(['web-1']);
  catalog.putService(instance('web-1', 'b', 'store', 5));
  expect(catalog.nodesWithService('shop')).toEqual([]);
  expect(catalog.nodesWithService('store')).toEqual(['web-1']);
  expect(catalog.indexes.of('health shop')).toBe(5);
});

test('a returned list does not change with the catalog', () => {
  const catalog = new Catalog();
  catalog.putNode(nodeOf('web-1', 'id-1', 1));
  catalog.putService(instance('web-1', 'a', 'shop', 2));
  const picture = catalog.servicesOf('web-1');
  catalog.putService(instance('web-1', 'b', 'shop', 3));
  expect(picture.map((row) => row.id)).toEqual(['a']);
  expect(catalog.servicesOf('web-1').map((row) => row.id)).toEqual(['a', 'b']);
});

test('the failure of one check does not read the passing checks of its node', () => {
  const catalog = shopCatalog();
  let reads = 0;
  const counter: ProxyHandler<CheckRow> = {
    get(row, key) {
      reads += 1;
      return Reflect.get(row, key);
    },
  };
  for (let at = 0; at < 100; at++) catalog.putCheck(new Proxy(checkOf(`other-${at}`), counter));
  catalog.putCheck(checkOf('http'));
  catalog.takeChanges();
  catalog.checksOf('web-1');
  reads = 0;
  catalog.putCheck(checkOf('http', { status: 'critical' }));
  expect(catalog.takeChanges().services).toEqual(['shop']);
  expect(healthOfShop(catalog)).toBe('down');
  expect(catalog.checksOf('web-1')[0]!.status).toBe('critical');
  // The binary search in the sorted list reads the ids of 7 of the 100 checks.
  expect(reads).toBeLessThanOrEqual(7);
});

test('replacing all checks of a node copies their sorted list once, and leaves a returned list as it was', () => {
  const catalog = shopCatalog();
  const ids = Array.from({ length: 100 }, (_, at) => `check-${at}`);
  for (const id of ids) catalog.putCheck(checkOf(id));
  const returned = catalog.checksOf('web-1');
  const copy = vi.spyOn(Array.prototype, 'with');
  for (const id of ids) catalog.putCheck(checkOf(id, { status: 'critical' }));
  const copies = copy.mock.calls.length;
  copy.mockRestore();
  expect(copies).toBe(1);
  const sorted = ids.toSorted();
  expect(returned).toEqual(sorted.map((id) => checkOf(id)));
  expect(catalog.checksOf('web-1')).toEqual(sorted.map((id) => checkOf(id, { status: 'critical' })));
});

test('a passing check changes its node for the tables only if it counts for another instance', () => {
  const catalog = shopCatalog();
  catalog.putCheck(checkOf('slow', { status: 'pending' }));
  const put = (fields: Partial<CheckRow>) => {
    catalog.putCheck(checkOf('http', fields));
    return [catalog.takeChanges().nodes, healthOfShop(catalog)];
  };
  expect(put({})).toEqual([['web-1'], 'unknown']);
  catalog.putNode({ ...nodeOf('web-1', 'id-1', 4), settings: { pendingStatus: 'passing' } });
  expect(put({})).toEqual([['web-1'], 'up']);
  expect(put({ output: 'new', modifyIndex: 5 })).toEqual([[], 'up']);
  expect(catalog.indexes.of('health shop')).toBe(5);
  expect(put({ definition: { AffectsDiscovery: false } })).toEqual([['web-1'], 'unknown']);
  expect(put({})).toEqual([['web-1'], 'up']);
  expect(put({ serviceId: '', serviceName: '' })).toEqual([['web-1'], 'unknown']);
});

// Servers would otherwise disagree about the size limit, because a server that loads a snapshot measures all
// rows anew.
test('the size of a node is that of its rows, also after a replaced row has lost a key', () => {
  const catalog = shopCatalog();
  catalog.putService({ ...instance('web-1', 'a', 'shop', 3), minPassing: 2 });
  catalog.putService({ ...instance('web-1', 'a', 'shop', 4), tags: ['blue'] });
  catalog.putCheck(checkOf('http', { output: 'größer' }));
  catalog.putCheck(checkOf('http', { status: 'critical', definition: { HTTP: 'http://shop' } }));
  const rows = [...catalog.servicesOf('web-1'), ...catalog.checksOf('web-1')];
  expect(catalog.sizeOf('web-1').bytes).toBe(rows.reduce((sum, row) => sum + dataSize(row), 0));
});
