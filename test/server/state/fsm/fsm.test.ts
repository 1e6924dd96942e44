import { expect, test } from 'vitest';
import { encode } from '../../../../proto/encoding/codec.ts';
import { healthEvent } from '../../../../proto/schema/event.ts';
import type { CommandBody } from '../../../../server/state/fsm/command.ts';
import { captureState, encodeState, StateBuilder, viewState } from '../../../../server/state/fsm/snapshot.ts';
import { checkOf, FsmHarness, put, serviceOf, startMs, turned } from '../../fsm-harness.ts';

const register: CommandBody = {
  kind: 'catalog.register',
  node: {
    name: 'db',
    id: '',
    address: '10.1.0.1',
    datacenter: 'dc1',
    taggedAddresses: null,
    meta: null,
    skipUpdate: false,
  },
  service: null,
  checks: [],
};

test('events have consecutive offsets, and their times follow the wall clock', () => {
  const harness = new FsmHarness();
  harness.alive('web-1');
  harness.wallMs -= 60_000;
  harness.journal('web-1', [put(1, checkOf('http')), turned(2, 'http', 'critical')]);
  harness.wallMs += 120_000;
  harness.failed('web-1');
  expect(harness.log.map((event) => event.Offset)).toEqual([1, 2, 3, 4]);
  const times = harness.events.map((event) => Date.parse(event.Time) - startMs);
  expect(times).toEqual([1000, -58_000, -58_000, 63_000]);
  for (const event of harness.log) healthEvent.parse(event);
});

test('a retried write is applied once and gets the first result', () => {
  const harness = new FsmHarness();
  const idempotencyKey = { client: 'deploy', key: '42' };
  const first = harness.commit(register, idempotencyKey);
  harness.commit({ kind: 'catalog.deregister', node: 'db', serviceId: '', checkId: '' });
  expect(harness.commit(register, idempotencyKey)).toEqual(first);
  expect(harness.fsm.state.catalog.names()).toEqual([]);
  harness.clusterMs += 25 * 60 * 60 * 1000;
  expect(harness.commit(register, idempotencyKey).index).toBe(4);
});

test('another kind of write with a used idempotency key is rejected, not reported as done', () => {
  const harness = new FsmHarness();
  const key = { client: 'deploy', key: '42' };
  const first = harness.commit(register, key);
  const body = { kind: 'catalog.deregister', node: 'db', serviceId: '', checkId: '' } as const;
  expect(harness.commit(body, key).error?.message).toContain('was used for catalog.register');
  expect(harness.commit(register, key)).toEqual(first);
});

test('an unknown command is rejected with advice to upgrade and changes nothing', () => {
  const harness = new FsmHarness();
  const newer = { wallMs: startMs, clusterMs: 0, idempotencyKey: null, body: { kind: 'quota' } };
  expect(() => harness.commitRaw(newer)).toThrow(/"quota".*Upgrade this server/);
  expect(harness.fsm.state.index).toBe(0);
});

test('each term has one leader.elected event', () => {
  const harness = new FsmHarness();
  const elected = (term: number): CommandBody => ({
    kind: 'leader.elected',
    node: 's1',
    nodeId: 'id-s1',
    term,
  });
  for (const term of [3, 3, 2, 4]) harness.commit(elected(term));
  expect(harness.events.map((event) => event.Evidence)).toEqual([
    { NodeId: 'id-s1', Term: 3 },
    { NodeId: 'id-s1', Term: 4 },
  ]);
});

test('a trim never moves back or beyond the last event', () => {
  const harness = new FsmHarness();
  for (const node of ['a', 'b', 'c']) harness.alive(node);
  const trim = (firstKept: number) => harness.commit({ kind: 'events.trim', firstKept });
  trim(2);
  expect(harness.fsm.state.events).toMatchObject({ first: 2, last: 3 });
  trim(1);
  expect(harness.fsm.state.events.first).toBe(2);
  trim(99);
  expect(harness.fsm.state.events).toMatchObject({ first: 4, last: 3 });
});

test('a trim into lost events keeps the rest of their gap', () => {
  const harness = new FsmHarness();
  for (const node of ['a', 'b', 'c', 'd']) harness.alive(node);
  harness.commit({ kind: 'events.lose', from: 1, to: 3 });
  harness.commit({ kind: 'events.trim', firstKept: 2 });
  expect(harness.fsm.state.events).toMatchObject({ first: 2, gaps: [{ from: 2, to: 3, isLost: true }] });
  harness.commit({ kind: 'events.trim', firstKept: 4 });
  expect(harness.fsm.state.events).toMatchObject({ first: 4, gaps: [] });
});

test('a cursor never moves back, nor beyond the last event', () => {
  const harness = new FsmHarness();
  harness.alive('web-1');
  const confirm = (offset: number) => harness.commit({ kind: 'cursor.put', name: 'pager', offset });
  confirm(1);
  confirm(0);
  expect(confirm(2).error?.code).toBe('OFFSET_FUTURE');
  expect([...harness.fsm.state.cursors]).toMatchObject([['pager', { offset: 1 }]]);
  harness.commit({ kind: 'cursor.remove', name: 'pager' });
  expect(harness.fsm.state.cursors.size).toBe(0);
});

test('a state restored from a snapshot behaves like the original', () => {
  const harness = new FsmHarness();
  tell(harness);
  const restored = new FsmHarness();
  const builder = new StateBuilder();
  for (const piece of encodeState(viewState(harness.fsm.state))) builder.addPiece(piece);
  restored.fsm.replace(builder.finish());
  restored.wallMs = harness.wallMs;
  restored.clusterMs = harness.clusterMs;
  expect(viewState(restored.fsm.state)).toEqual(viewState(harness.fsm.state));
  const before = harness.events.length;
  tell(harness);
  tell(restored);
  expect(restored.events).toEqual(harness.events.slice(before));
  expect(viewState(restored.fsm.state)).toEqual(viewState(harness.fsm.state));
});

test('a captured state does not change', () => {
  const harness = new FsmHarness();
  tell(harness);
  harness.journal('web-2', [put(1, checkOf('starting', { status: 'pending' }))]);
  const view = captureState(harness.fsm.state);
  const before = encode(viewState(harness.fsm.state).records);
  tell(harness);
  harness.journal('web-2', [turned(2, 'starting', 'passing'), put(3, checkOf('new', { status: 'pending' }))]);
  expect(encode([...view.records])).toEqual(before);
  expect(encode([...view.records])).toEqual(before);
});

/** Applies one command of each kind to the current state. */
function tell(harness: FsmHarness): void {
  const { life = 0, revision = 0 } = harness.fsm.state.catalog.node('web-1') ?? {};
  const base = revision;
  harness.alive('s1');
  harness.journal('web-1', [
    { kind: 'service.put', revision: base + 1, observedAtWallMs: startMs, service: serviceOf('shop') },
    put(base + 2, checkOf('http', { serviceId: 'shop' })),
    turned(base + 3, 'http', base % 2 === 0 ? 'critical' : 'warning'),
  ]);
  harness.commit(register, { client: 'deploy', key: `${base}` });
  harness.failed('web-1', Math.max(1, life));
  harness.alive('web-1');
  harness.commit({ kind: 'leader.elected', node: 's1', nodeId: 'id-s1', term: base + 1 });
  harness.commit({ kind: 'cursor.put', name: 'pager', offset: 1 });
  harness.commit({ kind: 'catalog.deregister', node: 'db', serviceId: '', checkId: '' });
  const autopilot = { cleanupDeadServers: true, lastContactThresholdMs: 200, maxTrailingLogs: 250 };
  const config = { ...autopilot, minQuorum: 0, serverStabilizationTimeMs: base };
  harness.commit({ kind: 'autopilot.configure', config, ifIndex: null });
}
