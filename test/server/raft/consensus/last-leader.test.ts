import { expect, test } from 'vitest';
import { writeFileAtomically } from '../../../../proto/runtime/store/atomic-file.ts';
import { LastLeader, type LeaderMoment } from '../../../../server/raft/consensus/last-leader.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SimDisk } from '../../../sim/machine/disk.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

test('the first offset of a boot is saved at once, and later moments wait for the interval', async () => {
  const clock = new VirtualClock();
  const disk = new SimDisk({ random: new SeededRandom('last leader') });
  const open = () => LastLeader.open(disk, 'raft', 'log');
  let moment: LeaderMoment | null = null;
  void (await open()).follow(
    clock,
    { leadsAlone: false, leaderMoment: () => moment },
    new AbortController().signal,
  );
  const savedAfter = async (next: LeaderMoment) => {
    moment = next;
    await clock.settleFor(1_100);
    return (await open()).moment;
  };
  const withoutOffset = { wallMs: 1_000, clusterMs: 1_000, bootOffset: null };
  const withOffset = { wallMs: 2_000, clusterMs: 2_000, bootOffset: { bootId: 'boot', offsetMs: 0 } };
  expect(await savedAfter(withoutOffset)).toEqual(withoutOffset);
  expect(await savedAfter(withOffset)).toEqual(withOffset);
  expect(await savedAfter({ ...withOffset, wallMs: 3_000 })).toEqual(withOffset);
});

/** A server that has a leader from the start. Its cluster time is that of `clock`. */
async function runServer(leadsAlone: boolean) {
  const clock = new VirtualClock();
  const [disk, memory] = [0, 1].map(() => new SimDisk({ random: new SeededRandom('last leader') })) as [
    SimDisk,
    SimDisk,
  ];
  const runtime = { disk: memory, path: 'run' };
  const leaderMoment = () => ({ wallMs: clock.wallMs(), clusterMs: clock.nowMs(), bootOffset: null });
  const stop = new AbortController();
  const last = await LastLeader.open(disk, 'raft', 'log', runtime);
  void last.follow(clock, { leadsAlone, leaderMoment }, stop.signal);
  const ageMs = async (folder?: typeof runtime) =>
    clock.nowMs() - (await LastLeader.open(disk, 'raft', 'log', folder)).moment.clusterMs;
  return { clock, disk, stop, ageAfterKillMs: () => ageMs(runtime), ageAfterPowerCutMs: () => ageMs() };
}

test.each([
  [true, 55_000],
  [false, 5_000],
])(
  'a kill is dated within 5 s, and with leadsAlone %s a power cut within %i ms',
  async (leadsAlone, ageMsMax) => {
    const { clock, ageAfterKillMs, ageAfterPowerCutMs } = await runServer(leadsAlone);
    await clock.settleFor(1_900);
    const [kills, powerCuts]: [number[], number[]] = [[], []];
    for (let second = 0; second < 200; second++) {
      await clock.settleFor(1_000);
      kills.push(await ageAfterKillMs());
      powerCuts.push(await ageAfterPowerCutMs());
    }
    const longest = [kills, powerCuts].map((agesMs) => Math.round(Math.max(...agesMs) / 1_000) * 1_000);
    expect(longest).toEqual([5_000, ageMsMax]);
  },
);

test('a single server that stops in order saves the last moment to its disk', async () => {
  const { clock, stop, ageAfterPowerCutMs } = await runServer(true);
  await clock.settleFor(40_500);
  stop.abort();
  await clock.settleFor(0);
  expect(await ageAfterPowerCutMs()).toBeLessThan(1_000);
});

test('the copy in the runtime folder does not count for a data directory from a backup', async () => {
  const { clock, disk, ageAfterKillMs } = await runServer(true);
  await clock.settleFor(2_000);
  const backup = (await disk.readFile('raft/last-leader.json'))!;
  await clock.settleFor(600_000);
  await writeFileAtomically(disk, 'raft/last-leader.json', backup);
  expect(await ageAfterKillMs()).toBe(601_000);
});
