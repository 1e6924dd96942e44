/** `rollcall backup` and `rollcall restore` with real processes, in clusters made by `init` and `enroll`. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { replaceFlags } from '../agent/cli/replace-flags.ts';
import { EnrolledWalkthrough } from '../docs/enrolled-walkthrough.ts';
import { program } from '../launcher/command.ts';
import { describeWithPeers } from '../peers.ts';
import { freePort } from '../ports.ts';
import { call, expectWorking, startCluster } from './backup-cluster.ts';
import type { EnrolledHost } from './enrolled-hosts.ts';

const guide = 'docs/how-to/back-up-and-restore.md';

describeWithPeers('the guide to backups', ['curl', 'age-keygen'], () => {
  test('its commands write a watched backup, restore it into the cluster, and restore it on a new host', async () => {
    const { hosts, s1, addClient } = await startCluster();
    const web = await addClient('web-1');
    const follower = async (host: EnrolledHost, replacements = {}) => {
      const walkthrough = new EnrolledWalkthrough(host, await freePort(), replacements);
      onTestFinished(() => walkthrough.stop());
      return walkthrough;
    };
    const old = await follower(s1);
    await old.follow(guide, 'Create a key');
    await old.run('mv rollcall-backup.pub /etc/; mv rollcall-backup.key /root/');
    for (const step of [
      'Write a backup',
      'Write one every night',
      'Go back to a backup in a running cluster',
    ])
      await old.follow(guide, step);
    await old.run('sudo rollcall backup - | sudo rollcall restore --dry-run -');
    await old.run('! sudo rollcall backup - >/dev/full');
    await old.run('! sudo rollcall export >/dev/full');
    expect(await s1.runInProcess('cron-jobs')).not.toContain('rollcall-backup');
    const names = readdirSync(`${s1.home}/backups/rollcall`);
    for (const name of names)
      expect(s1.read(`backups/rollcall/${name}`)).toMatch(/^age-encryption\.org\/v1\n/);
    const nightly = names.find((name) => name !== 'first.backup');
    const { text: earlier } = await call(s1, s1, '/v1/events?after=0&limit=3');
    await s1.agent!.kill();
    const s9 = await hosts.add('s9');
    const restored = await follower(s9, {
      'restore /root/rollcall.backup': `restore ${s1.home}/backups/rollcall/${nightly} ${s9.flags.join(' ')}`,
      '/root/': `${s1.home}/root/`,
      'enable --now': 'start',
    });
    await restored.follow(guide, 'Restore after the loss of all servers');
    expect(await s9.runInProcess('cron-jobs')).toContain('rollcall-backup');
    await expectWorking(web, s9);
    expect((await call(s9, s9, '/v1/events?after=0&limit=3')).text).toBe(earlier);
    const timeline = await s9.run('events', '--after', '0');
    expect(timeline).toMatch(/web-1.*restored from a backup.*after-s9/s);
  });
});

describeWithPeers('in a terminal', ['script'], () => {
  test('restore asks before it writes outside of its folders, and writes only after a yes', async () => {
    const { hosts, s1, file } = await startCluster();
    const secret = `${s1.home}/rack`;
    writeFileSync(secret, 'rack-7');
    writeFileSync(`${s1.home}/etc/meta.yaml`, `node_meta: {rack: "\${file:${secret}}"}`);
    expect(await s1.run('enroll', '--config', `${s1.home}/etc`, '--allow', 'containers')).toMatch(/^0 /);
    await s1.runInProcess('backup', file);
    await s1.agent!.kill();
    rmSync(secret);
    const s9 = await hosts.add('s9');
    const answer = async (text: string) => {
      const command = [process.execPath, program, 'restore', file, ...s9.flags]
        .map((word) => `'${word}'`)
        .join(' ');
      const terminal = spawn('script', ['--quiet', '--return', '--command', command, '/dev/null'], {
        env: { PATH: process.env.PATH, HOME: s9.home },
      });
      onTestFinished(() => void terminal.kill());
      let screen = '';
      terminal.stdout.on('data', (chunk) => {
        screen += chunk;
      });
      await expect.poll(() => screen).toMatch(/create \S+rack .*Make these changes\? \[y\/N\]/s);
      terminal.stdin.write(`${text}\r`);
      const [code] = await once(terminal, 'close');
      expect(screen.includes('rollcall enroll --allow containers')).toBe(code === 0);
      return [code, existsSync(secret), existsSync(s9.home)];
    };
    expect(await answer('')).toEqual([1, false, false]);
    expect(await answer('y')).toEqual([0, true, true]);
  });
});

test.runIf(process.geteuid?.() === 0)(
  'root leaves all restored data to the owner of the data directory, as the systemd service needs it',
  async () => {
    const { hosts, s1, file } = await startCluster();
    await s1.runInProcess('backup', file);
    await s1.agent!.kill();
    const s9 = await hosts.add('s9');
    const data = `${s9.home}/data`;
    mkdirSync(data, { recursive: true });
    chownSync(data, 65_534, 65_534);
    for (const folder of [dirname(s9.home), s9.home]) chmodSync(folder, 0o755);
    expect(await s9.run('restore', file, ...s9.flags)).toMatch(/^0 /);
    const names = readdirSync(data, { recursive: true });
    expect(names).toContain('enrollment/ca-key.pem');
    expect(names.filter((name) => statSync(`${data}/${name}`).uid !== 65_534)).toEqual([]);
    expect(statSync(`${s9.home}/etc/operator.token`).uid).toBe(0);
  },
);

test('a backup or restore that cannot work says why, and changes nothing', async () => {
  const { hosts, s1, addClient, file } = await startCluster();
  const web = await addClient('web-1');
  expect(await web.run('backup', file)).toMatch(/^1 .*this host is a client agent/);
  expect(await s1.run('backup', file, '--token', 'anonymous')).toMatch(/^1 .*Permission denied/);
  expect(existsSync(file)).toBe(false);
  symlinkSync('nowhere', `${file}.link`);
  expect(await s1.run('backup', `${file}.link`)).toMatch(/^2 .*name a regular file/);
  expect(await s1.run('silence', 'add', '--node', 'web-1', '--for', '30d', '--reason', 'moving')).toMatch(
    /^0 /,
  );
  writeFileSync(`${s1.home}/etc/large.bin`, Buffer.alloc(17 * 2 ** 20));
  expect(await s1.run('backup', file)).toMatch(/^0 /);
  rmSync(`${s1.home}/etc/large.bin`);
  const whole = readFileSync(file);
  writeFileSync(`${s1.home}/etc/broken.yaml`, 'node_meta: [');
  expect(await s1.run('backup', file)).toMatch(/^1 .*the backup is incomplete.*broken\.yaml/s);
  expect([readFileSync(file).equals(whole), existsSync(`${file}.incomplete`)]).toEqual([true, true]);
  rmSync(`${s1.home}/etc/broken.yaml`);
  const s9 = await hosts.add('s9');
  expect(await s9.run('restore', file, ...s9.flags)).toMatch(/^1 .*a server of this cluster still runs/);
  await s1.agent!.stop();
  expect(await s1.run('restore', file, ...s1.flags)).toMatch(/^1 .*already has the data of a cluster/);
  writeFileSync(`${file}.cut`, readFileSync(file).subarray(0, -5));
  expect(await s9.run('restore', `${file}.cut`, ...s9.flags)).toMatch(/^1 .*damaged or incomplete/);
  expect(await s9.run('restore', file, ...replaceFlags(s9.flags, ['--node', 'WEB-1']))).toMatch(
    /^1 .*choose another name/,
  );
  expect(await s9.run('restore', file, ...s9.flags, '--dry-run')).toMatch(
    /^0 .*in place of s1.*node=web-1 +until .*: moving/s,
  );
  expect(existsSync(s9.home)).toBe(false);
});

test('a restore into a running cluster lists the tokens and silences that return or disappear, and needs a confirmation', async () => {
  const { s1, file } = await startCluster();
  const create = async (Description: string): Promise<string> => {
    const body = JSON.stringify({ Description, Policies: [{ Name: 'global-management' }] });
    return JSON.parse((await call(s1, s1, '/v1/acl/token', body)).text).AccessorID;
  };
  const deleted = await create('former admin');
  await s1.runInProcess('silence', 'add', '--node', 'db-*', '--for', '1h', '--reason', 'new disk');
  await Promise.all([s1.run('backup', file), s1.run('snapshot', 'save', `${file}.snap`)]);
  const headers = { 'X-Consul-Token': s1.read('etc/operator.token') };
  const [{ ID }] = JSON.parse((await call(s1, s1, '/v1/silences')).text);
  for (const path of [`acl/token/${deleted}`, `silences/${ID}`])
    await fetch(`http://127.0.0.1:${s1.ports.http}/v1/${path}`, { method: 'DELETE', headers });
  const newer = await create('new admin');
  const listed = new RegExp(
    `returns +token +${deleted} +former admin \\(global-management\\)\ndisappears +token +${newer} .*\nreturns +silence .*new disk\n`,
  );
  const refused = await s1.run('restore', file);
  expect(refused).toMatch(/^2 .*add --yes/s);
  expect(refused).toMatch(listed);
  expect((await call(s1, s1, '/v1/acl/tokens')).text).not.toContain(deleted);
  // Scripts for Consul pass no --yes.
  expect(await s1.run('snapshot', 'restore', `${file}.snap`)).toMatch(listed);
  expect((await call(s1, s1, '/v1/acl/tokens')).text).toContain(deleted);
  expect(await s1.run('restore', file, '--dry-run')).toMatch(/^0 No token/);
});
