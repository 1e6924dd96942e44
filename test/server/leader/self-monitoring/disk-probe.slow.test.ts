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
  ['fail', 1, ['quorum_lost', 'quorum_back'], 'Server s1 does not work: it cannot write to data_dir (EIO).'],
  ['hang', 1, ['quorum_lost', 'quorum_back'], 'The disk of server s1 is slow'],
  ['hang', 3, ['firing _server_voter', 'resolved _server_voter'], 'a write to data_dir takes more than 5 s'],
] as const)(
  'if writes %s on one of %i idle servers, people are told why',
  async (fault, servers, kinds, why) => {
    const { leader, followers, wait, told, received } = await startSystem(servers);
    const { disk } = (followers[0] ?? leader).host;
    await wait(120);
    faults[fault](disk, true);
    await wait(150);
    expect(received()).toMatchObject([{ text: expect.stringContaining(why) }]);
    faults[fault](disk, false);
    await wait(150);
    expect(told()).toEqual(kinds);
  },
);
