import { expect, test } from 'vitest';
import { runAtOnce } from '../../../../proto/runtime/slices/scheduler.ts';
import { commandLevels } from '../../../../proto/version.ts';
import { Change } from '../../../../server/state/fsm/change.ts';
import type { CommandBody } from '../../../../server/state/fsm/command.ts';
import { recordsIn, restoreSnapshot } from '../../../../server/state/fsm/restore-snapshot.ts';
import { encodeState, StateBuilder, viewState } from '../../../../server/state/fsm/snapshot.ts';
import type { State } from '../../../../server/state/fsm/state.ts';
import { checkOf, FsmHarness, membershipOf, put, turned } from '../../fsm-harness.ts';

function copyOf({ fsm }: FsmHarness): State {
  const builder = new StateBuilder();
  for (const piece of encodeState(viewState(fsm.state))) builder.addPiece(piece);
  return builder.finish();
}

function replace({ fsm }: FsmHarness, taken: State): Change {
  const change = new Change(fsm.state, fsm.state.index + 1, fsm.state.events.wallMs);
  runAtOnce(restoreSnapshot(change, taken));
  return change;
}

function external(name: string, address = '10.0.0.9'): CommandBody {
  const node = {
    name,
    id: '',
    address,
    datacenter: 'dc1',
    taggedAddresses: null,
    meta: null,
    skipUpdate: false,
  };
  return { kind: 'catalog.register', node, service: null, checks: [] };
}

function cursor(name: string, offset: number): CommandBody {
  return { kind: 'cursor.put', name, offset };
}

const otherCluster = (harness: FsmHarness): State => {
  const taken = copyOf(harness);
  taken.events.logId = 'log-of-another-cluster';
  return taken;
};

test('a restore replaces external nodes and keeps known agents with their journals', () => {
  const harness = new FsmHarness();
  harness.commit(external('db-1'));
  harness.journal('web-1', [put(1, checkOf('http'))]);
  const taken = copyOf(harness);
  harness.commit(external('db-1', '10.9.9.9'));
  harness.commit(external('db-2'));
  harness.journal('web-1', [turned(2, 'http', 'critical')]);
  replace(harness, taken);
  const { catalog } = harness.fsm.state;
  expect(catalog.names()).toEqual(['db-1', 'web-1']);
  expect(catalog.node('db-1')).toMatchObject({ address: '10.0.0.9' });
  expect([catalog.node('web-1')?.revision, catalog.check('web-1', 'http')?.status]).toEqual([2, 'critical']);
  harness.events.length = 0;
  harness.journal('web-1', [turned(2, 'http', 'critical'), turned(3, 'http', 'passing')]);
  expect(harness.newEvents()).toEqual(['check.changed critical>passing']);
});

test('a restore adds unknown agents, whose journals continue at any revision', () => {
  const origin = new FsmHarness();
  origin.journal('web-1', [put(1, checkOf('http')), turned(2, 'http', 'critical')]);
  const harness = new FsmHarness();
  replace(harness, otherCluster(origin));
  expect(harness.fsm.state.catalog.node('web-1')).toMatchObject({
    state: 'alive',
    journalId: '',
    revision: 0,
  });
  harness.journal('web-1', [turned(8, 'http', 'passing')]);
  expect(harness.newEvents()).toEqual(['check.changed critical>passing']);
});

test('a restore changes the index of every row', () => {
  const harness = new FsmHarness();
  harness.commit(external('db-1'));
  harness.journal('web-1', [put(1, checkOf('http'))]);
  const taken = copyOf(harness);
  const { index } = replace(harness, taken);
  const { catalog } = harness.fsm.state;
  expect(catalog.nodes().map(({ modifyIndex }) => modifyIndex)).toEqual([index, index]);
  const topics = ['nodes', 'services', 'checks', 'node gone', 'health gone'];
  expect(topics.map((topic) => catalog.indexes.of(topic))).toEqual(topics.map(() => index));
});

test('a restore of an earlier state of this cluster skips one offset', () => {
  const harness = new FsmHarness();
  for (const node of ['a', 'b', 'c']) harness.alive(node);
  const { gap, index } = replace(harness, copyOf(harness));
  expect([gap, index]).toMatchObject([{ from: 4, to: 4 }, harness.fsm.state.index + 1]);
  expect(harness.fsm.state.events).toMatchObject({ logId: 'log-1', last: 4, gaps: [gap] });
});

test.each(['another cluster', 'a lost later state'])(
  'a snapshot of %s makes offsets and indexes jump',
  (of) => {
    const harness = new FsmHarness();
    for (const node of ['a', 'b', 'c']) harness.alive(node);
    const saved = of === 'another cluster' ? otherCluster(harness) : copyOf(harness);
    saved.events.last = 90;
    const to = 10 * Math.max(harness.fsm.state.events.wallMs, saved.events.wallMs);
    expect(replace(harness, saved).gap).toMatchObject({ from: 4, to });
    harness.alive('d');
    expect(harness.events.at(-1)?.Offset).toBe(to + 1);
    expect(harness.fsm.state.catalog.node('d')?.modifyIndex).toBeGreaterThan(to);
  },
);

test('a restored cursor never moves back', () => {
  const harness = new FsmHarness();
  for (const node of ['a', 'b', 'c']) harness.alive(node);
  harness.commit(cursor('both', 1));
  harness.commit(cursor('gone', 2));
  const taken = copyOf(harness);
  harness.commit(cursor('both', 3));
  harness.commit({ kind: 'cursor.remove', name: 'gone' });
  const foreign = { ...copyOf(harness), cursors: taken.cursors, events: { ...taken.events, logId: 'other' } };
  replace(harness, taken);
  const offsets = () =>
    Object.fromEntries([...harness.fsm.state.cursors].map(([name, { offset }]) => [name, offset]));
  expect(offsets()).toEqual({ both: 3, gone: 2 });
  harness.commit({ kind: 'cursor.remove', name: 'gone' });
  replace(harness, foreign);
  expect(offsets()).toEqual({ both: 3, gone: 4 });
});

test('results of idempotent writes are kept from before and after the snapshot', () => {
  const harness = new FsmHarness();
  const idempotencyKey = (key: string) => ({ client: 'http', key });
  const first = harness.commit(external('db-1'), idempotencyKey('before'));
  const taken = copyOf(harness);
  const second = harness.commit(external('db-2'), idempotencyKey('after'));
  replace(harness, taken);
  expect(harness.commit(external('db-9'), idempotencyKey('before'))).toEqual(first);
  expect(harness.commit(external('db-9'), idempotencyKey('after'))).toEqual(second);
  expect(harness.fsm.state.catalog.names()).toEqual(['db-1']);
});

test('a restore does not change which nodes are servers', () => {
  const origin = new FsmHarness();
  origin.alive('s9', 'id-s9');
  origin.commitMembership(membershipOf(['id-s9']));
  const harness = new FsmHarness();
  harness.alive('s1', 'id-s1');
  replace(harness, otherCluster(origin));
  const { catalog, servers } = harness.fsm.state;
  expect([...servers.keys()]).toEqual(['id-s1']);
  expect(catalog.nodesWithService('consul')).toEqual(['s1']);
  expect(catalog.names()).toEqual(['s1', 's9']);
});

test('a snapshot with an offset that the event log cannot store is refused', () => {
  const state = copyOf(new FsmHarness());
  state.events.last = 2 ** 48;
  const [piece] = encodeState(viewState(state));
  expect(() => recordsIn(1, piece!, commandLevels.supported)).toThrow(
    /piece 1 of the snapshot cannot be restored: .*Too big/,
  );
});

test('a cron job whose check is missing in the snapshot is not restored', () => {
  const harness = new FsmHarness();
  harness.commit(external('backup'));
  const taken = copyOf(harness);
  taken.catalog.putNode({ ...taken.catalog.node('backup')!, appliedAs: 'cron_jobs' });
  taken.applied.cron_jobs.set('backup', { kind: 'cron_jobs', name: 'backup', source: '{}', revision: 1 });
  replace(harness, taken);
  expect([harness.fsm.state.applied.cron_jobs.size, harness.fsm.state.cronRuns.size]).toEqual([0, 0]);
});
