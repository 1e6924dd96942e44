import { expect, test } from 'vitest';
import { noEvidence } from '../../../../../proto/wording/failure-sentence.ts';
import { declaredBy } from '../../../../proto/failures.ts';
import { checkOf, FsmHarness, identityOf, membershipOf, put } from '../../../fsm-harness.ts';

test('a failure of an earlier life does not affect a node that rejoined', () => {
  const harness = new FsmHarness();
  harness.alive('web-1');
  harness.failed('web-1');
  harness.failed('web-1');
  expect(harness.fsm.state.catalog.check('web-1', 'serfHealth')?.status).toBe('critical');
  harness.alive('web-1');
  harness.failed('web-1', 1);
  expect(harness.events.map((event) => event.Life)).toEqual([1, 1, 2]);
  expect(harness.newEvents()).toEqual([
    'node.joined >alive',
    'node.failed alive>failed',
    'node.recovered failed>alive',
  ]);
  expect(harness.fsm.state.catalog.node('web-1')).toMatchObject({ state: 'alive', life: 2 });
  expect(harness.fsm.state.catalog.check('web-1', 'serfHealth')?.status).toBe('passing');
});

test('a node that leaves loses its checks and keeps its journal revision', () => {
  const harness = new FsmHarness();
  harness.journal('web-1', [put(1, checkOf('http')), put(2, checkOf('disk'))]);
  harness.newEvents();
  harness.commit({ kind: 'node.left', node: 'web-1', life: 1, cause: 'leave' });
  expect(harness.newEvents()).toEqual([
    'check.removed passing>',
    'check.removed passing>',
    'node.left alive>left',
  ]);
  expect(harness.fsm.state.catalog.checksOf('web-1')).toEqual([]);
  harness.alive('web-1');
  expect(harness.newEvents()).toEqual(['node.joined left>alive']);
  expect(harness.journal('web-1', [put(2, checkOf('disk')), put(3, checkOf('disk'))]).revision).toBe(3);
  expect(harness.newEvents()).toEqual(['check.added >passing']);
});

test('a server that leaves keeps its services and checks', () => {
  const harness = new FsmHarness();
  harness.alive('s1');
  harness.journal('s1', [put(1, checkOf('disk'))]);
  harness.commit({ kind: 'node.left', node: 's1', life: 1, cause: 'leave' });
  const { catalog } = harness.fsm.state;
  expect(catalog.checksOf('s1').map((check) => [check.id, check.status])).toEqual([
    ['disk', 'passing'],
    ['serfHealth', 'critical'],
  ]);
  expect(catalog.servicesOf('s1').map((service) => service.id)).toEqual(['consul']);
});

test('late evidence refers to the failure', () => {
  const harness = new FsmHarness();
  harness.alive('web-1');
  harness.failed('web-1');
  harness.commit({ kind: 'node.evidence', node: 'web-1', life: 1, evidence: declaredBy('web-3') });
  harness.commit({ kind: 'node.evidence', node: 'web-1', life: 9, evidence: declaredBy('web-3') });
  expect(harness.events.slice(1)).toMatchObject([
    { Kind: 'node.failed', Offset: 2, Evidence: declaredBy('web-2'), Cause: 'probe' },
    { Kind: 'node.evidence', Ref: 2, Evidence: declaredBy('web-3') },
  ]);
  expect(harness.events).toHaveLength(3);
});

test('reaping removes a failed node but no running node and no server', () => {
  const harness = new FsmHarness();
  for (const node of ['web-1', 's1']) {
    harness.alive(node);
    harness.commit({ kind: 'node.reap', node, life: 1 });
    harness.failed(node);
    harness.commit({ kind: 'node.reap', node, life: 1 });
  }
  expect(harness.fsm.state.catalog.names()).toEqual(['s1']);
  expect(harness.events.filter((event) => event.Kind === 'node.reaped')).toMatchObject([
    { Node: 'web-1', From: 'failed', To: '', Cause: 'reap' },
  ]);
});

test('the name of a failed node can be used by another node id', () => {
  const harness = new FsmHarness();
  harness.journal('web-1', [put(1, checkOf('http'))]);
  expect(harness.alive('web-1', 'another').error?.code).toBe('NAME_TAKEN');
  expect(harness.alive('web-1').error).toBeNull();
  harness.failed('web-1');
  harness.newEvents();
  expect(harness.alive('web-1', 'another').error).toBeNull();
  expect(harness.newEvents()).toEqual(['check.removed passing>', 'node.recovered failed>alive']);
  const { catalog } = harness.fsm.state;
  expect(catalog.node('web-1')).toMatchObject({ id: 'another', life: 2, journalId: '', revision: 0 });
  expect(catalog.check('web-1', 'http')).toBeUndefined();
  expect(catalog.nodeById('id-web-1')).toBeUndefined();
});

test('a renamed node keeps its journal, and the old name is removed', () => {
  const harness = new FsmHarness();
  harness.journal('web-1', [put(1, checkOf('http'))]);
  expect(harness.alive('shop', 'id-web-1').error?.code).toBe('NAME_TAKEN');
  harness.failed('web-1');
  harness.newEvents();
  harness.alive('shop', 'id-web-1');
  expect(harness.newEvents()).toEqual([
    'check.removed passing>',
    'node.reaped failed>',
    'node.joined >alive',
  ]);
  expect(harness.fsm.state.catalog.node('shop')).toMatchObject({ journalId: 'journal-web-1', revision: 1 });
});

test('a changed address emits no event', () => {
  const harness = new FsmHarness();
  harness.alive('web-1');
  harness.newEvents();
  const identity = { ...identityOf('web-1'), address: '10.0.0.9' };
  harness.commit({ kind: 'node.alive', identity, incarnation: 4 });
  expect(harness.newEvents()).toEqual([]);
  expect(harness.fsm.state.catalog.node('web-1')).toMatchObject({
    address: '10.0.0.9',
    incarnation: 4,
    life: 1,
  });
});

test('membership changes emit events with node names', () => {
  const harness = new FsmHarness();
  harness.alive('s2');
  harness.commitMembership(membershipOf(['id-s1'], ['id-s2']));
  harness.commitMembership(membershipOf(['id-s1', 'id-s2']));
  expect(harness.fsm.state.catalog.service('s2', 'consul')).toMatchObject({ port: 8300, meta: {} });
  harness.commitMembership(membershipOf(['id-s1']));
  expect(harness.events.slice(1).map((event) => [event.Kind, event.Node])).toEqual([
    ['service.registered', 's2'],
    ['server.added', 's2'],
    ['service.deregistered', 's2'],
    ['server.removed', 's2'],
  ]);
  expect(harness.fsm.state.catalog.service('s2', 'consul')).toBeUndefined();
});

test('removing a server that left also removes its services and checks', () => {
  const remove = (harness: FsmHarness) => harness.commitMembership(membershipOf(['id-s1']));
  const leave = (harness: FsmHarness) =>
    harness.commit({ kind: 'node.left', node: 's2', life: 1, cause: 'leave' });
  for (const steps of [
    [leave, remove],
    [remove, leave],
  ]) {
    const harness = new FsmHarness();
    harness.alive('s1');
    harness.alive('s2');
    harness.commitMembership(membershipOf(['id-s1', 'id-s2']));
    for (const step of steps) step(harness);
    const { catalog, index } = harness.fsm.state;
    expect(catalog.checksOf('s2')).toEqual([]);
    const nodes = harness.query({ of: 'nodes' });
    expect([nodes.rows.nodes.map(({ name }) => name), nodes.index]).toEqual([['s1'], index]);
  }
});

test('node.alive after the first journal of an agent keeps its node metadata', () => {
  const harness = new FsmHarness();
  const identity = { ...identityOf('web-1'), meta: { rack: '4' } };
  harness.commit({ kind: 'journal', identity, journalId: 'j', records: [] });
  harness.alive('web-1');
  expect(harness.fsm.state.catalog.node('web-1')?.meta).toEqual({ rack: '4' });
});

test('a failure has its sentence and one shape of evidence, whatever an agent has sent, and serfHealth keeps the output of Consul', () => {
  const harness = new FsmHarness();
  const sent = { a: declaredBy('web-2'), b: null, c: { Reason: 'refused', Gossip: 7 } };
  for (const [node, evidence] of Object.entries(sent)) {
    harness.alive(node);
    harness.commit({ kind: 'node.failed', node, life: 1, evidence });
  }
  const unknown = { Output: 'The agent did not run, or could not be reached.', Evidence: noEvidence };
  expect(harness.events.filter(({ Kind }) => Kind === 'node.failed')).toMatchObject([
    { Output: 'web-2 got no answer from 10.0.0.1:8301; no other agent confirmed it.', Evidence: sent.a },
    unknown,
    unknown,
  ]);
  expect(harness.fsm.state.catalog.checksOf('a')).toMatchObject([
    { output: 'Agent not live or unreachable' },
  ]);
});
