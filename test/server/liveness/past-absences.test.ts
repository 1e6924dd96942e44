import { beforeEach, expect, test } from 'vitest';
import { ExpectedError } from '../../../proto/errors.ts';
import type { Observation } from '../../../proto/rpc.ts';
import type { LivenessContext } from '../../../server/liveness/context.ts';
import { PastAbsences } from '../../../server/liveness/past-absences.ts';
import { declaredBy } from '../../proto/failures.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { checkOf, FsmHarness, put } from '../fsm-harness.ts';
import { contextOf, observed } from './fixtures.ts';

let context: LivenessContext;
let clock: VirtualClock;
let harness: FsmHarness;
let absences: PastAbsences;

/** A server that has run for an hour and has just become leader. */
beforeEach(async () => {
  clock = new VirtualClock();
  harness = new FsmHarness();
  harness.timeMs = clock.wallMs();
  harness.alive('web');
  context = contextOf(clock, harness);
  await clock.settleFor(3_600_000);
  harness.newEvents();
});

function absenceOf(fromAgoMs: number, untilAgoMs: number): Observation {
  return observed('web', { fromAgoMs, untilAgoMs, evidence: declaredBy('s2') });
}

const agoOf = (text: string) => clock.wallMs() - Date.parse(text);

test('an absence before this server led becomes two events with their own times', async () => {
  absences = new PastAbsences(context);
  await absences.receive([absenceOf(60_000, 20_000)], true);
  const [failed, recovered] = harness.events;
  expect(failed).toMatchObject({
    Kind: 'node.failed',
    Cause: 'late',
    Evidence: declaredBy('s2'),
    Life: 1,
  });
  expect(recovered).toMatchObject({ Kind: 'node.recovered', Cause: 'late', Life: 2 });
  expect([agoOf(failed!.ObservedAt), agoOf(recovered!.ObservedAt)]).toEqual([60_000, 20_000]);
  expect(harness.fsm.state.catalog.node('web')).toMatchObject({ state: 'alive', life: 2 });
});

test('a node that left and rejoined loses its rows and gets them back', async () => {
  harness.journal('web', [put(1, checkOf('http'))]);
  harness.newEvents();
  absences = new PastAbsences(context);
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
  absences = new PastAbsences(context);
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
  absences = new PastAbsences(context);
  await absences.receive([absenceOf(30_000, 28_000)], true);
  expect(harness.newEvents()).toEqual([]);
});

test('reports of other agents are ignored for times that this server observed', async () => {
  absences = new PastAbsences(context);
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
  context = { ...contextOf(clock, harness), uptime: async () => ({ runningMs: 1_000 }) };
  absences = new PastAbsences(context);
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
  absences = new PastAbsences(context);
  harness.timeMs = clock.wallMs();
  harness.alive('web');
  harness.newEvents();
  await absences.receive([absenceOf(30_000, 10_000)], true);
  expect(harness.newEvents()).toEqual([]);
});

test.each([
  ['had a leader', { leaderPeriods: [{ fromAgoMs: 90_000, untilAgoMs: 3_000 }] }],
  ['saw the node alive', { observation: observed('web', { state: 'alive', fromAgoMs: 90_000 }) }],
])('an absence is not written if another server %s at that time', async (_, known) => {
  const probe: typeof context.probe = async (...args) => ({
    ...(await context.probe(...args)),
    ...(args[0] === 's2' && known),
  });
  await new PastAbsences({ ...context, probe }).receive([absenceOf(40_000, 1_000)], true);
  expect(harness.newEvents()).toEqual([]);
});

test('what an observer saw while it was absent itself is not written', async () => {
  harness.timeMs = clock.wallMs() - 42_000;
  harness.alive('db-1');
  harness.failed('db-1');
  harness.newEvents();
  await new PastAbsences(context).receive([absenceOf(40_000, 1_000)], true);
  expect(harness.newEvents()).toEqual([]);
});

test('an absence in a long time without a leader is written, although the first leader after it led only for a moment', async () => {
  harness.timeMs = clock.wallMs();
  const leaderlessSinceMs = clock.wallMs() - 200_000;
  harness.commit({ kind: 'leader.elected', v: 1, node: 's2', nodeId: 'id-s2', term: 2, leaderlessSinceMs });
  harness.newEvents();
  await new PastAbsences(context).receive([absenceOf(300_000, 250_000), absenceOf(150_000, 1_000)], true);
  expect(harness.newEvents()).toEqual(['node.failed alive>failed', 'node.recovered failed>alive']);
});

test('an absence that the agent confirms is written, although another server did not notice it', async () => {
  const probe: typeof context.probe = async (...args) => ({
    ...(await context.probe(...args)),
    observation: observed('web', { state: 'alive', fromAgoMs: 90_000 }),
  });
  const uptime = async () => ({ runningMs: 2_000 });
  await new PastAbsences({ ...context, probe, uptime }).receive([absenceOf(40_000, 1_000)], true);
  expect(harness.newEvents()).toEqual(['node.failed alive>failed', 'node.recovered failed>alive']);
});

test('a past failure waits for the answer of the agent, and is not written if that ran all the time', async () => {
  const receive = (uptime: typeof context.uptime) =>
    new PastAbsences({ ...context, uptime }).receive([absenceOf(40_000, 1_000)], true);
  await expect(receive(() => Promise.reject(new ExpectedError('NOT_FOUND')))).rejects.toMatchObject({
    code: 'BUSY',
  });
  await receive(async () => ({ runningMs: 50_000 }));
  expect(harness.newEvents()).toEqual([]);
});

test('a failure that was declared just after the agent had started again is written', async () => {
  const uptime = async () => ({ runningMs: 3_300 });
  await new PastAbsences({ ...context, uptime }).receive([absenceOf(3_000, 2_500)], true);
  expect(harness.newEvents()).toHaveLength(2);
});

test('a failure that the agent cannot confirm is not written if its observer was logged as failed later', async () => {
  absences = new PastAbsences(context);
  harness.timeMs = clock.wallMs();
  harness.alive('db-1');
  harness.failed('db-1');
  harness.newEvents();
  await absences.receive([absenceOf(40_000, 30_000)], true);
  expect(harness.newEvents()).toEqual([]);
});

test('a failure that only a client agent saw is written if the agent confirms it', async () => {
  const uptime = async () => ({ runningMs: 21_000 });
  await new PastAbsences({ ...context, uptime }).receive([absenceOf(60_000, 20_000)], false);
  expect(harness.newEvents()).toHaveLength(2);
});

test('an absence is written once, although observers noticed its start at very different times', async () => {
  absences = new PastAbsences(context);
  for (const agoMs of [60_000, 45_000, 30_000]) await absences.receive([absenceOf(agoMs, 1_000)], true);
  expect(harness.newEvents()).toHaveLength(2);
});

test('the pause of a leader that has kept its term is written', async () => {
  absences = new PastAbsences({ ...context, name: 'web', uptime: async () => ({ runningMs: 2_000 }) });
  await clock.settleFor(60_000);
  await absences.receive([absenceOf(20_000, 2_000)], false);
  expect(harness.newEvents()).toHaveLength(2);
});

test('an old leave that gossip brings again is not written for an agent that ran all the time', async () => {
  const uptime = async () => ({ runningMs: 35_000 });
  const leave = { ...absenceOf(7_000, 1_000), state: 'left', evidence: null } as const;
  await new PastAbsences({ ...context, uptime }).receive([leave], true);
  expect(harness.newEvents()).toEqual([]);
});

test('a later restart does not confirm a failure at a time when a leader wrote to the log', async () => {
  harness.timeMs = clock.wallMs() - 25_000;
  harness.alive('db');
  harness.newEvents();
  const uptime = async () => ({ runningMs: 6_000 });
  await new PastAbsences({ ...context, uptime }).receive([absenceOf(46_000, 28_000)], true);
  expect(harness.newEvents()).toEqual([]);
});

test('a restart is not written with the times of an observer that was cut off', async () => {
  const probe: typeof context.probe = async (...args) => ({
    ...(await context.probe(...args)),
    observation: observed('web', { state: 'alive', fromAgoMs: 43_000 }),
  });
  const uptime = async () => ({ runningMs: 44_000 });
  await new PastAbsences({ ...context, probe, uptime }).receive([absenceOf(56_000, 2_000)], false);
  const events = harness.events.filter(({ Cause }) => Cause === 'late');
  expect(events.map(({ ObservedAt }) => agoOf(ObservedAt))).toEqual([44_000, 44_000]);
});

test('a quick restart is not dated by an observer that had the node as failed while a server did not (system seed 229)', async () => {
  const probe: typeof context.probe = async (...args) => ({
    ...(await context.probe(...args)),
    observation: observed('web', { state: 'alive', fromAgoMs: 100_000 }),
  });
  const uptime = async () => ({ runningMs: 11_000 });
  await new PastAbsences({ ...context, probe, uptime }).receive([absenceOf(25_000, 9_500)], false);
  const events = harness.events.filter(({ Cause }) => Cause === 'late');
  expect(events.map(({ ObservedAt }) => agoOf(ObservedAt))).toEqual([11_000, 11_000]);
});

test('a long outage keeps its length although a server that was cut off saw the node all the time', async () => {
  const probe: typeof context.probe = async (...args) => ({
    ...(await context.probe(...args)),
    observation: observed('web', { state: 'alive', fromAgoMs: 100_000 }),
  });
  const uptime = async () => ({
    runningMs: 11_000,
    earlierRuns: [{ fromAgoMs: 500_000, untilAgoMs: 65_000 }],
  });
  await new PastAbsences({ ...context, probe, uptime }).receive([absenceOf(55_000, 9_500)], false);
  const events = harness.events.filter(({ Cause }) => Cause === 'late');
  expect(events.map(({ ObservedAt }) => agoOf(ObservedAt))).toEqual([50_000, 11_000]);
});

test('a crash is not dated before the time at which its agent is known to have run (system seed 826)', async () => {
  const uptime = async () => ({
    runningMs: 11_000,
    earlierRuns: [{ fromAgoMs: 500_000, untilAgoMs: 47_000 }],
  });
  await new PastAbsences({ ...context, uptime }).receive([absenceOf(50_000, 10_000)], false);
  const events = harness.events.filter(({ Cause }) => Cause === 'late');
  expect(events.map(({ ObservedAt }) => agoOf(ObservedAt))).toEqual([32_000, 10_000]);
});

test('a failure that an observer noticed late is not written again by the leader after the one that logged the return', async () => {
  harness.timeMs = clock.wallMs() - 70_000;
  harness.failed('web');
  harness.timeMs = clock.wallMs() - 3_000;
  harness.alive('web');
  harness.newEvents();
  const uptime = async () => ({ runningMs: 10_000 });
  await new PastAbsences({ ...context, uptime }).receive([absenceOf(50_000, 9_000)], true);
  expect(harness.newEvents()).toEqual([]);
});

test('an exit five seconds after a return does not hide the absence before it', async () => {
  harness.timeMs = clock.wallMs() - 3_000;
  const leaderlessSinceMs = clock.wallMs() - 40_000;
  harness.commit({ kind: 'leader.elected', v: 1, node: 's2', nodeId: 'id-s2', term: 2, leaderlessSinceMs });
  harness.failed('web');
  harness.alive('web');
  harness.newEvents();
  await new PastAbsences(context).receive([absenceOf(32_000, 8_000)], true);
  expect(harness.newEvents()).toHaveLength(2);
});

test('what an agent reports about itself is not written for a time with a leader', async () => {
  await new PastAbsences(context).receive([{ ...absenceOf(30_000, 30_000), observer: 'web' }], false);
  expect(harness.newEvents()).toEqual([]);
});

test('what an agent reports about itself waits for other members, and is not added to their report', async () => {
  harness.timeMs = clock.wallMs();
  const leaderlessSinceMs = clock.wallMs() - 200_000;
  harness.commit({ kind: 'leader.elected', v: 1, node: 's2', nodeId: 'id-s2', term: 2, leaderlessSinceMs });
  harness.newEvents();
  absences = new PastAbsences(context);
  const report = (agoMs: number) =>
    absences.receive([{ ...absenceOf(agoMs, agoMs), observer: 'web' }], false);
  await expect(report(30_000)).rejects.toMatchObject({ code: 'BUSY' });
  await absences.receive([absenceOf(90_000, 10_000)], true);
  await clock.settleFor(30_000);
  await report(60_000);
  expect(harness.newEvents()).toHaveLength(2);
});

test('old gossip that shows a dead node as alive does not split its absence in two', async () => {
  const earlierRuns = [{ fromAgoMs: 900_000, untilAgoMs: 95_000 }];
  absences = new PastAbsences({ ...context, uptime: async () => ({ runningMs: 10_000, earlierRuns }) });
  await absences.receive([absenceOf(90_000, 70_000), absenceOf(50_000, 10_000)], true);
  expect(harness.events.map(({ ObservedAt }) => agoOf(ObservedAt))).toEqual([90_000, 10_000]);
});

test('an orderly stop is not logged as a failure because an observer missed the leave', async () => {
  const lastLeave = { fromAgoMs: 62_000, untilAgoMs: 21_000 };
  absences = new PastAbsences({ ...context, uptime: async () => ({ runningMs: 21_000, lastLeave }) });
  await absences.receive([absenceOf(60_000, 20_000)], true);
  expect(harness.newEvents()).toEqual([]);
});
