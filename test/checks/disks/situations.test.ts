/** Replays what Linux 7.3 and zfs-fuse 0.7 answered in `situations.release.test.ts`. */
import { readFileSync } from 'node:fs';
import { test } from 'vitest';
import { expectVerdicts } from './replay.ts';
import { situations } from './situations.ts';

test.each(Object.entries(situations))('%s', async (name, situation) => {
  const text = readFileSync(new URL(`../../fixtures/disks/${name}.json`, import.meta.url), 'utf8');
  await expectVerdicts(situation, JSON.parse(text));
});
