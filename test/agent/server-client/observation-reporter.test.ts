import { beforeEach, expect, test } from 'vitest';
import type { Evidence, MembershipChange } from '../../../agent/gossip/membership.ts';
import { ObservationReporter } from '../../../agent/server-client/observation-reporter.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import type { Observation, Rpc } from '../../../proto/rpc.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';

let clock: VirtualClock;
let hasLeader: boolean;
/** Calls wait for it. */
let election: Promise<void>;
let reported: Observation[][];
/** Nodes for whose failure evidence was sent. */
let evidenceFor: string[];

beforeEach(() => {
  clock = new VirtualClock();
  hasLeader = true;
  election = Promise.resolve();
  reported = [];
  evidenceFor = [];
});

function make(isServer = false) {
  const call = async (_method: string, { observations = [] }: { observations?: Observation[] }) => {
    if (!hasLeader) throw new ExpectedError('NO_LEADER');
    await election;
    const ended = observations.filter(({ untilAgoMs }) => untilAgoMs !== null);
    if (ended.length > 0) reported.push(ended);
    for (const { node, evidence } of observations) if (evidence !== null) evidenceFor.push(node);
    return {};
  };
  const rpc = { call } as unknown as Rpc;
  return new ObservationReporter({ clock, rpc, node: 'db', isServer });
}

function changeOf(
  kind: MembershipChange['kind'],
  name: string,
  evidence: Evidence | null = null,
  id = `id-${name}`,
): MembershipChange {
  const state = kind === 'failed' ? ('failed' as const) : ('alive' as const);
  const member = { name, address: { host: '10.0.0.1', port: 8301 }, tags: { id }, state };
  return { kind, member: { ...member, incarnation: 1, sinceWallMs: 0, vsn: [] }, evidence };
}

test('an absence without a leader is kept until a leader has accepted it, with its age', async () => {
  const reporter = make();
  hasLeader = false;
  reporter.receive(changeOf('failed', 'web', { reason: 'silence' }));
  await clock.settleFor(60_000);
  reporter.receive(changeOf('recovered', 'web'));
  await clock.settleFor(120_000);
  expect(reported).toEqual([]);
  hasLeader = true;
  await clock.settleFor(15_000);
  expect(reported).toHaveLength(1);
  const [absence] = reported[0]!;
  expect(absence).toMatchObject({ node: 'web', nodeId: 'id-web', evidence: { reason: 'silence' } });
  expect(absence!.untilAgoMs).toBeGreaterThanOrEqual(120_000);
  expect(absence!.fromAgoMs - absence!.untilAgoMs!).toBe(60_000);
  await clock.settleFor(60_000);
  expect(reported).toHaveLength(1);
});

test('several absences of one node are reported in order', async () => {
  const reporter = make();
  for (let i = 1; i <= 3; i++) {
    reporter.receive(changeOf('failed', 'web', { verdict: i }));
    await clock.settleFor(100);
    reporter.receive(changeOf('recovered', 'web'));
  }
  await clock.settleFor(5_000);
  expect(reported.flat().map(({ evidence }) => evidence)).toEqual([
    { verdict: 1 },
    { verdict: 2 },
    { verdict: 3 },
  ]);
});

test('only servers report failures that another agent detected', async () => {
  for (const isServer of [false, true]) {
    const reporter = make(isServer);
    reporter.receive(changeOf('failed', 'web'));
    await clock.settleFor(1_000);
    reporter.receive(changeOf('recovered', 'web'));
  }
  await clock.settleFor(5_000);
  expect(reported).toMatchObject([[{ node: 'web', state: 'failed' }]]);
  expect(evidenceFor).toEqual([]);
});

test('a server reports a node that left and joined again; a client agent does not', async () => {
  for (const isServer of [false, true]) {
    const reporter = make(isServer);
    reporter.receive(changeOf('left', 'web'));
    await clock.settleFor(30_000);
    reporter.receive(changeOf('joined', 'web'));
    await clock.settleFor(5_000);
  }
  expect(reported).toMatchObject([[{ node: 'web', state: 'left', fromAgoMs: 32_000, untilAgoMs: 2_000 }]]);
});

test('a failed node that an operator declared as left has had one absence', async () => {
  const reporter = make(true);
  for (const kind of ['failed', 'left', 'joined'] as const) {
    reporter.receive(changeOf(kind, 'web'));
    await clock.settleFor(1_000);
  }
  await clock.settleFor(5_000);
  expect(reported).toMatchObject([[{ node: 'web', state: 'failed' }]]);
});

test('a node that another one replaced under the same name has not returned', async () => {
  const reporter = make(true);
  reporter.receive(changeOf('failed', 'web'));
  await clock.settleFor(1_000);
  reporter.receive(changeOf('recovered', 'web', null, 'another id'));
  await clock.settleFor(5_000);
  expect(reported).toEqual([]);
});

test('the age of an absence includes the time in which its report waited for an election', async () => {
  const reporter = make(true);
  election = new Promise((resolve) => clock.after(9_000, resolve));
  reporter.receive(changeOf('failed', 'web'));
  await clock.settleFor(1_000);
  reporter.receive(changeOf('recovered', 'web'));
  await clock.settleFor(10_000);
  expect(reported.flat()).toMatchObject([{ fromAgoMs: 9_000, untilAgoMs: 8_000 }]);
});

test('an absence whose start and end arrive together after a pause is not reported', async () => {
  const reporter = make(true);
  reporter.receive(changeOf('failed', 'web'));
  reporter.receive(changeOf('recovered', 'web'));
  await clock.settleFor(10_000);
  expect(reported).toEqual([]);
});

test('evidence is sent at once, and again if no leader got it', async () => {
  const reporter = make();
  reporter.receive(changeOf('failed', 'web-1', { reason: 'timeout' }));
  await clock.settleFor(1);
  hasLeader = false;
  reporter.receive(changeOf('failed', 'web-2', { reason: 'timeout' }));
  await clock.settleFor(30_000);
  expect(evidenceFor).toEqual(['web-1']);
  hasLeader = true;
  await clock.settleFor(60_000);
  expect(evidenceFor).toEqual(['web-1', 'web-2']);
});
