/**
 * Checks real file systems on loop devices. With ROLLCALL_RECORD=1, it also saves the answers for
 * `situations.test.ts`.
 */
import { writeFileSync } from 'node:fs';
import { test } from 'vitest';
import { describeWithPeers } from '../../peers.ts';
import { record } from './record.ts';
import { expectVerdicts } from './replay.ts';
import { situations } from './situations.ts';

describeWithPeers('real file systems', ['mkfs.xfs', 'mkfs.btrfs', 'zfs-fuse', 'bindfs'], () => {
  test.runIf(process.getuid?.() === 0).each(Object.entries(situations))('%s', async (name, situation) => {
    const recording = await record(situation);
    if (process.env.ROLLCALL_RECORD) {
      const lines = recording.map((answers) => JSON.stringify(answers));
      writeFileSync(
        new URL(`../../fixtures/disks/${name}.json`, import.meta.url),
        `[\n${lines.join(',\n')}\n]\n`,
      );
    }
    await expectVerdicts(situation, recording);
  });
});
