import { beforeEach, expect, test } from 'vitest';
import type { NodeAbsence } from '../../../proto/rpc.ts';
import { MissedAbsences } from '../../../server/leader/missed-absences.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { checkOf, FsmHarness, put } from '../fsm-harness.ts';

let term: AbortController;
let clock: VirtualClock;
let harness: FsmHarness;
let absences: MissedAbsences;

/** A server that has run for an hour and has just become leader. */
beforeEach(async () => {
  term = new AbortController();
  clock = new VirtualClock();
  harness = new FsmHarness();
  harness.timeMs = clock.wallMs();
  harness.alive('web');
  absences = new MissedAbsences({
    clock,
    state: () => harness.fsm.state,
    propose: async (body) => void harness.commit(body),
  });
  await clock.settleFor(3_600_000);
  harness.newEvents();
});

function absenceOf(goneAgoMs: number, returnedAgoMs: number): NodeAbsence {
  return {
    node: 'web',
    nodeId: 'id-web',
    state: 'failed',
    goneAgoMs,
    returnedAgoMs,
    evidence: { reason: 'silence' },
  };
}

const agoOf = (text: string) => clock.wallMs() - Date.parse(text);

test('an absence before this server led becomes two events with their own times', async () => {
  absences.start(term.signal);
  await absences.receive([absenceOf(60_000, 20_000)], true);
  const [failed, recovered] = harness.events;
  expect(failed).toMatchObject({
    Kind: 'node.failed',
    Cause: 'late',
    Evidence: { reason: 'silence' },
    Life: 1,
  });
  expect(recovered).toMatchObject({ Kind: 'node.recovered', Cause: 'late', Life: 2 });
  expect([agoOf(failed!.ObservedAt), agoOf(recovered!.ObservedAt)]).toEqual([60_000, 20_000]);
  expect(harness.fsm.state.catalog.node('web')).toMatchObject({ state: 'alive', life: 2 });
});

test('a node that left and rejoined loses its rows and gets them back', async () => {
  harness.journal('web', [put(1, checkOf('http'))]);
  harness.newEvents();
  absences.start(term.signal);
  await absences.receive([{ ...absenceOf(60_000, 20_000), state: 'left', evidence: null }], true);
  expect(harness.events.slice(-3).map(({ Cause, ObservedAt }) => [Cause, agoOf(ObservedAt)])).toEqual([
    ['late', 60_000],
    ['late', 20_000],
    ['late', 20_000],
  ]);
  expect(harness.newEvents()).toEqual([
    'node.left alive>left',
    'node.joined left>alive',
    'check.added >passing',
  ]);
  expect(harness.fsm.state.catalog.check('web', 'http')?.status).toBe('passing');
});

test('reports of several agents emit each event once', async () => {
  absences.start(term.signal);
  const [first, second] = [absenceOf(60_000, 50_000), absenceOf(40_000, 20_000)];
  await absences.receive([second], true);
  await absences.receive([absenceOf(59_500, 49_000), absenceOf(40_700, 20_300)], true);
  await absences.receive([first, second], true);
  expect(harness.newEvents()).toHaveLength(4);
});

test('an absence that an earlier leader wrote is not written again', async () => {
  harness.timeMs = clock.wallMs();
  harness.failed('web');
  harness.alive('web');
  await clock.settleFor(30_000);
  harness.newEvents();
  absences.start(term.signal);
  await absences.receive([absenceOf(30_000, 28_000)], true);
  expect(harness.newEvents()).toEqual([]);
});

test('reports of other agents are ignored for times that this server observed', async () => {
  await expect(absences.receive([absenceOf(60_000, 20_000)], true)).rejects.toThrow();
  absences.start(term.signal);
  await absences.receive([absenceOf(60_000, 20_000)], false);
  await clock.settleFor(60_000);
  await absences.receive([absenceOf(30_000, 20_000)], true);
  expect(harness.newEvents()).toEqual([]);
  await absences.receive([absenceOf(3_660_000, 3_600_000)], false);
  expect(harness.newEvents()).toEqual(['node.failed alive>failed', 'node.recovered failed>alive']);
});

test('nodes that an earlier leader saw alive did not fail, although a server without a network reports it', async () => {
  harness.timeMs = clock.wallMs();
  harness.alive('db');
  harness.newEvents();
  absences = new MissedAbsences({
    clock,
    state: () => harness.fsm.state,
    propose: async (body) => void harness.commit(body),
  });
  absences.start(term.signal);
  await absences.receive([absenceOf(300_000, 1_000)], false);
  await absences.receive([absenceOf(300_000, 1_000)], true);
  expect(harness.newEvents()).toEqual([]);
  await absences.receive([absenceOf(30_000, 1_000)], false);
  expect(harness.newEvents()).toEqual(['node.failed alive>failed', 'node.recovered failed>alive']);
});

test('a failure that is in the log is not written again when this server learned of it much later', async () => {
  harness.timeMs = clock.wallMs();
  harness.failed('web');
  await clock.settleFor(50_000);
  absences.start(term.signal);
  harness.alive('web');
  harness.newEvents();
  await absences.receive([absenceOf(30_000, 10_000)], true);
  expect(harness.newEvents()).toEqual([]);
});
