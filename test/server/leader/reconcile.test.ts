import { beforeEach, expect, test } from 'vitest';
import { ExpectedError } from '../../../proto/errors.ts';
import type { CommandBody } from '../../../server/fsm/command.ts';
import { Reconcile } from '../../../server/leader/reconcile.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { FakeGossip, silent } from '../fakes.ts';
import { checkOf, FsmHarness, identityOf, put } from '../fsm-harness.ts';

const hourMs = 60 * 60 * 1000;

let term: AbortController;
let clock: VirtualClock;
let gossip: FakeGossip;
let harness: FsmHarness;
let proposed: string[];
/** While set, this server is no leader and every proposal fails. */
let isDeposed: boolean;
let reconcile: Reconcile;

beforeEach(() => {
  term = new AbortController();
  clock = new VirtualClock();
  gossip = new FakeGossip();
  harness = new FsmHarness();
  proposed = [];
  isDeposed = false;
  reconcile = new Reconcile({
    gossip,
    clock,
    logger: silent,
    datacenter: 'dc1',
    elapsedMs: () => clock.nowMs(),
    state: () => harness.fsm.state,
    propose,
  });
});

async function propose(body: CommandBody): Promise<void> {
  proposed.push(body.kind);
  await Promise.resolve();
  if (isDeposed) throw new ExpectedError('NOT_LEADER');
  harness.elapsedMs = clock.nowMs();
  harness.commit(body);
}

test('a new leader compares all nodes at once', async () => {
  harness.alive('web-1');
  harness.alive('web-2');
  harness.newEvents();
  gossip.setMember('web-1', { state: 'failed' });
  gossip.setMember('web-2');
  gossip.setMember('web-3');
  reconcile.start(term.signal);
  await clock.settleFor(1_000);
  expect(harness.newEvents()).toEqual(['node.joined >alive', 'node.failed alive>failed']);
  expect(harness.fsm.state.catalog.node('web-3')).toMatchObject({
    id: 'id-web-3',
    address: '10.0.0.1',
    incarnation: 1,
  });
});

test('a leaving member is in the catalog, and its failure is an event', async () => {
  gossip.setMember('web-1', { state: 'leaving' });
  reconcile.start(term.signal);
  await clock.settleFor(1_000);
  expect(harness.fsm.state.catalog.node('web-1')?.state).toBe('alive');
  gossip.setMember('web-1', { state: 'failed' });
  await clock.settleFor(1_000);
  expect(harness.events.at(-1)).toMatchObject({ Kind: 'node.failed', Node: 'web-1' });
});

test('a stopping server that becomes leader does not add its own node again', async () => {
  harness.alive('server-1');
  reconcile.start(term.signal);
  gossip.setMember('server-1', { state: 'left' });
  await clock.settleFor(1_000);
  gossip.setMember('server-1', { state: 'leaving' });
  await clock.settleFor(1_000);
  expect(harness.fsm.state.catalog.node('server-1')?.state).toBe('left');
});

test('a server that is not leader writes nothing', async () => {
  reconcile.start(term.signal);
  term.abort();
  gossip.setMember('web-1');
  await clock.settleFor(120_000);
  expect(proposed).toEqual([]);
});

test('a failure waits a moment for the evidence', async () => {
  harness.alive('web-1');
  reconcile.start(term.signal);
  gossip.setMember('web-1', { state: 'failed' });
  await clock.settleFor(200);
  expect(proposed).toEqual([]);
  reconcile.receiveEvidence({
    node: 'web-1',
    nodeId: 'id-web-1',
    incarnation: 1,
    evidence: { tcp: 'refused' },
  });
  await clock.settleFor(1);
  expect(harness.events.at(-1)).toMatchObject({ Kind: 'node.failed', Evidence: { tcp: 'refused' } });
});

test('late evidence becomes an event that refers to the failure', async () => {
  harness.alive('web-1');
  reconcile.start(term.signal);
  gossip.setMember('web-1', { state: 'failed' });
  await clock.settleFor(301);
  expect(harness.events.at(-1)).toMatchObject({ Kind: 'node.failed', Evidence: null, Offset: 2 });
  const dossier = { node: 'web-1', nodeId: 'id-web-1', incarnation: 1, evidence: { tcp: 'refused' } };
  reconcile.receiveEvidence(dossier);
  await clock.settleFor(1);
  expect(harness.events.at(-1)).toMatchObject({
    Kind: 'node.evidence',
    Ref: 2,
    Evidence: { tcp: 'refused' },
  });
});

test('evidence of the local agent and early evidence need no waiting', async () => {
  harness.alive('web-1');
  harness.alive('web-2');
  reconcile.start(term.signal);
  reconcile.receiveEvidence({ node: 'web-2', nodeId: 'id-web-2', incarnation: 1, evidence: 'early' });
  gossip.setMember('web-1', { state: 'failed' }, 'own');
  gossip.setMember('web-2', { state: 'failed' });
  await clock.settleFor(0);
  const evidence = harness.events.slice(2).map((event) => [event.Kind, event.Evidence]);
  expect(evidence).toEqual([
    ['node.failed', 'own'],
    ['node.failed', 'early'],
  ]);
});

test('a node that refutes while the evidence is awaited is not marked as failed', async () => {
  harness.alive('web-1');
  reconcile.start(term.signal);
  gossip.setMember('web-1', { state: 'failed' });
  await clock.settleFor(100);
  gossip.setMember('web-1', { state: 'alive', incarnation: 2 });
  reconcile.receiveEvidence({ node: 'web-1', nodeId: 'id-web-1', incarnation: 1, evidence: 'x' });
  await clock.settleFor(1_000);
  expect(proposed).toEqual([]);
});

test('evidence alone does not mark a node as failed', async () => {
  harness.alive('web-1');
  gossip.setMember('web-1');
  reconcile.start(term.signal);
  reconcile.receiveEvidence({ node: 'web-1', nodeId: 'id-web-1', incarnation: 1, evidence: 'x' });
  await clock.settleFor(1_000);
  expect(proposed).toEqual([]);
});

test('a second failure during the first proposal is not lost', async () => {
  harness.alive('web-1');
  reconcile.start(term.signal);
  gossip.setMember('web-1', { state: 'failed' }, 'first');
  gossip.setMember('web-1', { state: 'alive', incarnation: 2 });
  await clock.settleFor(0);
  gossip.setMember('web-1', { state: 'failed' }, 'second');
  await clock.settleFor(1_000);
  expect(harness.fsm.state.catalog.node('web-1')?.state).toBe('failed');
  expect(harness.events.at(-1)?.Evidence).toBe('second');
});

test('a leave is not a failure, and an operator can remove a failed node', async () => {
  harness.alive('web-1');
  harness.alive('web-2');
  harness.failed('web-2');
  reconcile.start(term.signal);
  gossip.setMember('web-1', { state: 'leaving' });
  gossip.setMember('web-1', { state: 'left' });
  gossip.setMember('web-2', { state: 'left' });
  await clock.settleFor(1_000);
  const left = harness.events.filter((event) => event.Kind === 'node.left');
  expect(left.map((event) => [event.Node, event.Cause])).toEqual([
    ['web-1', 'leave'],
    ['web-2', 'operator'],
  ]);
});

test('a node that left without a leader gets its event with the time of the leave', async () => {
  harness.alive('web-1');
  const sinceMs = clock.wallMs();
  gossip.setMember('web-1', { state: 'left', sinceMs });
  await clock.settleFor(20_000);
  reconcile.start(term.signal);
  await clock.settleFor(1_000);
  expect(harness.events.at(-1)).toMatchObject({
    Kind: 'node.left',
    Cause: 'late',
    ObservedAt: new Date(sinceMs).toISOString(),
  });
});

test('when a name moves to another node id, the previous node has failed', async () => {
  harness.alive('web-1', 'old');
  harness.newEvents();
  gossip.setMember('web-1', { id: 'new' });
  reconcile.start(term.signal);
  await clock.settleFor(1_000);
  expect(harness.newEvents()).toEqual(['node.failed alive>failed', 'node.recovered failed>alive']);
  expect(harness.fsm.state.catalog.node('web-1')).toMatchObject({ id: 'new', life: 2 });
});

test('a failed node is reaped after 72 hours', async () => {
  harness.elapsedMs = clock.nowMs();
  harness.alive('web-1');
  harness.failed('web-1');
  reconcile.start(term.signal);
  await clock.settleFor(71 * hourMs);
  expect(harness.fsm.state.catalog.node('web-1')?.state).toBe('failed');
  await clock.settleFor(2 * hourMs);
  expect(harness.fsm.state.catalog.node('web-1')).toBeUndefined();
  expect(harness.events.at(-1)).toMatchObject({ Kind: 'node.reaped', Cause: 'reap' });
});

test('a node that no member knows fails after a minute', async () => {
  harness.alive('web-1');
  reconcile.start(term.signal);
  await clock.settleFor(59_000);
  expect(proposed).toEqual([]);
  await clock.settleFor(2_000);
  expect(harness.events.at(-1)).toMatchObject({ Kind: 'node.failed', Node: 'web-1' });
});

test('a proposal that was rejected, as during a leadership transfer, is repeated after 2 s', async () => {
  isDeposed = true;
  gossip.setMember('web-1');
  reconcile.start(term.signal);
  await clock.settleFor(1_900);
  expect(proposed).toHaveLength(1);
  isDeposed = false;
  await clock.settleFor(2_000);
  expect(harness.newEvents()).toEqual(['node.joined >alive']);
});

test('an agent is added to the catalog before its journal is applied', async () => {
  harness.journal('web-1', [put(1, checkOf('http'))]);
  harness.commit({ kind: 'node.left', v: 1, node: 'web-1', life: 1, cause: 'leave' });
  gossip.setMember('web-1', { state: 'left' });
  reconcile.start(term.signal);
  await reconcile.ensureNode(identityOf('web-1'));
  expect(harness.fsm.state.catalog.node('web-1')?.state).toBe('left');
  gossip.setMember('web-1', { state: 'alive' });
  await reconcile.ensureNode(identityOf('web-1'));
  expect(harness.fsm.state.catalog.node('web-1')?.state).toBe('alive');
});

test('gossip changes an external node only when an agent has its name', async () => {
  const node = {
    name: 'db',
    id: '',
    address: '10.1.0.1',
    datacenter: 'dc1',
    taggedAddresses: null,
    meta: null,
  };
  const body = { kind: 'catalog.register' as const, v: 1 as const, service: null, checks: [] };
  harness.commit({ ...body, node: { ...node, skipUpdate: false } });
  reconcile.start(term.signal);
  await clock.settleFor(200_000);
  expect(proposed).toEqual([]);
  gossip.setMember('db');
  await clock.settleFor(0);
  expect(harness.fsm.state.catalog.node('db')).toMatchObject({ external: false, id: 'id-db' });
});

test('a renamed node is added as soon as its old name has failed', async () => {
  reconcile.start(term.signal);
  gossip.setMember('old');
  await clock.settleFor(1_000);
  gossip.setMember('new', { id: 'id-old' });
  await clock.settleFor(5_000);
  expect(harness.fsm.state.catalog.node('new')).toBeUndefined();
  gossip.setMember('old', { state: 'failed' });
  await clock.settleFor(1_000);
  expect(harness.fsm.state.catalog.node('new')).toMatchObject({ id: 'id-old', state: 'alive' });
  expect(harness.fsm.state.catalog.node('old')).toBeUndefined();
});

test('a failure before there was a leader has the time at which gossip saw it', async () => {
  harness.alive('web-1');
  const sinceMs = clock.wallMs();
  gossip.setMember('web-1', { state: 'failed', sinceMs });
  await clock.settleFor(60_000);
  reconcile.start(term.signal);
  await clock.settleFor(1_000);
  expect(harness.events.at(-1)).toMatchObject({
    Kind: 'node.failed',
    ObservedAt: new Date(sinceMs).toISOString(),
  });
});

test('other members report failures that this leader did not see', async () => {
  for (const name of ['failed', 'left', 'up', 'reused']) harness.alive(name);
  await clock.settleFor(60_000);
  const report = { agoMs: 20_000, from: 'db-1' };
  gossip.reports = [
    { ...report, name: 'failed', id: 'id-failed', state: 'failed' },
    { ...report, name: 'left', id: 'id-left', state: 'left' },
    { ...report, name: 'up', id: 'id-up', state: 'failed' },
    { ...report, name: 'up', id: 'id-up', state: 'alive', agoMs: 500, from: 'db-2' },
    { ...report, name: 'reused', id: 'id-of-another-host', state: 'failed' },
  ];
  reconcile.start(term.signal);
  await clock.settleFor(3_000);
  const stateOf = (name: string) => harness.fsm.state.catalog.node(name)?.state;
  expect(['failed', 'left', 'up', 'reused'].map(stateOf)).toEqual(['failed', 'left', 'alive', 'alive']);
  expect(harness.events.find(({ Kind }) => Kind === 'node.failed')).toMatchObject({
    Node: 'failed',
    Cause: 'late',
    ObservedAt: new Date(clock.wallMs() - 3_000 - 20_000).toISOString(),
  });
});

test.each(['failed', 'left'] as const)(
  'a new leader that missed the return of a %s node asks other members and writes no event (system seed 6104)',
  async (state) => {
    const report = { name: 'web-1', id: 'id-web-1', agoMs: 0, from: 'web-2' };
    harness.commit({ kind: 'node.alive', v: 1, identity: identityOf('web-1'), incarnation: 2 });
    gossip.setMember('web-1', { state, incarnation: 1, sinceMs: 0 });
    gossip.reports = [{ ...report, state: 'alive' }];
    reconcile.start(term.signal);
    await clock.settleFor(10_000);
    expect(proposed).toEqual([]);
    gossip.reports = [{ ...report, state }];
    await clock.settleFor(3_000);
    expect(proposed).toEqual([`node.${state}`]);
  },
);

test('a new leader that missed the failure of a node does not report it as recovered', async () => {
  const report = { name: 'web-1', id: 'id-web-1', agoMs: 0, from: 'web-2' };
  harness.alive('web-1');
  harness.failed('web-1');
  gossip.setMember('web-1', { sinceMs: 0 });
  gossip.reports = [{ ...report, state: 'failed' }];
  reconcile.start(term.signal);
  await clock.settleFor(10_000);
  expect(proposed).toEqual([]);
  gossip.reports = [{ ...report, state: 'alive' }];
  await clock.settleFor(3_000);
  expect(proposed).toEqual(['node.alive']);
});

test('an agent that gives up a copied node id has not failed, and the other agent gets the id (system seed 8021)', async () => {
  harness.alive('web-1');
  harness.newEvents();
  gossip.setMember('web-1');
  gossip.setMember('web-2', { id: 'id-web-1' });
  reconcile.start(term.signal);
  gossip.setMember('web-1', { id: 'new', copyOf: 'id-web-1' });
  await clock.settleFor(1_000);
  expect(harness.newEvents()).toEqual(['node.reaped alive>', 'node.joined >alive', 'node.joined >alive']);
  expect(harness.fsm.state.catalog.nodes().map(({ id }) => id)).toEqual(['new', 'id-web-1']);
});

test('a new leader accepts no journal before it has compared the nodes (system seed 8037)', async () => {
  await expect(reconcile.ensureNode(identityOf('web-1'))).rejects.toMatchObject({ code: 'NO_LEADER' });
});
