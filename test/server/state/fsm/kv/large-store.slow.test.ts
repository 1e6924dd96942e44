import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { fullAccess } from '../../../../../proto/acl/access.ts';
import {
  deletePrefix,
  KeyStore,
  sizeOf,
  trackedChangesMax,
  valuesWithPrefix,
} from '../../../../../server/state/fsm/kv/key-store.ts';
import { captureState, encodeState, stateOf, viewState } from '../../../../../server/state/fsm/snapshot.ts';
import { keyRead } from '../../../../../server/state/reads/kv.ts';
import { operationOf as op } from './fixtures.ts';
import { KvHarness } from './harness.ts';

function filled(count: number): KvHarness {
  const harness = new KvHarness();
  harness.write(...Array.from({ length: count }, (_, number) => op('set', `tree/${number}`, { value: 'x' })));
  return harness;
}

test('a prefix selects and deletes exactly the keys that begin with it', async () => {
  const text = fc.string({ unit: fc.constantFrom('\0', 'a', 'b', '\ufffe', '\uffff'), maxLength: 3 });
  await fc.assert(
    fc.property(fc.uniqueArray(text, { maxLength: 60 }), text, (keys, prefix) => {
      const { rows } = new KeyStore();
      for (const key of keys) rows.set(key, { key } as never);
      const selected = keys.filter((key) => key.startsWith(prefix)).sort();
      expect(valuesWithPrefix(rows, prefix).map(({ key }) => key)).toEqual(selected);
      expect(deletePrefix(rows, prefix)).toHaveLength(selected.length);
      expect(rows.keysArray()).toEqual(keys.filter((key) => !selected.includes(key)).sort());
    }),
    { seed: 1, numRuns: 500 },
  );
});

test('a captured state reads its keys only when it is encoded, and later commands do not change it', () => {
  const harness = filled(3_000);
  const before = [...encodeState(viewState(harness.fsm.state))];
  const values = vi.spyOn(Object.getPrototypeOf(harness.keys.rows), 'values');
  const view = captureState(harness.fsm.state);
  expect(values).not.toHaveBeenCalled();
  values.mockRestore();
  for (const operation of [op('set', 'tree/7'), op('set', 'new'), op('delete', 'tree/900')])
    harness.write(operation);
  for (const prefix of ['tree/2', 'tree/11', '']) harness.write(op('delete-tree', prefix));
  for (const _ of [1, 2])
    expect(Buffer.concat([...encodeState(view)]).equals(Buffer.concat(before))).toBe(true);
});

test('the index of a large prefix follows its keys without another pass over them', () => {
  const harness = filled(6_000);
  const { keys } = harness;
  keys.indexOfPrefix('tree/');
  const written = harness.set('tree/1', 'new').index;
  harness.set('other');
  const pass = vi.spyOn(keys.rows, 'forRange');
  expect(keys.indexOfPrefix('tree/')).toBe(written);
  const deleted = harness.write(op('delete', 'tree/2')).index;
  expect(keys.indexOfPrefix('tree/')).toBe(deleted);
  expect(pass).not.toHaveBeenCalled();
  harness.write(
    ...Array.from({ length: trackedChangesMax + 1 }, (_, number) => op('set', `other/${number}`)),
  );
  expect(keys.indexOfPrefix('tree/')).toBe(
    stateOf(viewState(harness.fsm.state).records).keys.indexOfPrefix('tree/'),
  );
});

test('the rules of a token are applied to a tree in several steps', () => {
  const allows = vi.fn(() => false);
  const access = { allows, allowsPrefix: () => false } as never;
  const query = { of: 'tree', key: '', separator: '' } as const;
  const rows = keyRead.rows(filled(1_000).fsm.state, query, fullAccess);
  keyRead.filterInSlices!(access, query, keyRead.filter(access, query, rows).rows).next();
  expect(allows.mock.calls.length).toBeLessThan(1_000);
});

test('the deletion of a very large tree frees its size and its locks, and keeps the keys around it', () => {
  const harness = filled(trackedChangesMax + 1);
  harness.create('holder');
  harness.acquire('tree/5', 'holder');
  for (const key of ['tree', 'tree0']) harness.set(key);
  harness.write(op('delete-tree', 'tree/'), op('set', 'tree/new', { value: 'x' }));
  const { rows, bytes } = harness.keys;
  expect(rows.keysArray()).toEqual(['tree', 'tree/new', 'tree0']);
  expect(bytes).toBe(rows.valuesArray().reduce((sum, row) => sum + sizeOf(row), 0));
  expect([...harness.keys.holders()]).toEqual([]);
});

test('the last command of a restore loads no keys, also at a server that has started from a snapshot before it', () => {
  const harness = filled(1_200);
  const pieces = [...encodeState(captureState(harness.fsm.state))];
  harness.write(op('delete-tree', ''));
  harness.commit({ kind: 'restore.begin', id: 'r' });
  for (const [at, records] of pieces.entries()) {
    harness.commit({ kind: 'restore.piece', id: 'r', number: at + 1, records });
    harness.fsm.replace(stateOf(structuredClone(viewState(harness.fsm.state).records)));
  }
  expect(harness.keys.rows.size).toBe(0);
  const load = vi.spyOn(KeyStore.prototype, 'load');
  const { index } = harness.commit({ kind: 'restore.finish', id: 'r', pieces: pieces.length });
  expect(load).not.toHaveBeenCalled();
  load.mockRestore();
  expect(harness.keys.rows.size).toBe(1_200);
  expect(harness.keys.rows.get('tree/1199')).toMatchObject({ createIndex: index, modifyIndex: index });
});
