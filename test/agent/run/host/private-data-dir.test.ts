import { chmodSync, mkdirSync, mkdtempSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { makeDataDirPrivate } from '../../../../agent/run/host/private-data-dir.ts';

/**
 * A folder with these files, in which everything has mode 0777. Returns it, and a function that reads modes
 * in it.
 */
function openFolder(files: readonly string[]) {
  const root = mkdtempSync(join(tmpdir(), 'rollcall-private-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const file of files) {
    mkdirSync(dirname(join(root, file)), { recursive: true });
    writeFileSync(join(root, file), '');
    for (let path = file; path !== '.'; path = dirname(path)) chmodSync(join(root, path), 0o777);
  }
  const modes = (...paths: string[]) =>
    paths.map((path) => (statSync(join(root, path)).mode & 0o777).toString(8));
  return { root, modes };
}

test('files become 0600 and folders 0700, and the programs of scripts stay executable', async () => {
  const own = ['data/meta.json', 'data/raft/1.log', 'data/events/old/1.log', 'data/enrollment/key.pem'];
  const { root, modes } = openFolder([...own, 'data/check.sh', 'data/plugins/check']);
  expect(await makeDataDirPrivate(join(root, 'data'))).toBeNull();
  expect(modes(...own)).toEqual(['600', '600', '600', '600']);
  expect(modes('data', 'data/raft', 'data/events/old', 'data/plugins')).toEqual(['700', '700', '700', '700']);
  expect(modes('data/check.sh', 'data/plugins/check')).toEqual(['700', '777']);
});

test('the data directory may be a link, but links in it are not followed', async () => {
  const { root, modes } = openFolder(['data/local/a', 'outside/file']);
  symlinkSync(join(root, 'data'), join(root, 'link'));
  symlinkSync(join(root, 'outside'), join(root, 'data/raft'));
  symlinkSync(join(root, 'outside/file'), join(root, 'data/local/b'));
  expect(await makeDataDirPrivate(join(root, 'link'))).toBeNull();
  expect(modes('data', 'data/local/a', 'outside', 'outside/file')).toEqual(['700', '600', '777', '777']);
});

test('a directory that cannot be changed gives a warning, and a missing one does not', async () => {
  const { root } = openFolder(['file']);
  expect(await makeDataDirPrivate(join(root, 'file/data'))).toMatch(
    /^cannot make .*data private \(ENOTDIR\)/,
  );
  expect(await makeDataDirPrivate(join(root, 'missing'))).toBeNull();
});
