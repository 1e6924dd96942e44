/** Builds the packages in two clones that differ in all that must not matter. */
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { describeWithPeers } from '../../peers.ts';
import { addStaleFiles, copyWorkingTree, shell } from './installation.ts';

let folder = '';
let fresh = '';
let used = '';

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'rollcall-clean-builds-'));
  fresh = join(folder, 'fresh');
  used = join(folder, 'another path/used clone');
  await copyWorkingTree(fresh);
  await shell(
    fresh,
    `git init --quiet && git add --all
    git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit --quiet --message test
    npm ci
    umask 077 && git clone --quiet . "$USED" && cd "$USED" && npm ci`,
    { USED: used },
  );
  await addStaleFiles(used);
});

afterAll(() => rm(folder, { recursive: true, force: true }));

describeWithPeers('two builds of one commit', ['dpkg-deb', 'rpmbuild'], () => {
  test('are equal, whatever their path, time, umask, time zone and earlier builds', async () => {
    const temporary = join(folder, 'other-tmp');
    await mkdir(temporary);
    await shell(fresh, 'umask 022 && npm run package');
    await shell(used, 'umask 077 && npm run package', {
      TZ: 'Pacific/Kiritimati',
      LC_ALL: 'C.UTF-8',
      NODE_ENV: 'development',
      TMPDIR: temporary,
    });

    const checksumsOf = (clone: string) => shell(join(clone, 'dist/package'), 'sha256sum *');
    const checksums = await checksumsOf(fresh);
    for (const ending of ['.deb', '.rpm', '.tar.gz', '.tgz', '.cdx.json'])
      expect(checksums).toContain(ending);
    expect(await checksumsOf(used)).toBe(checksums);
  });
});
