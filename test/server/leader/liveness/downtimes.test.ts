import { beforeEach, expect, test } from 'vitest';
import type { Downtime } from '../../../../proto/schema/rpc/liveness.ts';
import { commandLevels } from '../../../../proto/version.ts';
import { noEvidence } from '../../../../proto/wording/failure-sentence.ts';
import { absenceCommand, explainReturn } from '../../../../server/leader/liveness/downtimes.ts';
import { checkOf, FsmHarness, put } from '../../fsm-harness.ts';

const hourMs = 3_600_000;
let harness: FsmHarness;
let term: number;

/** The node `web` has been alive for a day. */
beforeEach(() => {
  harness = new FsmHarness();
  term = 1;
  harness.alive('web');
  harness.wallMs += 24 * hourMs;
  harness.newEvents();
});

function downtimeOf(fromAgoMs: number, untilAgoMs: number, fields: Partial<Downtime> = {}): Downtime {
  const crash = { state: 'failed', reason: 'host_crashed', kill: null, isStartKnown: true } as const;
  return { fromAgoMs, untilAgoMs, ranForMs: untilAgoMs, ...crash, ...fields };
}

/** Lets time pass on the wall clock and on the clock of the cluster. */
function pass(ms: number): void {
  harness.wallMs += ms;
  harness.clusterMs += ms;
}

function step(stepMs: number): void {
  if (stepMs === 0) return;
  harness.wallMs += stepMs;
  harness.commit({ kind: 'clock.step', stepMs });
}

function electAfter(leaderlessMs: number): void {
  term += 1;
  const leaderlessSinceWallMs = harness.wallMs - leaderlessMs;
  harness.commit({ kind: 'leader.elected', node: 's1', nodeId: 'id-s1', term, leaderlessSinceWallMs });
  harness.newEvents();
}

/** Returns the new events. */
function report(downtime: Downtime, wallMs = harness.wallMs) {
  const { state } = harness.fsm;
  const command = absenceCommand(state, state.catalog.node('web')!, downtime, wallMs);
  harness.newEvents();
  if (command !== null) harness.commit(command);
  return harness.events.splice(0);
}

function explain(gaps: Downtime[], recordedForMs = 1_000 * hourMs) {
  return explainReturn(harness.fsm.state, 'web', { gaps, recordedForMs }, harness.wallMs);
}

test('a downtime that no leader saw becomes two events with their own times, once', () => {
  electAfter(hourMs);
  const wallMs = harness.wallMs;
  const timeOf = (agoMs: number) => new Date(wallMs - agoMs).toISOString();
  expect(report(downtimeOf(hourMs, 20_000))).toMatchObject([
    { Kind: 'node.failed', Cause: 'late', ObservedAt: timeOf(hourMs) },
    {
      Kind: 'node.recovered',
      ObservedAt: timeOf(20_000),
      Evidence: { Absence: 'host_crashed', AbsentMs: hourMs - 20_000 },
    },
  ]);
  expect(report(downtimeOf(hourMs, 20_000), wallMs + 700)).toEqual([]);
});

// Times are seconds before the report. The agent has saved its record at 100, and is back since 10.
test.each<[string, Partial<Downtime>, number, number, [number, number] | undefined]>([
  ['the servers went down just after the last save', {}, 97, 97, [100, 90]],
  ['the servers were down already', {}, 200, 100, [100, 90]],
  ['the servers went down after the next save was due', {}, 85, 90, [100, 90]],
  ['the agent was idle', { isStartKnown: false, startWithinMs: 600_000 }, 50, 50, [80, 10]],
  ['the agent could not save', { isStartKnown: false, reason: null }, 97, 10, [100, 10]],
  ['the agent was stopped in order', { reason: 'agent_restarted' }, 97, 100, undefined],
  ['the agent was paused', { reason: 'paused' }, 97, 100, undefined],
])('the time of an unseen failure if %s', (_, fields, leaderlessS, goneS, limitsS) => {
  const { wallMs } = harness;
  electAfter(leaderlessS * 1_000);
  const timeOf = (agoS: number) => new Date(wallMs - agoS * 1_000).toISOString();
  const [failed] = report(downtimeOf(100_000, 10_000, fields), wallMs);
  expect(failed!.ObservedAt).toBe(timeOf(goneS));
  expect(failed!.Estimate).toEqual(limitsS && { Earliest: timeOf(limitsS[0]), Latest: timeOf(limitsS[1]) });
  expect(harness.fsm.state.catalog.check('web', 'serfHealth')!.lastChange).toBe(timeOf(10));
});

test('a node that left and joined again without a leader loses its checks and gets them back', () => {
  harness.journal('web', [put(1, checkOf('http'))]);
  const events = report(downtimeOf(60_000, 20_000, { state: 'left', reason: 'host_rebooted' }));
  expect(events.map(({ Kind }) => Kind)).toEqual([
    'check.removed',
    'node.left',
    'node.joined',
    'check.added',
  ]);
  expect(harness.fsm.state.catalog.check('web', 'http')?.status).toBe('passing');
});

test('a failure that a leader logged just after a downtime belongs to that downtime, unless the next downtime had begun', () => {
  const returnedWallMs = harness.wallMs;
  harness.wallMs += 2_000;
  harness.failed('web');
  harness.alive('web');
  expect(report(downtimeOf(70_000, 10_000), returnedWallMs + 10_000)).toEqual([]);
  expect(report(downtimeOf(70_000, 10_000, { ranForMs: 500 }), returnedWallMs + 10_000)).toHaveLength(2);
});

test.each([
  ['after the return', 0, hourMs],
  ['after the return', 0, -hourMs],
  ['during the absence', hourMs, 0],
  ['during the absence', -hourMs, 0],
])("an absence is logged once if the leader's clock is set %s (%i ms, %i ms)", (_, duringMs, afterMs) => {
  harness.failed('web');
  pass(30_000);
  step(duringMs);
  harness.alive('web');
  step(afterMs);
  pass(25_000);
  expect(report(downtimeOf(62_000, 25_000))).toEqual([]);
  // A later reboot that no leader has noticed is still logged.
  expect(report(downtimeOf(13_000, 10_000))).toHaveLength(2);
});

test('a power cut of all servers just after a return is not taken for a step of the clock', () => {
  harness.failed('web');
  pass(30_000);
  harness.alive('web');
  harness.wallMs += hourMs;
  harness.beginTerm();
  electAfter(hourMs);
  expect(report(downtimeOf(hourMs, 10_000))).toHaveLength(2);
});

test('a downtime is logged although a new leader has moved the cluster time forward during a later absence', () => {
  // The first leader has not counted the 20 s without a leader, in which the node was gone. The second leader
  // counts them.
  harness.wallMs += 20_000;
  electAfter(20_000);
  pass(10_000);
  harness.failed('web');
  harness.beginTerm();
  harness.clusterMs += 20_000;
  harness.alive('web');
  expect(report(downtimeOf(33_000, 13_000, { ranForMs: 10_000 }))).toHaveLength(2);
});

test('a data directory from an old backup does not make a host absent since the backup', () => {
  expect(report(downtimeOf(20 * hourMs, 10_000))).toEqual([]);
  electAfter(60_000);
  const [failed, recovered] = report(downtimeOf(20 * hourMs, 10_000));
  expect(recovered).toMatchObject({ ObservedAt: failed!.ObservedAt, Evidence: null });
});

test('a downtime from before the node joined the catalog is not logged', () => {
  harness.failed('web');
  harness.commit({ kind: 'catalog.deregister', node: 'web', serviceId: '', checkId: '' });
  harness.alive('web');
  expect(report(downtimeOf(60_000, 10_000))).toEqual([]);
});

const killed = { reason: 'agent_killed', kill: { signal: 'SIGKILL', outOfMemory: true } } as const;
const exitMs = hourMs;

test.each<[string, Downtime[], object | null]>([
  ['no downtime', [], { Absence: 'unreachable' }],
  ['only an earlier downtime', [downtimeOf(3 * hourMs, 2 * hourMs)], { Absence: 'unreachable' }],
  [
    'a kill',
    [downtimeOf(exitMs + 9_000, 1_000, killed)],
    { Absence: 'agent_killed', AbsentMs: exitMs + 8_000, Signal: 'SIGKILL', OutOfMemory: true },
  ],
  [
    'a crash, a short run and a kill',
    [downtimeOf(exitMs + 9_000, 50_000, { ranForMs: 2_000 }), downtimeOf(48_000, 1_000, killed)],
    { Absence: 'host_crashed', AbsentMs: exitMs + 8_000 },
  ],
  ['a reboot long after the network broke', [downtimeOf(60_000, 1_000)], null],
  ['a reboot after which the network was broken', [downtimeOf(exitMs + 9_000, exitMs - 30_000)], null],
  ['a full disk', [downtimeOf(exitMs + 9_000, 1_000, { reason: null, isStartKnown: false })], null],
  ['a last save long before the failure', [downtimeOf(5 * hourMs, 1_000)], null],
])('the reason for a failure an hour ago, with %s', (_, gaps, expected) => {
  harness.failed('web');
  harness.wallMs += hourMs;
  expect(explain(gaps)).toEqual(expected && expect.objectContaining(expected));
});

test('a kill does not explain an absence in which the host also lost power', () => {
  harness.failed('web');
  harness.wallMs += hourMs;
  const gaps = [
    downtimeOf(hourMs + 9_000, hourMs - 5_000, { ...killed, ranForMs: 1_000 }),
    downtimeOf(hourMs - 6_000, 0),
  ];
  expect(explain(gaps)).toEqual({ AbsentMs: hourMs + 9_000 });
});

test('a client agent cannot rewrite its uptime with a pause that leaders would have noticed', () => {
  expect(report(downtimeOf(20 * hourMs, 10_000, { reason: 'paused' }))).toEqual([]);
});

test('after a long crash loop, the absences that the servers no longer remember are not logged again', () => {
  const firstReturnWallMs = harness.wallMs + 30_000;
  for (let round = 0; round < 40; round++) {
    harness.failed('web');
    pass(30_000);
    harness.alive('web');
    pass(4_000);
  }
  const untilAgoMs = harness.wallMs - firstReturnWallMs;
  expect(report(downtimeOf(untilAgoMs + 30_000, untilAgoMs, { ...killed, ranForMs: 4_000 }))).toEqual([]);
});

test('an agent that has lost its record does not blame the network', () => {
  harness.failed('web');
  harness.wallMs += hourMs;
  expect(explain([], 2_000)).toBeNull();
});

test('an agent that left, and could not save that, does not say that it crashed', () => {
  harness.commit({ kind: 'node.left', node: 'web', life: 1, cause: 'leave' });
  harness.wallMs += 60_000;
  expect(explain([downtimeOf(70_000, 0)])).toBeNull();
});

test('a node that was reaped still gets its reason, until it is retired', () => {
  harness.failed('web');
  harness.wallMs += 80 * hourMs;
  harness.commit({ kind: 'node.reap', node: 'web', life: 1 });
  expect(explain([downtimeOf(80 * hourMs + 9_000, 0)])).toMatchObject({ Absence: 'host_crashed' });
  harness.commit({ kind: 'node.retire', node: 'web', isLeaving: false });
  expect(harness.fsm.state.nodeExits.size).toBe(0);
});

test('a short downtime with an unknown start is logged once if the host has booted, and otherwise not at all', () => {
  const downtime = downtimeOf(22_000, 10_000, { reason: null, isStartKnown: false });
  expect(report(downtime)).toEqual([]);
  const withBoot = { ...downtime, hasBooted: true };
  expect(report(withBoot).map(({ Kind }) => Kind)).toEqual(['node.failed', 'node.recovered']);
  expect(report(withBoot)).toEqual([]);
});

test.each([
  ['before the boot', 5_000, undefined],
  ['after the boot', 25_000, 'host_crashed'],
  ['in a container, whose kernel has not booted', hourMs, undefined],
])('a port that was closed %s (uptime %i ms) gives the reason %s', (_, uptimeMs, reason) => {
  harness.commit({
    kind: 'node.failed',
    node: 'web',
    life: 1,
    evidence: { ...noEvidence, Reason: 'refused' },
  });
  pass(20_000);
  expect(explain([downtimeOf(30_000, 0, { hasBooted: true, uptimeMs })])).toEqual({
    Absence: reason,
    AbsentMs: 30_000,
    ...(reason === undefined && { Rebooted: true }),
  });
});

function failWithClosedPort(fields: object = {}): void {
  const evidence = { ...noEvidence, Reason: 'refused' };
  harness.commit({ kind: 'node.failed', node: 'web', life: 1, evidence, ...fields });
}

test('until an upgrade is finalized, the evidence has no key that earlier servers would refuse', () => {
  harness = new FsmHarness(commandLevels.previous);
  harness.alive('web');
  pass(hourMs);
  failWithClosedPort();
  pass(20_000);
  expect(explain([downtimeOf(30_000, 0, { hasBooted: true, uptimeMs: hourMs })])).toEqual({
    AbsentMs: 30_000,
  });
});

test.each([
  ['agent_killed', 23_000, 20_000],
  ['agent_killed', 40_000, 40_000],
  ['agent_restarted', 23_000, 23_000],
] as const)('with a port that closed 20 s ago, %s %i ms ago counts as %i ms', (reason, agoMs, AbsentMs) => {
  failWithClosedPort();
  pass(20_000);
  expect(explain([downtimeOf(agoMs, 0, { reason })])).toEqual({ Absence: reason, AbsentMs });
});

test.each([
  [25_000, false, 5_000, { Absence: 'host_crashed' }],
  [25_000, true, 30_000, { Absence: 'host_crashed' }],
  [25_000, true, 5_000, { Rebooted: true }],
  [25_000, true, hourMs, { Rebooted: true }],
  [600_000, true, hourMs, { Rebooted: true }],
])(
  'an idle host went down with the servers, %i ms before their return (closed port: %s, uptime %i ms)',
  (leaderlessMs, isRefused, uptimeMs, reason) => {
    const lostWallMs = harness.wallMs - leaderlessMs;
    electAfter(leaderlessMs);
    pass(60_000);
    const estimate = { earliestWallMs: lostWallMs - 30_000, latestWallMs: harness.wallMs };
    failWithClosedPort({ estimate, ...(!isRefused && { evidence: null }) });
    pass(15_000);
    const AbsentMs = harness.wallMs - lostWallMs;
    const idle = { isStartKnown: false, startWithinMs: 600_000, hasBooted: true, uptimeMs };
    expect(explain([downtimeOf(AbsentMs + 200_000, 0, idle)])).toEqual({ ...reason, AbsentMs });
  },
);

test.each([0, hourMs, -hourMs])(
  'a network cut counts from the last contact, with a step by %i ms',
  (stepMs) => {
    const { wallMs: contactWallMs, clusterMs } = harness;
    pass(14_000);
    harness.commit({ kind: 'node.failed', node: 'web', life: 1, evidence: null, contactWallMs });
    step(stepMs);
    pass(26_000);
    expect(explain([])).toEqual({ Absence: 'unreachable', AbsentMs: harness.clusterMs - clusterMs });
  },
);
