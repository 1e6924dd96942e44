import { beforeEach, expect, test } from 'vitest';
import type { Evidence, MembershipChange } from '../../../../agent/gossip/core/membership.ts';
import { ObservationReporter } from '../../../../agent/link/servers/observation-reporter.ts';
import { SeenLeaves } from '../../../../agent/link/servers/seen-leaves.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import type { Observation, Rpc } from '../../../../proto/rpc/rpc.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SimDisk } from '../../../sim/machine/disk.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

let clock: VirtualClock;
let disk: SimDisk;
let hasLeader: boolean;
/** Calls wait until this promise resolves. */
let election: Promise<void>;
let reported: Observation[];

beforeEach(() => {
  clock = new VirtualClock();
  disk = new SimDisk({ random: new SeededRandom(1) });
  hasLeader = true;
  election = Promise.resolve();
  reported = [];
});

function make(isServer = false) {
  const call = async (_method: string, { observations = [] }: { observations?: Observation[] }) => {
    if (!hasLeader) throw new ExpectedError('NO_LEADER');
    await election;
    reported.push(...observations);
    return {};
  };
  const rpc = { call } as unknown as Rpc;
  const leaves = isServer ? new SeenLeaves(disk, 'local') : null;
  return new ObservationReporter({ clock, rpc, node: 'db', isServer, leaves });
}

function changeOf(kind: MembershipChange['kind'], name: string, evidence: Evidence | null = null) {
  const state = kind === 'failed' ? ('failed' as const) : ('alive' as const);
  const member = { name, address: { host: '10.0.0.1', port: 8301 }, tags: { id: `id-${name}` }, state };
  return { kind, member: { ...member, incarnation: 1, sinceWallMs: 0, vsn: [] }, evidence };
}

test('evidence is sent at once, and again if no leader got it', async () => {
  const reporter = make();
  reporter.receive(changeOf('failed', 'web-1', { reason: 'timeout' }));
  await clock.settleFor(1);
  hasLeader = false;
  reporter.receive(changeOf('failed', 'web-2', { reason: 'timeout' }));
  await clock.settleFor(30_000);
  expect(reported).toMatchObject([{ node: 'web-1', evidence: { reason: 'timeout' } }]);
  hasLeader = true;
  await clock.settleFor(60_000);
  expect(reported.map(({ node }) => node)).toEqual(['web-1', 'web-2']);
});

test.each(['failed', 'left'] as const)('only a server reports a node that others saw as %s', async (kind) => {
  make(false).receive(changeOf(kind, 'web-1'));
  make(true).receive(changeOf(kind, 'web-2'));
  await clock.settleFor(5_000);
  expect(reported).toMatchObject([{ node: 'web-2', state: kind }]);
});

test('a failure is no longer reported when the node has returned', async () => {
  const reporter = make(true);
  hasLeader = false;
  reporter.receive(changeOf('failed', 'web'));
  await clock.settleFor(60_000);
  reporter.receive(changeOf('recovered', 'web'));
  hasLeader = true;
  await clock.settleFor(60_000);
  expect(reported).toEqual([]);
});

test('the age of a failure includes the time in which its report waited for an election', async () => {
  election = new Promise((resolve) => clock.after(9_000, resolve));
  make(true).receive(changeOf('failed', 'web'));
  await clock.settleFor(10_000);
  expect(reported).toMatchObject([{ fromAgoMs: 9_000 }]);
});

test('a server with a full disk reports a leave after its restart, unless the node has returned', async () => {
  hasLeader = false;
  disk.isFull = true;
  const reporter = make(true);
  reporter.receive(changeOf('left', 'web/1'));
  reporter.receive(changeOf('left', 'web-2'));
  reporter.receive(changeOf('joined', 'web-2'));
  await clock.settleFor(40_000);
  reporter.stop();
  hasLeader = true;
  make(true);
  await clock.settleFor(60_000);
  expect(reported).toMatchObject([{ node: 'web/1', nodeId: 'id-web/1', state: 'left', fromAgoMs: 40_000 }]);
  expect(await disk.list('local')).toEqual([]);
});

test('a failed ping is reported at once, but not after it has waited 5 s for the leader', async () => {
  const reporter = make();
  reporter.receiveUnreachable(changeOf('updated', 'web-1').member);
  await clock.settleFor(1);
  election = new Promise((resolve) => clock.after(5_000, resolve));
  reporter.receiveUnreachable(changeOf('updated', 'web-2').member);
  await clock.settleFor(10_000);
  expect(reported).toMatchObject([{ node: 'web-1', state: 'unreachable' }]);
});
