import { expect, test } from 'vitest';
import { DiskProbe } from '../../../../server/leader/self-monitoring/disk-probe.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SimDisk } from '../../../sim/machine/disk.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

test('a probe of an idle server writes only after a failed probe, and so notices the repair at once', async () => {
  const disk = new SimDisk({ random: new SeededRandom('disk probe') });
  const probe = new DiskProbe(disk, new VirtualClock(), 'data', { warn() {} } as never);
  let isBroken = true;
  disk.onOperation = ({ name }) => {
    if (isBroken && name === 'write') throw new Error('EIO');
  };
  const fails = async (isIdle: boolean) => (await probe.run(isIdle)).problem !== '';
  expect([await fails(true), await fails(false), await fails(true)]).toEqual([false, true, true]);
  isBroken = false;
  expect(await fails(true)).toBe(false);
  isBroken = true;
  expect(await fails(true)).toBe(false);
});
