/** The expected results are those of Consul 1.8.7. */
import { expect, test } from 'vitest';
import type { KeyOperation } from '../../../../../proto/rpc/rpc.ts';
import { operationOf as op } from './fixtures.ts';
import { KvHarness } from './harness.ts';

function started() {
  const harness = new KvHarness();
  harness.create('A');
  harness.create('B');
  const { index } = harness.set('k');
  harness.acquire('held', 'A');
  return { harness, index };
}

test.each<[KeyOperation, string]>([
  [op('set', ''), 'Must provide key'],
  [op('cas', 'k'), 'failed to set key "k", index is stale'],
  [op('cas', 'new', { index: 5 }), 'failed to set key "new", index is stale'],
  [op('get', 'new'), `key "new" doesn't exist`],
  [op('check-index', 'k', { index: 1 }), 'failed index check for key "k", current modify index 5 != 1'],
  [op('check-index', 'new'), `failed to check index, key "new" doesn't exist`],
  [
    op('check-session', 'held', { session: 'B' }),
    'failed session check for key "held", current session "A" != "B"',
  ],
  [op('check-session', 'new'), `failed to check session, key "new" doesn't exist`],
  [op('check-not-exists', 'k'), 'key "k" exists'],
  [op('delete-cas', 'k'), 'failed to delete key "k", index is stale'],
  [op('lock', 'held', { session: 'B' }), 'failed to lock key "held", lock is already held'],
  [op('lock', 'new', { session: 'C' }), 'invalid session "C"'],
  [op('lock', 'new'), 'missing session'],
  [
    op('unlock', 'held', { session: 'B' }),
    `failed to unlock key "held", lock isn't held, or is held by another session`,
  ],
  [op('unlock', 'k'), 'missing session'],
  [op('frob', 'k'), 'unknown KV verb "frob"'],
])('a transaction with %j changes nothing and says: %s', (failing, what) => {
  const { harness } = started();
  const { keys } = harness;
  const seen = () => [
    keys.rows.toArray(),
    keys.bytes,
    keys.indexOfPrefix(''),
    keys.heldBy('A'),
    keys.heldBy('B'),
  ];
  const before = seen();
  const others = [op('set', 'other'), op('lock', 'mine', { session: 'B' }), op('delete', 'other')];
  expect(harness.write(...others, failing, op('delete-tree', ''))).toMatchObject({
    results: [],
    errors: [{ at: 3, what }],
  });
  expect(harness.write(failing)).toMatchObject({ errors: [{ at: 0, what }] });
  expect(seen()).toEqual(before);
});

test('later operations see earlier ones, and only reads return values', () => {
  const { harness } = started();
  const { results } = harness.write(
    op('set', 'p/a', { value: '1' }),
    op('set', 'pq', { value: '2' }),
    op('delete', 'k'),
    op('check-not-exists', 'k'),
    op('get-tree', 'p'),
    op('get-or-empty', 'k'),
  );
  expect(results.map(({ key, value }) => `${key}=${atob(value)}`)).toEqual([
    'p/a=',
    'pq=',
    'p/a=1',
    'pq=2',
    'k=',
  ]);
});

test('a write of the same value and flags keeps the index, so the same cas succeeds again', () => {
  const { harness, index } = started();
  const cas = op('cas', 'k', { value: 'x', index });
  expect([harness.write(cas), harness.write(cas)].map(({ results }) => results[0]?.modifyIndex)).toEqual([
    index,
    index,
  ]);
  expect(harness.write({ ...cas, flags: '1' }).results[0]!.modifyIndex).toBeGreaterThan(index);
});

test('LockIndex counts the holders, and a plain write resets it but keeps the lock', () => {
  const { harness } = started();
  const steps = [
    op('lock', 'held', { session: 'A', value: 'again' }),
    op('unlock', 'held', { session: 'A' }),
    op('lock', 'held', { session: 'B' }),
    op('set', 'held'),
    op('delete', 'held'),
    op('lock', 'held', { session: 'A' }),
  ];
  const after = steps.map((step) =>
    harness
      .write(step)
      .results.map((row) => `${row.session} ${row.lockIndex}`)
      .join(),
  );
  expect(after).toEqual(['A 1', ' 1', 'B 2', 'B 0', '', 'A 1']);
  expect([...harness.keys.holders()]).toEqual(['A']);
});

test('a full store refuses writes that grow it, and still allows deletions, smaller values and locks', () => {
  const { harness } = started();
  harness.set('large', 'x'.repeat(30_000));
  harness.bytesMax = harness.keys.bytes;
  const before = harness.keys.rows.toArray();
  const full = { code: 'STORE_FULL', message: expect.stringContaining('limits.kv_max_store_size') };
  expect(harness.set('new').error).toEqual(full);
  expect(harness.write(op('delete', 'k'), op('set', 'new', { value: 'x'.repeat(500) })).error).toEqual(full);
  expect(harness.write(op('lock', 'new', { session: 'B', value: 'x'.repeat(5_000) })).error).toEqual(full);
  expect(harness.keys.rows.toArray()).toEqual(before);
  expect(harness.acquire('leader', 'B')).toBe(true);
  expect(harness.set('large', 'x'.repeat(29_990)).error).toBeNull();
  expect(harness.write(op('delete-tree', '')).error).toBeNull();
  expect(harness.keys.bytes).toBe(0);
});

test('locks cannot fill the store beyond a tenth above its limit', () => {
  const { harness } = started();
  harness.bytesMax = 10_000;
  for (let n = 0; n < 100; n++) harness.write(op('lock', `lock-${n}`, { session: 'A' }));
  expect(harness.keys.bytes).toBeGreaterThan(10_000);
  expect(harness.keys.bytes).toBeLessThanOrEqual(11_000);
});

test('a transaction cannot multiply a large tree by reading it 64 times', () => {
  const harness = new KvHarness();
  for (const key of ['a', 'b']) harness.set(key, 'x'.repeat(500_000));
  const read = (times: number) => harness.write(...Array.from({ length: times }, () => op('get-tree', '')));
  expect(read(2).results).toHaveLength(4);
  expect(read(64).errors[0]?.what).toContain('64 MiB');
});
