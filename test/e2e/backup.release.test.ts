/** Variants of the restore in `backup-and-restore.test.ts` that need many starts of servers. */

import { chmodSync, mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { ManagedProcess } from '../../examples/demo/process.ts';
import { serve } from '../http/serve.ts';
import { program } from '../launcher/command.ts';
import { call, expectWorking, positionOf, restoreOn, startCluster } from './backup-cluster.ts';
import type { EnrolledHost } from './enrolled-hosts.ts';

test('a backup of the second of three servers is enough, and more servers can enroll afterwards', async () => {
  const { hosts, s1, addClient, file } = await startCluster();
  const addServer = async (name: string, inviter: EnrolledHost) => {
    const host = await hosts.add(name);
    expect(await host.enroll(inviter, 'server')).toMatch(/^0 /);
    host.start();
    return host;
  };
  const peers = (host: EnrolledHost) => host.runInProcess('operator', 'raft', 'list-peers');
  const [s2, s3, web] = await Promise.all([addServer('s2', s1), addServer('s3', s1), addClient('web-1')]);
  await expect.poll(async () => (await peers(s2)).match(/ true\b/g)).toHaveLength(3);
  expect(await s2.run('backup', file)).toMatch(/^0 /);
  await Promise.all([s1, s2, s3].map(({ agent }) => agent!.kill()));
  const s9 = await hosts.add('s9');
  expect(await restoreOn(s9, file)).toContain('The old servers were removed: s1, s2, s3');
  await expectWorking(web, s9);
  // The name of a lost server is free again.
  const again = await addServer('s3', s9);
  await expect.poll(() => peers(again)).toMatch(/s3 /);
  expect(await peers(s9)).not.toMatch(/s1 |s2 /);
  expect(await s9.runInProcess('problems', '--format', 'json')).not.toMatch(/"s1"|"s2"|web-1/);
});

test('clients that enrolled after the backup return, also when the same file is restored a second time', async () => {
  const { hosts, s1, addClient, file } = await startCluster();
  const web = await addClient('web-1');
  await s1.runInProcess('backup', file);
  const late = await addClient('late-1');
  await s1.agent!.kill();
  // The first new server has the name and the addresses of the lost one.
  const again = await hosts.add('s1', s1.ports);
  await restoreOn(again, file);
  await Promise.all([expectWorking(web, again), expectWorking(late, again)]);
  const first = await positionOf(again);
  await again.agent!.kill();
  const s9 = await hosts.add('s9');
  await restoreOn(s9, file);
  await Promise.all([expectWorking(web, s9), expectWorking(late, s9)]);
  const second = await positionOf(s9);
  expect([second.index > first.index, second.offset > first.offset]).toEqual([true, true]);
});

test('the only server stops if it returns after a restore has replaced it, and so does the server of an earlier restore', async () => {
  const { hosts, s1, addClient, file } = await startCluster();
  const web = await addClient('web-1');
  await s1.runInProcess('backup', file);
  let lost = s1;
  for (const name of ['s8', 's9']) {
    await lost.agent!.kill();
    const server = await hosts.add(name);
    await restoreOn(server, file);
    await expectWorking(web, server);
    expect(await lost.start().ended).toBe(78);
    expect(lost.log()).toContain(`from before the cluster of ${name} was recovered or restored`);
    // The backup does not know s8, so s8 is reported like any other host that joins and then exits.
    expect(await server.runInProcess('problems', '--format', 'json')).toMatch(/^0 (?!.*"(s1|web-1)")/s);
    lost = server;
  }
});

test('a new host replaces the lost server: clients return with a newer gossip key, nobody is reported, and nothing goes back', async () => {
  const { hosts, s1, addClient, file } = await startCluster();
  const [web, db] = await Promise.all([addClient('web-1'), addClient('db-1')]);
  const secret = `${s1.home}/secrets/hook`;
  mkdirSync(`${s1.home}/secrets`, { mode: 0o750 });
  writeFileSync(secret, 'http://127.0.0.1:9/hook', { mode: 0o640 });
  writeFileSync(
    `${s1.home}/etc/notify.yaml`,
    `advertise_addr: 192.0.2.7\nnotify:\n  receivers: [{name: hook, type: webhook, url: "\${file:${secret}}"}]\n`,
  );
  writeFileSync(`${s1.home}/etc/empty.yaml`, '{}', { mode: 0o640 });
  chmodSync(`${s1.home}/etc`, 0o750);
  await call(s1, s1, '/v1/kv/saved', 'yes');
  expect(await s1.run('backup', file)).toMatch(/^0 .*this file is secret/s);
  expect(statSync(file).mode & 0o777).toBe(0o600);
  // From the first event on, because the key may be rotated before the subscriber has connected.
  const follow = [
    'events',
    '--follow',
    '--after',
    '0',
    '--format',
    'json',
    '--token-file',
    `${s1.home}/etc/operator.token`,
  ];
  const subscriber = new ManagedProcess('events', [
    program,
    ...follow,
    '--http-addr',
    `127.0.0.1:${web.ports.http}`,
  ]);
  onTestFinished(() => subscriber.kill().then(() => {}));
  await expect.poll(() => s1.runInProcess('keyring', 'rotate')).toMatch(/^0 /);
  await expect.poll(() => subscriber.lines.join()).toContain('security.keyring_changed');
  const before = await positionOf(s1);
  await s1.agent!.kill();
  rmSync(`${s1.home}/secrets`, { recursive: true });

  const s9 = await hosts.add('s9');
  // The package has made the folder, and an interrupted restore has written the file.
  mkdirSync(`${s9.home}/etc`, { recursive: true, mode: 0o755 });
  writeFileSync(`${s9.home}/etc/empty.yaml`, '{}', { mode: 0o600 });
  expect(await restoreOn(s9, file, '--allow-outside-writes')).toContain('advertise_addr: 192.0.2.7');
  const paths = [`${s1.home}/secrets`, secret, `${s9.home}/etc`, `${s9.home}/etc/empty.yaml`];
  expect(paths.map((path) => statSync(path).mode & 0o777)).toEqual([0o750, 0o640, 0o750, 0o640]);
  await Promise.all([expectWorking(web, s9), expectWorking(db, s9)]);
  expect((await call(web, s1, '/v1/kv/saved?raw')).text).toBe('yes');
  await expect.poll(() => subscriber.lines.join('\n')).toMatch(/restored from a backup.*after-s9/s);
  expect(subscriber.lines.join('\n')).not.toMatch(/node\.failed|problem\.opened/);
  expect(await s9.runInProcess('problems', '--format', 'json')).toContain('"Problems": []');
  expect(s9.log()).not.toContain('Start the servers');
  const after = await positionOf(s9);
  expect([after.index > before.index, after.offset > before.offset]).toEqual([true, true]);
});

test('an interrupted restore keeps the server from starting until the restore is repeated', async () => {
  const { hosts, s1, file } = await startCluster();
  await call(s1, s1, '/v1/kv/saved', 'yes');
  await s1.runInProcess('backup', file);
  await s1.agent!.kill();
  const s9 = await hosts.add('s9');
  // A folder in place of the temporary file makes a write in the middle of the restore fail.
  const obstacle = `${s9.home}/data/enrollment/invitations.json.tmp`;
  mkdirSync(`${obstacle}/inner`, { recursive: true });
  expect(await s9.run('restore', file, ...s9.flags)).toMatch(/^1 /);
  expect(await s9.start().ended).not.toBe(0);
  rmSync(obstacle, { recursive: true });
  await restoreOn(s9, file);
  await positionOf(s9);
  expect((await call(s9, s9, '/v1/kv/saved?raw')).text).toBe('yes');
});

test('a restored server notifies the applied receivers, and no client or log has their secrets', async () => {
  const site = await serve();
  const url = `${site.url}/SECRET`;
  const { hosts, s1, addClient, file } = await startCluster();
  const [urlFile, rules] = [`${s1.home}/url`, `${s1.home}/rules.json`];
  writeFileSync(urlFile, `${url}-file`);
  writeFileSync(`${s1.home}/etc/allow.yaml`, 'applied_checks: {allow: [file]}');
  await s1.agent!.stop();
  s1.start();
  await expect.poll(() => s1.runInProcess('checks', 's1')).toContain('passing');
  const web = await addClient('web-1');
  const receivers = [
    { name: 'plain', type: 'webhook', url },
    { name: 'from-file', type: 'webhook', url: `\${file:${urlFile}}`, default: true },
  ];
  writeFileSync(rules, JSON.stringify({ notify: { receivers, heartbeat: { url: `${url}-ping` } } }));
  expect(await s1.run('apply', rules)).toMatch(/^0 /);
  expect(await s1.run('backup', file)).toMatch(/^0 /);
  await s1.agent!.kill();
  rmSync(urlFile);
  const s9 = await hosts.add('s9');
  site.requests.length = 0;
  const output = await restoreOn(s9, file, '--allow-outside-writes');
  await expectWorking(web, s9);
  const denied = [await web.run('export'), await web.run('notify', 'test', 'plain')];
  for (const text of denied) expect(text).toMatch(/^1 /);
  await web.agent!.kill();
  await expect
    .poll(() => [...new Set(site.paths())].sort())
    .toEqual(['/SECRET', '/SECRET-file', '/SECRET-ping']);
  const shown = [
    output,
    ...denied,
    await s9.run('events'),
    await s9.run('export'),
    s1.log(),
    s9.log(),
    web.log(),
  ];
  expect(shown.join()).not.toContain('SECRET');
});
