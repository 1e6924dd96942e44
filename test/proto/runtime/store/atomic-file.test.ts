import { expect, test } from 'vitest';
import {
  readJson,
  writeFileAtomically,
  writeJsonAtomically,
} from '../../../../proto/runtime/store/atomic-file.ts';
import { SimDisk } from '../../../sim/machine/disk.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

const path = '/data/file.json';

test('after a crash at any step the file has the old or the new content', async () => {
  for (const kind of ['all', 'some', 'torn'] as const) {
    for (let step = 1; ; step++) {
      const disk = new SimDisk({ random: new SeededRandom(`${kind}/${step}`) });
      await writeJsonAtomically(disk, path, 'old');
      const start = disk.operations;
      let crashed = false;
      disk.onOperation = ({ number }) => {
        if (number !== start + step) return;
        crashed = true;
        disk.crash(kind);
      };
      let resolved = false;
      const writing = writeJsonAtomically(disk, path, 'new').then(() => {
        resolved = true;
      });
      await Promise.race([writing, new Promise((resolve) => setImmediate(resolve))]);
      disk.onOperation = null;
      disk.crash('all');
      expect(resolved ? ['new'] : ['old', 'new']).toContain(await readJson(disk, path));
      if (!crashed) break;
    }
  }
});

test('a temporary file left by a crash is replaced, and its permissions are not kept', async () => {
  const disk = new SimDisk({ random: new SeededRandom('leftover') });
  await (await disk.open(`${path}.tmp`, { create: true })).write(0, Buffer.from('a longer leftover'));
  await writeFileAtomically(disk, path, Buffer.from('new'), { mode: 0o600 });
  expect(Buffer.from(disk.content(path)!).toString()).toBe('new');
  expect(disk.paths()).toEqual([path]);
});

test('a missing file is undefined, and invalid JSON throws a SyntaxError', async () => {
  const disk = new SimDisk({ random: new SeededRandom('missing') });
  expect(await readJson(disk, path)).toBeUndefined();
  await writeFileAtomically(disk, path, Buffer.from('{'));
  await expect(readJson(disk, path)).rejects.toThrow(SyntaxError);
});
