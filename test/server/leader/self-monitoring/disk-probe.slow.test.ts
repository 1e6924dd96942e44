/** The disk of an idle server fails, although its files still open, and nothing is written to the Raft log. */
import { expect, test } from 'vitest';
import type { SimDisk } from '../../../sim/machine/disk.ts';
import { startSystem } from './system.ts';

const faults = {
  fail(disk: SimDisk, isOn: boolean) {
    disk.onOperation = ({ name }) => {
      if (isOn && name === 'write') throw new Error('EIO');
    };
  },
  hang(disk: SimDisk, isOn: boolean) {
    disk.slowFlushMs = isOn ? 40_000 : 0;
  },
};

test.each([
  ['fail', 1, ['quorum_lost', 'quorum_back']],
  ['hang', 1, ['quorum_lost', 'quorum_back']],
  ['hang', 3, ['firing _server_voter', 'resolved _server_voter']],
] as const)(
  'if writes %s on one of %i idle servers, receivers are told',
  async (fault, servers, expected) => {
    const { leader, followers, wait, told } = await startSystem(servers);
    const { disk } = (followers[0] ?? leader).host;
    await wait(120);
    faults[fault](disk, true);
    await wait(150);
    expect(told()).toEqual([expected[0]]);
    faults[fault](disk, false);
    await wait(150);
    expect(told()).toEqual(expected);
  },
);
