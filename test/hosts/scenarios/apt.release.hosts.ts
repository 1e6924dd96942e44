/**
 * `npm run release` adds this version to the previous one, and a host uses the folder as the guides say.
 * test/package/release.slow.test.ts has the variants, with small packages.
 */
import { cp, mkdtemp, readdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { execa } from 'execa';
import { expect } from 'vitest';
import { programVersion } from '../../../proto/version.ts';
import { root } from '../../docs/documents.ts';
import { createSigningKey } from '../../package/signing-key.ts';
import { get, init, waitUntilHealthy } from '../cluster.ts';
import { documentedBlock, documentedCommand } from '../documents.ts';
import { previousRelease } from '../packages.ts';
import { Scenario } from '../scenario.ts';

const scenario = new Scenario('apt');
const { step } = scenario;
const host = scenario.host('server-1', { interfaces: { eth0: '10.20.0.11' } });
const previous = previousRelease();
const address = 'http://127.0.0.1:8000';
const asAdmin = { user: 'admin' } as const;

const runningVersion = async () => (await get<{ Version: string }>(host, '/v1/agent/info')).Version;

step('the command builds all files of a release', async () => {
  const env = await createSigningKey(`${await mkdtemp(`${tmpdir()}/apt-`)}/gnupg`);
  const folder = `${host.disk}/srv/rollcall`;
  const earlier = `${folder}/releases/${previous.version}`;
  await cp(previous.packages, earlier, { recursive: true });
  await execa('rm VERSION && sha256sum rollcall* >SHA256SUMS && gpg --armor --detach-sign SHA256SUMS', {
    shell: true,
    cwd: earlier,
    env: { ...env, LC_ALL: 'C' },
  });
  // The scenarios have no network. The script `run` has filled the cache of npm.
  await execa({ cwd: root, env })`npm run --offline release -- ${folder} --fast`;
  const files = await readdir(`${folder}/releases/${programVersion}`);
  expect(files.map((name) => name.replace(programVersion, 'V')).sort()).toEqual([
    'SHA256SUMS',
    'SHA256SUMS.asc',
    'rollcall-V-1.aarch64.rpm',
    'rollcall-V-1.x86_64.rpm',
    'rollcall-V-linux-arm64.cdx.json',
    'rollcall-V-linux-arm64.tar.gz',
    'rollcall-V-linux-x64.cdx.json',
    'rollcall-V-linux-x64.tar.gz',
    'rollcall-V.tgz',
    'rollcall-chart-V.tgz',
    'rollcall-client-V.tgz',
    'rollcall_V_amd64.deb',
    'rollcall_V_arm64.deb',
  ]);
});

step('apt-get installs the newest version', async () => {
  await host.run('systemd-run --uid=nobody python3 -m http.server --directory /srv/rollcall 8000');
  await expect.poll(() => host.run(`curl --silent ${address}`)).toContain('rollcall.gpg');
  // Debian's mirror cannot be reached, and nobody answers questions.
  await host.run('rm /etc/apt/sources.list');
  await host.write('/etc/apt/apt.conf.d/yes', 'APT::Get::Assume-Yes "true";\n');
  const commands = documentedBlock('docs/how-to/install.md', 'From an apt repository', 'sh')
    .replaceAll('ADDRESS', address)
    .replace('stable', programVersion.includes('-') ? 'prerelease' : 'stable');
  expect(await host.run(commands, asAdmin)).toMatch(/Suggested packages:\s+apprise/);
  expect(await host.run('rollcall --version')).toContain(programVersion);
});

step('the other files can be verified as the reference says', async () => {
  const commands = documentedBlock('docs/reference/packages.md', 'Verify a package', 'sh');
  await host.run(`cp /srv/rollcall/{rollcall.gpg,releases/${programVersion}/{SHA*,*.x86_64.rpm}} .`);
  expect(await host.run(commands)).toContain('x86_64.rpm: OK');
  expect(await host.run('rpm --query --suggests --package *.rpm')).toBe('apprise');
});

step('the previous version can still be installed', async () => {
  const command = documentedCommand('docs/how-to/upgrade.md', 'With apt', /rollcall=VERSION/);
  await host.run(`${command.replace('VERSION', previous.version)} --allow-downgrades`, asAdmin);
  await init(host);
  await waitUntilHealthy([host], []);
  expect(await runningVersion()).toBe(previous.version);
});

step('a changed package is refused', async () => {
  const file = `/srv/rollcall/releases/${programVersion}/*_$(dpkg --print-architecture).deb`;
  // This changes a date in the header, so the package keeps its size and dpkg would accept it.
  await host.run(
    `apt-get clean; cp ${file} original; printf 0 | dd of=$(ls ${file}) bs=1 seek=24 conv=notrunc`,
  );
  await expect(host.run('apt-get upgrade')).rejects.toThrow('Hash Sum mismatch');
  await host.run(`cp original ${file}`);
});

step('apt-get upgrade upgrades the running agent', async () => {
  await host.run('apt-get update && apt-get upgrade');
  await waitUntilHealthy([host], []);
  expect(await runningVersion()).toBe(programVersion);
});
