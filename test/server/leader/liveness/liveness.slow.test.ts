import { beforeEach, expect, test } from 'vitest';
import { ExpectedError } from '../../../../proto/errors.ts';
import type { NodeProbe, Observation } from '../../../../proto/rpc/rpc.ts';
import { builtInChecks, builtInRow } from '../../../../proto/schema/built-in-checks.ts';
import type { LivenessContext } from '../../../../server/leader/liveness/context.ts';
import { Liveness } from '../../../../server/leader/liveness/liveness.ts';
import type { CommandBody } from '../../../../server/state/fsm/command.ts';
import { declaredBy } from '../../../proto/failures.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { applicant, joinTokenOf, tokenFields } from '../../api/enrollment/fixtures.ts';
import { FakeGossip } from '../../fakes.ts';
import { checkOf, FsmHarness, identityOf, put } from '../../fsm-harness.ts';
import { addEnrolled, contextOf, observed } from './fixtures.ts';

const hourMs = 60 * 60 * 1000;

let term: AbortController;
let clock: VirtualClock;
let gossip: FakeGossip;
let harness: FsmHarness;
let proposed: string[];
/** While set, this server is no leader and every proposal fails. */
let isDeposed: boolean;
let liveness: Liveness;
/** By node: what the pings of s1, s2 and s3 return, or why a server does not reply. */
let results: Record<string, ReadonlyArray<NodeProbe['result'] | 'down' | 'paused'>>;

beforeEach(() => {
  term = new AbortController();
  clock = new VirtualClock();
  gossip = new FakeGossip();
  harness = new FsmHarness();
  proposed = [];
  isDeposed = false;
  results = {};
  harness.wallMs = clock.wallMs() - hourMs;
});

function lead(overrides: Partial<LivenessContext> = {}): void {
  const context = { ...contextOf(clock, harness, gossip), ...overrides };
  const probe: typeof context.probe = async (server, params, timeoutMs) => {
    const result = results[params.node]?.[context.voters().indexOf(server)];
    if (result === 'down') throw new ExpectedError('CONNECTION_LOST');
    if (result === 'paused') await new Promise(() => {});
    if (result === 'timeout') await new Promise<void>((resolve) => clock.after(1_000, resolve));
    const answer = await context.probe(server, params, timeoutMs);
    return result === undefined || result === 'paused' ? answer : { ...answer, result };
  };
  liveness = new Liveness({ ...context, propose, probe }, term.signal);
}

function report(fields: Partial<Observation> & { node: string }): void {
  liveness.observe([observed(fields.node, fields)]);
}

async function propose(body: CommandBody): Promise<void> {
  proposed.push(body.kind);
  await Promise.resolve();
  if (isDeposed) throw new ExpectedError('NOT_LEADER');
  harness.clusterMs = clock.nowMs();
  harness.commit(body);
}

test('a new leader compares all nodes at once', async () => {
  harness.alive('web-1');
  harness.alive('web-2');
  harness.newEvents();
  gossip.setMember('web-1', { state: 'failed' });
  gossip.setMember('web-2');
  gossip.setMember('web-3');
  lead();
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
  lead();
  await clock.settleFor(1_000);
  expect(harness.fsm.state.catalog.node('web-1')?.state).toBe('alive');
  gossip.setMember('web-1', { state: 'failed' });
  await clock.settleFor(1_000);
  expect(harness.events.at(-1)).toMatchObject({ Kind: 'node.failed', Node: 'web-1' });
});

test('a stopping server that becomes leader does not add its own node again', async () => {
  harness.alive('server-1');
  lead();
  gossip.setMember('server-1', { state: 'left' });
  await clock.settleFor(1_000);
  gossip.setMember('server-1', { state: 'leaving' });
  await clock.settleFor(1_000);
  expect(harness.fsm.state.catalog.node('server-1')?.state).toBe('left');
});

test('a server that is not leader writes nothing', async () => {
  lead();
  term.abort();
  gossip.setMember('web-1');
  await clock.settleFor(120_000);
  expect(proposed).toEqual([]);
});

test('a failure waits a moment for the evidence', async () => {
  harness.alive('web-1');
  lead();
  gossip.setMember('web-1', { state: 'failed' });
  await clock.settleFor(200);
  expect(proposed).toEqual([]);
  report({
    node: 'web-1',
    nodeId: 'id-web-1',
    incarnation: 1,
    evidence: declaredBy('web-2'),
  });
  await clock.settleFor(1);
  expect(harness.events.at(-1)).toMatchObject({ Kind: 'node.failed', Evidence: declaredBy('web-2') });
});

test('late evidence becomes an event that refers to the failure', async () => {
  harness.alive('web-1');
  lead();
  gossip.setMember('web-1', { state: 'failed' });
  await clock.settleFor(301);
  expect(harness.events.at(-1)).toMatchObject({
    Kind: 'node.failed',
    Evidence: { Reason: 'refused', Address: '10.0.0.1', Witnesses: ['s1', 's2', 's3'] },
    Offset: 2,
  });
  const dossier = { node: 'web-1', nodeId: 'id-web-1', incarnation: 1, evidence: declaredBy('web-2') };
  report(dossier);
  await clock.settleFor(1);
  expect(harness.events.at(-1)).toMatchObject({
    Kind: 'node.evidence',
    Ref: 2,
    Evidence: declaredBy('web-2'),
  });
});

test('evidence of the local agent and early evidence need no waiting', async () => {
  harness.alive('web-1');
  harness.alive('web-2');
  lead();
  report({ node: 'web-2', nodeId: 'id-web-2', incarnation: 1, evidence: declaredBy('early') });
  gossip.setMember('web-1', { state: 'failed' }, declaredBy('own'));
  gossip.setMember('web-2', { state: 'failed' });
  await clock.settleFor(0);
  const evidence = harness.events.slice(2).map((event) => [event.Kind, event.Evidence]);
  expect(evidence).toEqual([
    ['node.failed', declaredBy('own')],
    ['node.failed', declaredBy('early')],
  ]);
});

test('a node that refutes while the evidence is awaited is not marked as failed', async () => {
  harness.alive('web-1');
  lead();
  gossip.setMember('web-1', { state: 'failed' });
  await clock.settleFor(100);
  gossip.setMember('web-1', { state: 'alive', incarnation: 2 });
  report({ node: 'web-1', nodeId: 'id-web-1', incarnation: 1, evidence: 'x' });
  await clock.settleFor(1_000);
  expect(proposed).toEqual([]);
});

test('evidence alone does not mark a node as failed', async () => {
  harness.alive('web-1');
  gossip.setMember('web-1');
  lead();
  report({ node: 'web-1', nodeId: 'id-web-1', incarnation: 1, evidence: 'x' });
  await clock.settleFor(1_000);
  expect(proposed).toEqual([]);
});

test('a second failure during the first proposal is not lost', async () => {
  harness.alive('web-1');
  lead();
  gossip.setMember('web-1', { state: 'failed' }, declaredBy('first'));
  gossip.setMember('web-1', { state: 'alive', incarnation: 2 });
  await clock.settleFor(0);
  gossip.setMember('web-1', { state: 'failed' }, declaredBy('second'));
  await clock.settleFor(1_000);
  expect(harness.fsm.state.catalog.node('web-1')?.state).toBe('failed');
  expect(harness.events.at(-1)?.Evidence).toEqual(declaredBy('second'));
});

test('a leave is not a failure, and gossip does not retire a failed node', async () => {
  harness.alive('web-1');
  harness.alive('web-2');
  harness.failed('web-2');
  lead();
  gossip.setMember('web-1', { state: 'leaving' });
  gossip.setMember('web-1', { state: 'left' });
  await clock.settleFor(1);
  gossip.setMember('web-2', { state: 'left' });
  await clock.settleFor(1_000);
  const left = harness.events.filter((event) => event.Kind === 'node.left');
  expect(left.map((event) => [event.Node, event.Cause])).toEqual([['web-1', 'leave']]);
});

test('a node that left without a leader gets its event with the time of the leave', async () => {
  harness.alive('web-1');
  const sinceWallMs = clock.wallMs();
  gossip.setMember('web-1', { state: 'left', sinceWallMs });
  await clock.settleFor(20_000);
  lead();
  await clock.settleFor(1_000);
  expect(harness.events.at(-1)).toMatchObject({
    Kind: 'node.left',
    Cause: 'late',
    ObservedAt: new Date(sinceWallMs).toISOString(),
  });
});

test.each([
  ['before the election', { fromAgoMs: 11_000 }, 'node.left'],
  ['before the election and an earlier return', { fromAgoMs: 2 * hourMs }, 'node.failed'],
  ['before the election, and has refuted that', { fromAgoMs: 11_000, incarnation: 0 }, 'node.failed'],
  ['long after the election, without telling the leader', { fromAgoMs: 1_000 }, 'node.failed'],
])('a silent node that another server has heard announce a leave %s', async (_, fields, kind) => {
  harness.alive('web-1');
  gossip.setMember('web-1');
  lead();
  await clock.settleFor(10_000);
  results['web-1'] = ['refused', 'refused', 'refused'];
  gossip.setMember('web-1', { state: 'suspect' });
  report({ node: 'web-1', observer: 's2', state: 'leaving', ...fields });
  gossip.setMember('web-1', { state: 'failed' }, declaredBy('s1'));
  await clock.settleFor(1_000);
  expect(harness.events.at(-1)).toMatchObject({ Kind: kind, Node: 'web-1' });
});

test('a replaced leader passes an announced leave that it could not log to the next leader', async () => {
  const passedOn: Observation[] = [];
  harness.alive('web-1');
  gossip.setMember('web-1');
  lead({ reportToLeader: async (observations) => passedOn.push(...observations) });
  await clock.settleFor(10_000);
  harness.newEvents();
  // Gossip is blocked, so only this leader learns of the leave.
  isDeposed = true;
  results['web-1'] = ['refused', 'refused', 'refused'];
  report({ node: 'web-1', observer: 'web-1', state: 'left' });
  await clock.settleFor(500);
  term.abort();
  await clock.settleFor(500);
  expect(harness.newEvents()).toEqual([]);

  term = new AbortController();
  isDeposed = false;
  lead();
  liveness.observe(passedOn);
  gossip.setMember('web-1', { state: 'failed' }, declaredBy('s1'));
  await clock.settleFor(5_000);
  expect(harness.newEvents()).toEqual(['node.left alive>left']);
});

test('when a name moves to another node id, the previous node has failed', async () => {
  harness.alive('web-1', 'old');
  harness.newEvents();
  gossip.setMember('web-1', { id: 'new' });
  lead();
  await clock.settleFor(1_000);
  expect(harness.newEvents()).toEqual(['node.failed alive>failed', 'node.recovered failed>alive']);
  expect(harness.fsm.state.catalog.node('web-1')).toMatchObject({ id: 'new', life: 2 });
});

test('a failed node is reaped after 72 hours', async () => {
  harness.clusterMs = clock.nowMs();
  harness.alive('web-1');
  harness.failed('web-1');
  lead();
  await clock.settleFor(71 * hourMs);
  expect(harness.fsm.state.catalog.node('web-1')?.state).toBe('failed');
  await clock.settleFor(2 * hourMs);
  expect(harness.fsm.state.catalog.node('web-1')).toBeUndefined();
  expect(harness.events.at(-1)).toMatchObject({ Kind: 'node.reaped', Cause: 'reap' });
});

test('a node that no member knows fails after a minute', async () => {
  harness.alive('web-1');
  lead();
  await clock.settleFor(59_000);
  expect(proposed).toEqual([]);
  await clock.settleFor(2_000);
  expect(harness.events.at(-1)).toMatchObject({ Kind: 'node.failed', Node: 'web-1' });
});

test('a proposal that was rejected, as during a leadership transfer, is repeated after 2 s', async () => {
  isDeposed = true;
  gossip.setMember('web-1');
  lead();
  await clock.settleFor(1_900);
  expect(proposed).toHaveLength(1);
  isDeposed = false;
  await clock.settleFor(2_000);
  expect(harness.newEvents()).toEqual(['node.joined >alive']);
});

test('an agent is added to the catalog before its journal is applied', async () => {
  harness.journal('web-1', [put(1, checkOf('http'))]);
  harness.commit({ kind: 'node.left', node: 'web-1', life: 1, cause: 'leave' });
  gossip.setMember('web-1', { state: 'left' });
  lead();
  await liveness.ensureNode(identityOf('web-1'));
  expect(harness.fsm.state.catalog.node('web-1')?.state).toBe('left');
  gossip.setMember('web-1', { state: 'alive' });
  await liveness.ensureNode(identityOf('web-1'));
  expect(harness.fsm.state.catalog.node('web-1')?.state).toBe('alive');
});

test('the last call of a new agent that has just left is refused, but not a call that shows that the agent runs again', async () => {
  gossip.setMember('web-1', { state: 'left', sinceWallMs: clock.wallMs() });
  lead();
  await clock.settleFor(4_000);
  await expect(liveness.ensureNode(identityOf('web-1'))).rejects.toMatchObject({ code: 'BUSY' });
  await clock.settleFor(30_000);
  await expect(liveness.ensureNode(identityOf('web-1'))).resolves.toBeUndefined();
});

test.each(['left', 'failed'])(
  'the node id of an agent that has %s moves to another name only when the agent calls',
  async (state) => {
    harness.journal('web-1', [put(1, checkOf('http'))]);
    if (state === 'failed') harness.failed('web-1');
    else harness.commit({ kind: 'node.left', node: 'web-1', life: 1, cause: 'leave' });
    gossip.setMember('web-0', { id: 'id-web-1' });
    lead();
    await clock.settleFor(5_000);
    expect(proposed).toEqual([]);
    await liveness.ensureNode({ ...identityOf('web-0'), nodeId: 'id-web-1' });
    expect(harness.fsm.state.catalog.nodeById('id-web-1')).toMatchObject({ name: 'web-0', state: 'alive' });
  },
);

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
  lead();
  await clock.settleFor(200_000);
  expect(proposed).toEqual([]);
  gossip.setMember('db');
  await clock.settleFor(0);
  expect(harness.fsm.state.catalog.node('db')).toMatchObject({ external: false, id: 'id-db' });
});

test('a renamed node is added as soon as its old name has failed', async () => {
  lead();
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
  const sinceWallMs = clock.wallMs();
  gossip.setMember('web-1', { state: 'failed', sinceWallMs });
  await clock.settleFor(60_000);
  lead();
  await clock.settleFor(1_000);
  expect(harness.events.at(-1)).toMatchObject({
    Kind: 'node.failed',
    ObservedAt: new Date(sinceWallMs).toISOString(),
  });
});

test('other members report failures that this leader did not see', async () => {
  for (const name of ['failed', 'left', 'up', 'reused']) harness.alive(name);
  await clock.settleFor(60_000);
  const fromAgoMs = 20_000;
  gossip.reports = [
    observed('failed', { fromAgoMs }),
    observed('left', { fromAgoMs, state: 'left' }),
    observed('up', { fromAgoMs }),
    observed('reused', { fromAgoMs, nodeId: 'id-of-another-host' }),
  ];
  results.up = ['answered'];
  lead();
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
  'a new leader that missed the return of a %s node probes it and writes no event',
  async (state) => {
    harness.commit({ kind: 'node.alive', identity: identityOf('web-1'), incarnation: 2 });
    gossip.setMember('web-1', { state, incarnation: 1, sinceWallMs: 0 });
    results['web-1'] = ['answered'];
    lead();
    await clock.settleFor(10_000);
    expect(proposed).toEqual([]);
    results = {};
    await clock.settleFor(7_000);
    // The old leave says nothing about why the node is silent now.
    expect(proposed).toEqual(['node.failed']);
  },
);

test('a new leader that missed the failure of a node does not report it as recovered', async () => {
  harness.alive('web-1');
  harness.failed('web-1');
  gossip.setMember('web-1', { sinceWallMs: 0 });
  results['web-1'] = ['timeout', 'timeout', 'timeout'];
  lead();
  await clock.settleFor(10_000);
  expect(proposed).toEqual([]);
  results['web-1'] = ['answered'];
  await clock.settleFor(3_000);
  expect(proposed).toEqual(['node.alive']);
});

test('an agent that gives up a copied node id has not failed, and the other agent gets the id', async () => {
  harness.alive('web-1');
  harness.newEvents();
  gossip.setMember('web-1');
  gossip.setMember('web-2', { id: 'id-web-1' });
  lead();
  gossip.setMember('web-1', { id: 'new', copyOf: 'id-web-1' });
  await clock.settleFor(1_000);
  expect(harness.newEvents()).toEqual(['node.reaped alive>', 'node.joined >alive', 'node.joined >alive']);
  expect(harness.fsm.state.catalog.nodes().map(({ id }) => id)).toEqual(['new', 'id-web-1']);
});

const stateOf = (node: string) => harness.fsm.state.catalog.node(node)?.state;

test.each([
  [['timeout', 'answered', 'answered'], 'alive'],
  [['refused', 'refused', 'answered'], 'alive'],
  [['refused', 'refused', 'connected'], 'alive'],
  [['timeout', 'down', 'paused'], 'alive'],
  [['timeout', 'timeout', 'down'], 'failed'],
  [['refused', 'paused', 'timeout'], 'failed'],
  [['timeout', 'left', 'left'], 'left'],
] as const)('a node that has failed in gossip, with the probes %j, is %s', async (probes, state) => {
  harness.alive('web-1');
  results['web-1'] = probes;
  gossip.setMember('web-1', { state: 'failed' });
  lead();
  await clock.settleFor(state === 'alive' ? 30_000 : 3_000);
  expect(stateOf('web-1')).toBe(state);
});

test('a node that misses one verification, as under packet loss, does not fail', async () => {
  harness.alive('web-1');
  results['web-1'] = ['timeout', 'timeout', 'down'];
  gossip.setMember('web-1', { state: 'failed' });
  lead();
  await clock.settleFor(500);
  results['web-1'] = ['timeout', 'answered', 'down'];
  await clock.settleFor(30_000);
  expect(stateOf('web-1')).toBe('alive');
});

test('a suspect is verified in advance, and fails only and as soon as gossip says so', async () => {
  harness.alive('web-1');
  gossip.setMember('web-1');
  lead();
  results['web-1'] = ['timeout', 'timeout', 'timeout'];
  gossip.setMember('web-1', { state: 'suspect' });
  await clock.settleFor(10_400);
  expect(proposed).toEqual([]);
  gossip.setMember('web-1', { state: 'failed' }, declaredBy('own'));
  expect(proposed).toEqual(['node.failed']);
});

test('after a wrong failure in gossip, a short silence is ignored, and a real failure is written without the old evidence', async () => {
  harness.alive('web-1');
  results['web-1'] = ['timeout', 'answered', 'answered'];
  lead();
  gossip.setMember('web-1', { state: 'failed', sinceWallMs: clock.wallMs() }, 'wrong');
  for (const result of ['answered', 'timeout', 'answered'] as const) {
    results['web-1'] = ['timeout', result, result];
    await clock.settleFor(2_500);
  }
  expect(proposed).toEqual([]);
  results['web-1'] = ['timeout', 'timeout', 'timeout'];
  await clock.settleFor(8_000);
  expect(harness.events.at(-1)?.Output).toBe('s1, s2, s3 got no answer from 10.0.0.1.');
});

test('a failure is written, once, although the gossip of the leader has the node as alive', async () => {
  harness.alive('web-1');
  gossip.setMember('web-1');
  lead();
  results['web-1'] = ['timeout', 'timeout', 'timeout'];
  report({ node: 'web-1', evidence: 'x' });
  await clock.settleFor(90_000);
  expect(proposed).toEqual(['node.failed']);
});

test.each(['its call', 'a report'])(
  'a node recovers after %s although the leader cannot reach it',
  async (sign) => {
    harness.alive('web-1');
    harness.failed('web-1');
    gossip.setMember('web-1', { state: 'failed', sinceWallMs: 0 });
    lead();
    results['web-1'] = ['timeout', 'answered', 'answered'];
    if (sign === 'its call') void liveness.ensureNode(identityOf('web-1'));
    else report({ node: 'web-1', state: 'alive' });
    await clock.settleFor(90_000);
    expect(proposed).toEqual(['node.alive']);
  },
);

test.each([{ state: 'left' }, { id: 'forged' }] as const)(
  'the gossip %j changes nothing while the agent answers',
  async (forged) => {
    harness.alive('web-1');
    results['web-1'] = ['timeout', 'connected', 'timeout'];
    gossip.setMember('web-1', forged);
    lead();
    await clock.settleFor(90_000);
    expect(proposed).toEqual([]);
  },
);

test('an exit by error in gossip is a failure with its reason, but only when the agent confirms it', async () => {
  harness.alive('web-1');
  gossip.setMember('web-1');
  lead();
  results['web-1'] = ['answered'];
  gossip.setMember('web-1', { state: 'failed', exitReason: 'disk full' });
  await clock.settleFor(2_000);
  expect(proposed).toEqual([]);
  results['web-1'] = ['left'];
  await clock.settleFor(1_000);
  expect(harness.events.slice(1)).toMatchObject([
    { Kind: 'node.failed', Output: 'The agent has exited with an error: disk full' },
  ]);
});

test('2,000 nodes that fail at once are all written, a limited number at a time', async () => {
  for (let n = 0; n < 2_000; n++) {
    harness.alive(`web-${n}`);
    results[`web-${n}`] = ['timeout', 'timeout', 'timeout'];
    gossip.setMember(`web-${n}`, { state: 'suspect' });
  }
  lead();
  // The suspicion timeout of a cluster of this size.
  await clock.settleFor(13_200);
  for (let n = 0; n < 2_000; n++) gossip.setMember(`web-${n}`, { state: 'failed' });
  await clock.settleFor(1_500);
  expect(proposed.length).toBeGreaterThanOrEqual(160);
  expect(proposed.length).toBeLessThan(1_000);
  await clock.settleFor(12_000);
  expect(proposed).toHaveLength(2_000);
});

test('gossip does not bring a revoked node back, also after it was reaped, but its next enrollment does', async () => {
  const enroll = (key: string) =>
    harness.commit({
      kind: 'enrollment.enroll',
      ...applicant('web-1', 'join', 'client', key),
      ...tokenFields(),
    });
  const state = () => harness.fsm.state.catalog.node('web-1')?.state;
  harness.commit({ kind: 'joinToken.create', token: joinTokenOf('join') });
  enroll('old');
  harness.alive('web-1');
  gossip.setMember('web-1');
  lead();
  harness.commit({ kind: 'node.retire', node: 'web-1', isLeaving: false, evenIfAlive: true });
  gossip.setMember('web-1', { incarnation: 2 });
  await clock.settleFor(180_000);
  expect(state()).toBe('left');
  harness.commit({ kind: 'node.reap', node: 'web-1', life: 1 });
  enroll('new');
  await clock.settleFor(180_000);
  expect(proposed).toEqual([]);
  void liveness.ensureNode(identityOf('web-1'));
  await clock.settleFor(1_000);
  expect(state()).toBe('alive');
});

/** The agent of web-1 has written its journal with its token, and answers no call from now on. */
function leadWithAccessControl(): void {
  harness.alive('web-1');
  harness.journal('web-1', [put(1, checkOf('disk'))]);
  gossip.setMember('web-1');
  lead({ hasAccessControl: true, runHistory: () => Promise.reject(new ExpectedError('NOT_FOUND')) });
}

test.each([
  ['refutes the suspicion at once', [{ state: 'suspect' }, { state: 'alive', incarnation: 2 }]],
  ['announces another address for it', [{ host: '10.9.9.9', incarnation: 2 }]],
] as const)(
  'with access control, a node that no server reaches fails although a member %s',
  async (_, changes) => {
    leadWithAccessControl();
    results['web-1'] = ['timeout', 'timeout', 'timeout'];
    for (const change of changes) gossip.setMember('web-1', change);
    await clock.settleFor(55_000);
    expect(harness.fsm.state.catalog.node('web-1')?.state).toBe('alive');
    await clock.settleFor(10_000);
    expect(harness.fsm.state.catalog.node('web-1')?.state).toBe('failed');
  },
);

test('with access control, a member that answers pings for a failed node, or takes its name after it was reaped, does not end its problem', async () => {
  leadWithAccessControl();
  gossip.setMember('web-1', { state: 'failed' });
  await clock.settleFor(5_000);
  harness.newEvents();
  gossip.setMember('web-1', { state: 'alive', incarnation: 2 });
  await clock.settleFor(10_000);
  harness.commit({ kind: 'node.reap', node: 'web-1', life: 1 });
  await clock.settleFor(70_000);
  expect(harness.newEvents()).toEqual(['check.removed passing>', 'node.reaped failed>']);
});

test('with access control, the leave that an agent has reported counts also when the servers verify it much later', async () => {
  leadWithAccessControl();
  await clock.settleFor(10_000);
  results['web-1'] = ['timeout', 'down', 'down'];
  report({ node: 'web-1', state: 'left', observer: 'web-1' });
  gossip.setMember('web-1', { state: 'left', sinceWallMs: clock.wallMs() });
  await clock.settleFor(45_000);
  results['web-1'] = ['timeout', 'timeout', 'timeout'];
  await clock.settleFor(10_000);
  expect(harness.fsm.state.catalog.node('web-1')?.state).toBe('left');
});

test('with access control, an agent of Consul joins again after its node was reaped', async () => {
  harness.alive('web-1');
  harness.failed('web-1');
  harness.commit({ kind: 'node.reap', node: 'web-1', life: 1 });
  gossip.setMember('web-1');
  lead({ hasAccessControl: true });
  await clock.settleFor(1_000);
  expect(harness.fsm.state.catalog.node('web-1')?.state).toBe('alive');
});

test.each(['alive', 'left'] as const)(
  'a dead enrolled host from a snapshot fails although gossip says %s',
  async (state) => {
    addEnrolled(harness, 'web-1');
    gossip.setMember('web-1', { state, host: '10.9.9.9' });
    results['web-1'] = ['timeout', 'timeout', 'timeout'];
    lead({ hasAccessControl: true, isAfterRestart: () => false });
    await clock.settleFor(70_000);
    expect(proposed).toEqual(['node.failed']);
  },
);

test.each([
  ['connects after 30 s', 'connected', []],
  ['is dead', 'timeout', ['node.failed']],
] as const)(
  'after a restore, a client agent behind NAT that %s gets a minute',
  async (_, result, expected) => {
    addEnrolled(harness, 'web-1');
    const node = { ...identityOf('web-1'), name: 'web-1', id: 'id-web-1', skipUpdate: true };
    const warning = builtInRow(builtInChecks.reachability, 'warning', 's1 cannot reach web-1');
    const checks = [{ ...warning, node: 'web-1', serviceName: '', serviceTags: [] }];
    harness.commit({ kind: 'catalog.register', node, service: null, checks });
    const exits = () => proposed.filter((kind) => kind.startsWith('node.'));
    gossip.setMember('web-1', { state: 'failed' });
    results['web-1'] = ['timeout', 'timeout', 'timeout'];
    lead({ hasAccessControl: true });
    await clock.settleFor(30_000);
    expect(exits()).toEqual([]);
    results['web-1'] = ['timeout', result, 'timeout'];
    await clock.settleFor(35_000);
    expect(exits()).toEqual(expected);
  },
);

test('nodes that are always urgent do not keep another node from being verified', async () => {
  for (let n = 0; n <= 400; n++) {
    harness.alive(`web-${n}`);
    gossip.setMember(`web-${n}`, { state: n < 400 ? 'failed' : 'suspect' });
  }
  const pinged = new Set<string>();
  lead({
    probe: async (server, { node }) => {
      pinged.add(node);
      await new Promise<void>((resolve) => clock.after(500, resolve));
      return { server, result: 'answered', observation: null };
    },
  });
  await clock.settleFor(3_000);
  expect(pinged.has('web-400')).toBe(true);
});

test('an enrolled host that answers despite a forged exit is pinged only every 2 s', async () => {
  addEnrolled(harness, 'web-1');
  gossip.setMember('web-1', { state: 'failed', exitReason: 'forged' });
  let pings = 0;
  lead({
    voters: () => ['s1'],
    probe: async (server) => {
      pings += 1;
      return { server, result: 'answered', observation: null };
    },
  });
  await clock.settleFor(5_000);
  expect(pings).toBe(3);
});

test('a server that starts late is asked to confirm the leave that it reports', async () => {
  addEnrolled(harness, 'web-1');
  results['web-1'] = ['timeout', 'timeout', 'down'];
  lead({
    hasAccessControl: true,
    isAfterRestart: () => false,
    probe: async (server) => ({
      server,
      result: 'timeout',
      observation: null,
      ...(server === 's3' && { leaveAgoMs: null }),
    }),
  });
  await clock.settleFor(10_500);
  results['web-1'] = ['timeout', 'timeout', 'timeout'];
  report({ node: 'web-1', state: 'left', observer: 's3', fromAgoMs: 60_000 });
  await clock.settleFor(5_000);
  expect(proposed).toEqual(['node.left']);
});

test.each([
  ['after', 'node.left', 0, 0],
  ['after', 'node.left', 1_000, 0],
  ['before', 'node.failed', 0, 10_000],
])(
  'a leave that one server confirmed %s the last answer causes %s if that server replies in %i ms',
  async (_, kind, replyMs, earlierMs) => {
    addEnrolled(harness, 'web-1');
    gossip.setMember('web-1', { state: 'suspect' });
    const stopMs = clock.nowMs() + 3_000;
    lead({
      hasAccessControl: true,
      isAfterRestart: () => false,
      probe: async (server) => {
        if (clock.nowMs() < stopMs) return { server, result: 'answered', observation: null };
        if (server !== 's3') return { server, result: 'refused', observation: null };
        await new Promise<void>((resolve) => clock.after(replyMs, resolve));
        return {
          server,
          result: 'refused',
          observation: null,
          leaveAgoMs: clock.nowMs() - stopMs + earlierMs,
        };
      },
    });
    await clock.settleFor(3_000);
    gossip.setMember('web-1', { state: 'left' });
    await clock.settleFor(10_000);
    expect(proposed).toEqual([kind]);
  },
);

test.each([
  ['left', { startAgoMs: 61_000, contactAgoMs: 59_000 }, 1],
  ['failed', { startAgoMs: 55_000 }, 1],
  ['failed', {}, 0],
  ['unconfirmed', { contactAgoMs: 20_000 }, 1],
])(
  'a host that confirmed a leave a minute ago is %s if other servers know %j and the leave is of life %i',
  async (outcome, known, leaveLife) => {
    addEnrolled(harness, 'web-1');
    gossip.setMember('web-1', { state: 'left' });
    lead({
      hasAccessControl: true,
      isAfterRestart: () => false,
      probe: async (server) => ({
        server,
        result: 'refused',
        observation: null,
        ...(server === 's3' ? { leaveAgoMs: 60_000, leaveLife } : known),
      }),
    });
    await clock.settleFor(10_000);
    const { absentNodes, catalog } = harness.fsm.state;
    expect(absentNodes.get('web-1')?.isUnconfirmed ? 'unconfirmed' : catalog.node('web-1')?.state).toBe(
      outcome,
    );
  },
);
