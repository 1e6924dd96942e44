import { expect, test } from 'vitest';
import { bodyAtLevel, paramsForAnyServer, todaysBody } from '../../../../server/state/upgrade/commands.ts';

test.each([
  ['kv.write', { kind: 'kv.write', operations: [] }],
  ['fleet.put', { kind: 'definitions.store', remove: [] }],
  ['fleet.receivers', { kind: 'definitions.store', author: {}, toPage: [], fromPage: [] }],
  ['fleet.publish', { kind: 'definitions.store', author: {}, toPage: [], fromPage: [], statusKeys: [] }],
  ['customerNotice.edit', { kind: 'customerNotice.put', content: null }],
  ['customerNotice.put', { kind: 'customerNotice.put', content: { kind: 'information' } }],
  ['enrollment.enroll', { kind: 'enrollment.enroll', host: { role: 'client' } }],
  ['enrollment.enrollRemote', { kind: 'enrollment.enroll', host: { role: 'remote' } }],
  ['joinToken.createLimited', { kind: 'joinToken.create', token: {} }],
])('level 7 has %s for %j', (kind, body) => {
  const stored = bodyAtLevel(7, body);
  expect(stored).toEqual({ ...body, kind, v: 1 });
  // The compact form of an entry depends on the order of the keys.
  expect(Object.keys(stored).slice(0, 2)).toEqual(['kind', 'v']);
  expect(todaysBody(stored)).toEqual(body);
  expect(todaysBody(bodyAtLevel(8, body))).toBe(body);
});

test('a registration begins with its version only at level 7', () => {
  const packed = [['node'], null];
  expect([7, 8].map((level) => bodyAtLevel(level, packed))).toEqual([[1, ...packed], packed]);
  expect([[1, ...packed], packed].map(todaysBody)).toEqual([packed, packed]);
});

test('a command in an RPC call has the version that servers of 1.6 demand', () => {
  expect(paramsForAnyServer('acl.write', { command: { kind: 'a' } })).toEqual({
    command: { kind: 'a', v: 1 },
  });
  expect(paramsForAnyServer('catalog.write', { body: {}, key: 2 })).toEqual({ body: { v: 1 }, key: 2 });
  expect(paramsForAnyServer('kv.write', { body: {} })).toEqual({ body: {} });
});
