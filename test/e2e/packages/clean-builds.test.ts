/** Builds the packages in two clones that differ in all that must not matter, and follows the README's installation with npm. */
import { existsSync } from 'node:fs';
import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { describeWithPeers } from '../../peers.ts';
import { expectManPages, expectWorkingServer, npmInstallation, repository, shell } from './installation.ts';

/** Files that earlier builds could have left in a clone. */
const staleFiles = [
  'dist/agent/stale.js',
  'dist/agent/chunks/stale.js',
  'dist/proto/stale.js',
  'dist/share/man/man1/stale.1',
  'dist/package/rollcall_0.0.1_amd64.deb',
];

let folder = '';
let fresh = '';
let used = '';

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'rollcall-clean-builds-'));
  fresh = join(folder, 'fresh');
  used = join(folder, 'another path/used clone');
  // A new repository with the files of the working tree, so that the test also sees changes that are not committed.
  await mkdir(fresh);
  await shell(
    repository,
    'git ls-files -z -co --exclude-standard | tar -c --null -T - --ignore-failed-read | tar -x -C "$FRESH"',
    { FRESH: fresh },
  );
  await shell(
    fresh,
    `git init --quiet && git add --all
    git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit --quiet --message test
    npm ci
    umask 077 && git clone --quiet . "$USED" && cd "$USED" && npm ci`,
    { USED: used },
  );
  for (const path of staleFiles) {
    await mkdir(dirname(join(used, path)), { recursive: true });
    await writeFile(join(used, path), 'stale');
  }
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

test("the README's command installs a working program with npm, and no file of an earlier build", async () => {
  const readme = await readFile(join(repository, 'README.md'), 'utf8');
  const line = readme.match(/^npm pack .*$/m)?.[0] ?? '';
  expect(line).toContain('npm install --global');
  const prefix = join(folder, 'prefix');
  await shell(used, line, { npm_config_prefix: prefix });

  const installation = npmInstallation(prefix);
  await expectWorkingServer(installation, folder);
  expectManPages(installation.root);
  expect(await shell(installation.root, "find dist -name 'stale.*'")).toBe('');
});

test('the build fails if the download of Node.js does not have the pinned checksum', async () => {
  const copy = join(folder, 'wrong-checksum');
  for (const path of ['agent/package', 'package.json'])
    await cp(join(repository, path), join(copy, path), { recursive: true });
  const pinnedNode = JSON.parse(await readFile(join(copy, 'agent/package/node.json'), 'utf8'));
  const integrity = { x64: pinnedNode.integrity.arm64, arm64: pinnedNode.integrity.x64 };
  await writeFile(join(copy, 'agent/package/node.json'), JSON.stringify({ ...pinnedNode, integrity }));

  await expect(shell(copy, 'npm run --silent package')).rejects.toMatchObject({
    stderr: expect.stringContaining('does not have the checksum in agent/package/node.json'),
  });
  expect(existsSync(join(copy, 'dist/package'))).toBe(false);
});
