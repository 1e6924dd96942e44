/** What a user without rights gains from root's `rollcall discover`. */
import { chownSync, existsSync, lchownSync, symlinkSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { outputOf } from '../../../../agent/cli/discover/output-of.ts';
import { isOfUserOrSystem, requireOnlyRoot } from '../../../../agent/cli/discover/owners.ts';
import { withSites } from '../../../../agent/cli/discover/read-sites.ts';
import { serverOf, useDiscovery } from './harness.ts';

const { folder } = useDiscovery();
const isLinux = existsSync('/proc/self/stat');
const isRoot = isLinux && process.getuid!() === 0;
const guest = 12_345;

test('a helper has a session of its own, and so no terminal', async ({ skip }) => {
  skip(!isLinux);
  const [pid, , , , , session, terminal] = (await outputOf('cat', ['/proc/self/stat'])).split(' ');
  expect([session, terminal]).toEqual([pid, '0']);
});

test('root runs no program and reads no named configuration that another user can replace', async ({
  skip,
}) => {
  skip(!isRoot);
  const executable = `${folder}/nginx`;
  writeFileSync(executable, `#!/bin/sh\ntouch ${folder}/ran`, { mode: 0o755 });
  chownSync(folder, guest, guest);
  const failure = expect.stringContaining(`another user can change ${folder}`);
  for (const more of [
    { executable },
    { executable: '/usr/sbin/haproxy', commandLine: `haproxy -f ${executable}` },
  ])
    expect(await withSites(serverOf('any', 80, { pid: process.pid, ...more }))).toMatchObject({ failure });
  expect(existsSync(`${folder}/ran`)).toBe(false);
  await requireOnlyRoot('/bin/sh');
});

test('the program of a user is not asked for its sites', async () => {
  const server = serverOf('haproxy', 80, { executable: '/home/guest/haproxy', uid: guest, isPersonal: true });
  expect(await withSites(server)).toBe(server);
});

test('a socket or link of another user does not count as that of a server', async ({ skip }) => {
  skip(!isRoot);
  for (const name of ['own', 'other']) writeFileSync(`${folder}/${name}`, '');
  chownSync(`${folder}/other`, guest, guest);
  symlinkSync(folder, `${folder}/link`);
  lchownSync(`${folder}/link`, guest, guest);
  const paths = ['own', 'other', 'link/own', 'missing'].map((name) => `${folder}/${name}`);
  expect(await Promise.all(paths.map((path) => isOfUserOrSystem(path, 0)))).toEqual([
    true,
    false,
    false,
    false,
  ]);
});
