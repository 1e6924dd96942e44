import { expect, test } from 'vitest';
import { LastLeader, type LeaderMoment } from '../../../../server/raft/consensus/last-leader.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SimDisk } from '../../../sim/machine/disk.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

test('the first offset of a boot is saved at once, and later moments wait for the interval', async () => {
  const clock = new VirtualClock();
  const disk = new SimDisk({ random: new SeededRandom('last leader') });
  const open = () => LastLeader.open(disk, 'raft', 'log');
  let moment: LeaderMoment | null = null;
  void (await open()).follow(clock, () => moment, new AbortController().signal);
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
