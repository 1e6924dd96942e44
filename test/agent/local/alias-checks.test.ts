import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { aliasChecksFromCatalog, LocalAliases } from '../../../agent/local/alias-checks.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { OwnCheck } from '../../../proto/schema/catalog.ts';

function check(id: string, status: string, serviceId = ''): OwnCheck {
  return {
    id,
    name: id,
    notes: '',
    status,
    output: `output of ${id}`,
    serviceId,
    type: 'ttl',
    definition: {},
  };
}

/** The result of `alias`. `alias` and `mirror` are aliases for `service`. */
function resultOf(service: string, checks: readonly OwnCheck[]) {
  const aliases = new LocalAliases(() => {});
  for (const id of ['alias', 'mirror']) aliases.define(id, { service });
  for (const row of [check('alias', 'critical'), ...checks]) aliases.receive(row.id, row);
  return aliases.result('alias');
}

test('the result is the worst status of the service and its node', () => {
  const checks = [
    check('disk', 'passing'),
    check('door', 'warning', 'shop'),
    check('other', 'critical', 'till'),
  ];
  expect(resultOf('shop', checks)?.status).toBe('warning');
  expect(resultOf('till', checks)?.status).toBe('critical');
  expect(resultOf('', checks)?.status).toBe('passing');
});

test('aliases that are checks of the node do not count, aliases of the service do', () => {
  const node = [check('disk', 'passing'), check('mirror', 'critical')];
  expect(resultOf('shop', node)?.status).toBe('passing');
  expect(resultOf('shop', [check('disk', 'passing'), check('mirror', 'pending')])?.status).toBe('passing');
  expect(resultOf('shop', [check('mirror', 'critical', 'shop')])?.status).toBe('critical');
});

test('there is no result while a check is pending, unless another one is critical', () => {
  const young = check('young', 'pending');
  expect(resultOf('', [young, check('disk', 'passing')])).toBeNull();
  expect(resultOf('', [young, check('disk', 'critical')])?.status).toBe('critical');
});

test('aliases are updated only when the worst status of the checks of the node changes', () => {
  const updates: string[] = [];
  const aliases = new LocalAliases((id, { status }) => updates.push(`${id} ${status}`));
  aliases.define('alias', { service: 'shop' });
  aliases.receive('alias', check('alias', 'critical'));
  for (const id of ['a', 'b', 'c']) aliases.receive(id, check(id, 'critical'));
  expect(updates).toEqual(['alias critical']);
  aliases.receive('b', check('b', 'passing'));
  aliases.receive('c', undefined);
  expect(updates).toHaveLength(1);
  // A check that becomes an alias no longer counts as a check of the node.
  aliases.define('a', { service: 'till' });
  aliases.receive('a', check('a', 'critical'));
  expect(updates.slice(1).toSorted()).toEqual(['a passing', 'alias passing']);
});

test('after any sequence of changes an alias has the result of a new alias', async () => {
  const change = fc.record({
    id: fc.constantFrom('alias', 'mirror', 'a', 'b', 'c'),
    status: fc.constantFrom('passing', 'warning', 'critical', 'pending', 'stale', 'gone'),
    serviceId: fc.constantFrom('', 'shop', 'till'),
    isAlias: fc.boolean(),
  });
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 20 }), (changes) => {
      const aliases = new LocalAliases(() => {});
      const rows = new Map<string, OwnCheck>();
      const isAlias = new Set(['alias']);
      aliases.define('alias', { service: 'shop' });
      for (const { id, status, serviceId, isAlias: becomes } of changes) {
        if (id !== 'alias') {
          aliases.define(id, becomes ? { service: 'till' } : null);
          if (becomes) isAlias.add(id);
          else isAlias.delete(id);
        }
        const row = status === 'gone' ? undefined : check(id, status, serviceId);
        aliases.receive(id, row);
        if (row === undefined) rows.delete(id);
        else rows.set(id, row);
      }
      const fresh = new LocalAliases(() => {});
      for (const id of isAlias) fresh.define(id, { service: id === 'alias' ? 'shop' : 'till' });
      for (const row of rows.values()) fresh.receive(row.id, row);
      expect(aliases.result('alias')?.status).toBe(fresh.result('alias')?.status);
    }),
  );
});

test('for another node, the checks of the service and of the node come from the catalog', async () => {
  const checks = [
    check('disk', 'passing'),
    check('door', 'passing', 'shop'),
    check('other', 'critical', 'till'),
    { ...check('mirror', 'critical'), type: 'alias' },
  ];
  const rpc = { call: async () => ({ rows: { checks } }) } as unknown as Rpc;
  const followed = await aliasChecksFromCatalog(rpc, 'web-2', 'shop');
  expect(followed.map(({ id }) => id)).toEqual(['disk', 'door']);
});
