import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { encodeState, StateBuilder, viewState } from '../../../../../server/state/fsm/snapshot.ts';
import { operationOf as op } from './fixtures.ts';
import { KvHarness } from './harness.ts';

const names = ['a', 'a/', 'a/b', 'a/b/c', 'a/b/d', 'ab', 'b'];

function reloaded({ fsm }: KvHarness) {
  const builder = new StateBuilder();
  for (const piece of encodeState(viewState(fsm.state))) builder.addPiece(piece);
  return builder.finish();
}

test('the index of a key or a prefix rises exactly when one of its keys changes', async () => {
  const step = fc.tuple(
    fc.constantFrom('set', 'delete', 'delete-tree'),
    fc.constantFrom(...names),
    fc.constantFrom('1', '2'),
  );
  const property = fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
    const harness = new KvHarness();
    const views = () =>
      ['', ...names].flatMap((name) => {
        const rows = harness.keys.rows.valuesArray();
        return [
          [harness.keys.indexOfKey(name), JSON.stringify(rows.filter(({ key }) => key === name))],
          [harness.keys.indexOfPrefix(name), JSON.stringify(rows.filter(({ key }) => key.startsWith(name)))],
        ];
      });
    for (const [verb, key, value] of steps) {
      const before = views();
      const { index } = harness.write(op(verb, key, { value }));
      const expected = views().map(([, rows], at) => (rows === before[at]![1] ? before[at]![0] : index));
      expect(views().map(([found]) => found)).toEqual(expected);
    }
  });
  await fc.assert(property, { numRuns: 50 });
});

test('deleted keys need bounded memory, and no index falls when they are forgotten', () => {
  const harness = new KvHarness();
  const indexes: number[] = [];
  for (let n = 0; n < 100; n++) {
    const key = `${n}/${'x'.repeat(100_000)}`;
    harness.set(key);
    indexes.push(harness.write(op('delete', key)).index);
  }
  expect(harness.keys.tombstones().length).toBeLessThan(45);
  const { keys } = reloaded(harness);
  for (const [n, index] of indexes.entries()) {
    expect(harness.keys.indexOfPrefix(`${n}/`)).toBeGreaterThanOrEqual(index);
    expect(keys.indexOfPrefix(`${n}/`)).toBe(harness.keys.indexOfPrefix(`${n}/`));
  }
});

test('the deletion of very many keys wakes their queries', () => {
  const harness = new KvHarness();
  harness.write(...Array.from({ length: 10_001 }, (_, n) => op('set', `a/${n}`)));
  const { indexes } = harness.fsm.state.catalog;
  indexes.takeChanged();
  const { index } = harness.write(op('delete-tree', 'a/'));
  expect([harness.keys.indexOfKey('a/7'), harness.keys.indexOfPrefix('a/7'), indexes.takeChanged()]).toEqual([
    index,
    index,
    'all',
  ]);
});

test('a snapshot has keys, locks and lock delays, also with more large values than the encoder takes at once', () => {
  const harness = new KvHarness();
  harness.hold('A');
  harness.hold('B');
  harness.commit({ kind: 'session.destroy', id: 'B' });
  const large = op('set', '', { value: 'x'.repeat(512 * 1024) });
  for (let n = 0; n < 100; n++) harness.write({ ...large, key: `large/${n}` });
  const { keys, sessions, sessionsOfNode, lockDelays } = reloaded(harness);
  expect([keys.bytes, keys.heldBy('A')]).toEqual([harness.keys.bytes, harness.keys.heldBy('A')]);
  expect(harness.fsm.state).toMatchObject({ sessions, sessionsOfNode, lockDelays });
  expect([...lockDelays.keys()]).toEqual(['B']);
});

test('a restore brings back keys and locks, with higher indexes than any that a client has seen', () => {
  const harness = new KvHarness();
  harness.hold('old', { lockDelayNs: 0 });
  harness.set('k', 'saved');
  const restore = harness.save();
  harness.commit({ kind: 'session.destroy', id: 'old' });
  harness.hold('new');
  const { index } = harness.set('k', 'later');
  restore();
  expect(
    harness.keys.rows.valuesArray().map(({ key, value, session }) => [key, atob(value), session]),
  ).toEqual([
    ['k', 'saved', ''],
    ['old', '', 'old'],
  ]);
  for (const key of ['k', 'old', 'new']) expect(harness.keys.indexOfKey(key)).toBeGreaterThan(index);
  expect([harness.sessions(), harness.ends().at(-1)]).toEqual([['old'], 'new operator ()']);
  // The holder that lost its lock needs time to notice.
  expect(harness.acquire('new', 'old')).toBe(false);
});

test('a restore does not bring back the lock of a node that has failed since', () => {
  const harness = new KvHarness();
  harness.hold('A');
  const restore = harness.save();
  harness.failed('db-1');
  restore();
  expect([harness.sessions(), harness.keys.rows.get('A')?.session]).toEqual([[], '']);
});

test('a holder whose session is in the snapshot but whose lock is not gets its lock delay', () => {
  const harness = new KvHarness();
  harness.create('A');
  harness.create('B');
  const restore = harness.save();
  harness.acquire('leader', 'A');
  restore();
  expect(harness.acquire('leader', 'B')).toBe(false);
  harness.wait(1);
  harness.wait(14);
  expect(harness.acquire('leader', 'B')).toBe(true);
});

test.each<[string, (harness: KvHarness) => unknown]>([
  ['a write of the key', (harness) => harness.set('A', 'new')],
  ['nothing else', () => {}],
])(
  'the end of a restored holder does not shorten the lock delay of the one it replaced, after %s',
  (_, act) => {
    const harness = new KvHarness();
    harness.hold('A', { lockDelayNs: 1e6 });
    harness.create('C');
    const restore = harness.save();
    harness.write(op('unlock', 'A', { session: 'A' }));
    harness.create('B', { lockDelayNs: 60e9 });
    harness.acquire('A', 'B');
    restore();
    act(harness);
    harness.commit({ kind: 'session.destroy', id: 'A' });
    harness.wait(1);
    expect(harness.acquire('A', 'C')).toBe(false);
    harness.wait(60);
    expect(harness.acquire('A', 'C')).toBe(true);
  },
);
