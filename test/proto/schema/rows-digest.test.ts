import { expect, test } from 'vitest';
import type { OwnCheck, OwnService } from '../../../proto/schema/catalog.ts';
import { hashRows } from '../../../proto/schema/rows-digest.ts';

const identity = {
  ...{ node: 'web-1', nodeId: 'id', address: '10.0.0.1', datacenter: 'dc1' },
  ...{ taggedAddresses: { lan: '10.0.0.1', wan: '192.0.2.1' }, meta: {} },
};
const shop: OwnService = {
  ...{ id: 'shop', name: 'shop', tags: ['a', 'b'], address: '', port: 80, meta: { x: '1', y: '2' } },
  ...{ taggedAddresses: {}, weights: { passing: 1, warning: 1 }, enableTagOverride: false, kind: '' },
};
const door: OwnCheck = {
  ...{ id: 'door', name: 'door', notes: '', status: 'passing', output: 'fine', serviceId: '', type: 'tcp' },
  definition: {},
};
const lamp = { ...door, id: 'lamp' };
const digest = hashRows(identity, [shop], [door, lamp]);

test('the digest ignores the order of rows and keys, and the output with its cause', () => {
  const { meta: _meta, ...rest } = shop;
  expect(hashRows(identity, [{ meta: { y: '2', x: '1' }, ...rest }], [lamp, door])).toBe(digest);
  expect(
    hashRows(
      identity,
      [shop],
      [{ ...door, output: 'other', resultCause: { kind: 'other' } } as OwnCheck, lamp],
    ),
  ).toBe(digest);
});

test.each([
  ['an address', { ...identity, address: '10.0.0.2' }, [shop], [door, lamp]],
  ['a status', identity, [shop], [{ ...door, status: 'critical' }, lamp]],
  ['the order of tags', identity, [{ ...shop, tags: ['b', 'a'] }], [door, lamp]],
  ['a missing row', identity, [shop], [door]],
  ['a missing service', identity, [], [door, lamp]],
] as const)('%s makes a difference', (_what, who, services, checks) => {
  expect(hashRows(who, services as readonly OwnService[], checks)).not.toBe(digest);
});
