import { expect, test } from 'vitest';
import { shapeLocalService, shapeMember } from '../../../../../agent/api/http/consul/json-shapes.ts';
import type { NodeRow, ServiceRow } from '../../../../../proto/schema/catalog.ts';
import { shapeCatalogService, shapeInstance } from '../../../../../proto/schema/consul-shapes.ts';
import { consulStatus } from '../../../../../proto/schema/consul-status.ts';
import { member } from '../harness.ts';

const service: ServiceRow = {
  node: 'web-1',
  id: 'web',
  name: 'web',
  tags: [],
  address: '',
  port: 80,
  meta: {},
  taggedAddresses: {},
  weights: { passing: 1, warning: 1 },
  enableTagOverride: false,
  kind: '',
  createIndex: 3,
  modifyIndex: 4,
};
const node = {
  name: 'web-1',
  id: 'id',
  address: '10.0.0.1',
  datacenter: 'dc1',
  taggedAddresses: null,
  meta: null,
};

test("Consul's clients see stale checks as critical and pending ones as configured", () => {
  const words = ['passing', 'warning', 'critical', 'pending', 'stale', 'fine'];
  expect(words.map((word) => consulStatus({ status: word }, 'critical'))).toEqual([
    'passing',
    'warning',
    'critical',
    'critical',
    'critical',
    'fine',
  ]);
  expect(consulStatus({ status: 'pending' }, 'warning')).toBe('warning');
  expect(consulStatus({ status: 'stale' }, 'warning')).toBe('critical');
});

test('an empty Meta is {} or null as in Consul', () => {
  expect(shapeLocalService(service, 'dc1').Meta).toEqual({});
  expect(shapeCatalogService(service, node as NodeRow).ServiceMeta).toEqual({});
  expect(shapeInstance(service).Meta).toBeNull();
});

test('empty TaggedAddresses and Kind are omitted, Tags are not', () => {
  for (const shaped of [shapeLocalService(service, 'dc1'), shapeInstance(service)]) {
    expect(shaped).not.toHaveProperty('TaggedAddresses');
    expect(shaped).not.toHaveProperty('Kind');
    expect(shaped.Tags).toEqual([]);
  }
  const tagged = { ...service, kind: 'gateway', taggedAddresses: { lan: { address: '10.0.0.1', port: 80 } } };
  expect(shapeInstance(tagged)).toMatchObject({
    Kind: 'gateway',
    TaggedAddresses: { lan: { Address: '10.0.0.1', Port: 80 } },
  });
});

test("a member without protocol versions gets Serf's", () => {
  expect(shapeMember(member('a', { vsn: [] }))).toMatchObject({
    ProtocolMin: 1,
    ProtocolMax: 5,
    DelegateCur: 4,
  });
});
