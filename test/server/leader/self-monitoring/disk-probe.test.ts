import { expect, test } from 'vitest';
import { DiskProbe } from '../../../../server/leader/self-monitoring/disk-probe.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SimDisk } from '../../../sim/machine/disk.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

test('an idle server notices failing writes within a minute, a busy one at once, and both notice the repair at once', async () => {
  const clock = new VirtualClock();
  const disk = new SimDisk({ random: new SeededRandom('disk probe') });
  const probe = new DiskProbe(disk, clock, 'data', { warn() {} } as never);
  let isBroken = false;
  disk.onOperation = ({ name }) => {
    if (isBroken && name === 'write') throw new Error('EIO');
  };
  const fails = async (isIdle: boolean) => {
    await clock.settleFor(5_000);
    return (await probe.run(isIdle)).problem !== '';
  };
  expect(await fails(true)).toBe(false);
  isBroken = true;
  const results: boolean[] = [];
  while (results.length < 13) results.push(await fails(true));
  expect(results).toEqual([...Array(10).fill(false), true, true, true]);
  isBroken = false;
  expect(await fails(true)).toBe(false);
  isBroken = true;
  expect(await fails(false)).toBe(true);
});
