/** An enrolled host that has lost contact with its cluster returns by itself, or says what repairs it. */

import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { startGossip } from '../../agent/gossip/runtime/gossip-client.ts';
import { keyToBase64 } from '../../proto/gossip/encryption.ts';
import { describeWithPeers, libfaketime } from '../peers.ts';
import { addHost, expectState, hosts, keysOf, rotate, s1, useNewClusters } from './rejoin-cluster.ts';

useNewClusters();

/** Runs the command in a piece of advice that deletes files. */
function deleteAsAdvised(advice: string): void {
  execFileSync('sh', ['-c', /`(sh -c '.*?')`/.exec(advice)![1]!]);
}

test('hosts that were shut down, killed or not started yet during two rotations get the new key', async () => {
  const [stopped, killed, unstarted] = [
    await addHost('web-1'),
    await addHost('web-2'),
    await hosts.add('web-3'),
  ];
  await unstarted.enroll(s1);
  await Promise.all([stopped.agent!.stop(), killed.agent!.kill()]);
  await expectState(s1, 'web-2', 'failed');
  await rotate();
  expect(await rotate()).toContain('Without the new key: web-1, web-2. Each enrolled host gets the key');
  expect(await stopped.run('doctor')).toMatch(/^1 critical +agent.*passing +servers.*passing +reachability/s);
  for (const host of [stopped, killed, unstarted]) host.start();
  for (const host of [stopped, killed, unstarted]) {
    await expectState(s1, host.name, 'alive');
    await expect.poll(host.log).toContain('connected to server');
    // A host uses the key that it has fetched while it is still writing the file.
    await expect.poll(() => keysOf(host)).toEqual(keysOf(s1));
    expect(host.log()).not.toContain('`encrypt`');
  }
});

test('a host that was removed while it runs can neither change the gossip key nor learn the next one', async () => {
  const [web, stolen] = [await addHost('web-1'), await addHost('web-2')];
  await s1.runInProcess('force-leave', '--revoke', 'web-2');
  const oldKey = stolen.read('data/enrollment/gossip.key');
  const ownKey = Buffer.alloc(32, 7).toString('base64');
  const intruder = await startGossip({
    name: 'intruder',
    bind: { host: '127.0.0.1', port: 0 },
    keys: [oldKey],
  });
  try {
    expect(await intruder.join([`127.0.0.1:${s1.ports.serf}`])).toEqual({ joined: 1, failures: [] });
    await expect.poll(() => web.runInProcess('members')).toContain('intruder');
    await expect.poll(() => s1.runInProcess('members')).toMatch(/^web-2 .* revoked /m);
    for (const operation of ['install', 'use', 'list'] as const) {
      const { failures } = await intruder.keys(operation, operation === 'use' ? oldKey : ownKey);
      expect(Object.keys(failures)).toEqual(expect.arrayContaining(['s1', 'web-1']));
    }
    expect(await rotate()).toMatch(/Without the new key: .*web-2.*do not give them the key/);
    expect(intruder.ring().keys.map(keyToBase64)).toEqual([oldKey, ownKey]);
  } finally {
    await intruder.stop();
  }
  await expect.poll(() => keysOf(web)).toEqual([expect.not.stringContaining(oldKey)]);
  expect(await web.run('doctor')).toContain('the same gossip keys as the server s1');
  expect(await web.runInProcess('keyring', 'list')).toContain('Permission denied');
  expect(existsSync(`${stolen.home}/data/local/gossip.keyring`)).toBe(false);
  await expect
    .poll(() => s1.runInProcess('events', '--kind', 'security.keyring_changed', '--node', 'web-1'))
    .toMatch(
      /installed the gossip key (\w{8}), at the request of the server s1.*made \1 the primary.*removed the/s,
    );
});

test('a host of a lost cluster is told to enroll in the new one, and that advice works', async () => {
  const web = await addHost('web-1');
  await s1.agent!.kill();
  const next = await hosts.add('s1', s1.ports);
  await next.runInProcess('init', ...next.flags);
  next.start();
  const advice = /belongs to another cluster than this host\..*If the cluster was set up again/s;
  await expect.poll(web.log).toMatch(advice);
  const doctor = await web.run('doctor');
  expect(doctor).toMatch(advice);
  expect(doctor + web.log()).not.toMatch(/same `encrypt`|Set encrypt|Start the failed servers/);
  await web.agent!.stop();
  deleteAsAdvised(doctor);
  expect(await web.enroll(next)).toMatch(/^0 web-1 is enrolled/);
  web.start();
  await expectState(next, 'web-1', 'alive');
});

async function copyOf(original: typeof s1) {
  const copy = await hosts.add('web-2');
  // The original runs, and may rename a temporary file during the copy.
  const filter = (path: string) => !/\/\.(config|lock)|\.tmp$/.test(path);
  cpSync(original.home, copy.home, { recursive: true, filter });
  let config = original.read('etc/enrollment.yaml').replaceAll(original.home, copy.home);
  for (const [kind, port] of Object.entries(original.ports))
    config = config.replace(`: ${port}\n`, `: ${copy.ports[kind as 'http']}\n`);
  writeFileSync(`${copy.home}/etc/enrollment.yaml`, config);
  return copy;
}

test('a copy of a host is told that it is one and what to delete, and that advice works', async () => {
  const original = await addHost('web-1');
  const copy = await copyOf(original);
  const advice = /one host is a copy of the other.*On the copy, stop its agent, delete/s;
  // The first run takes a new node id, and a service manager then starts the agent again.
  for (let run = 0; run < 2; run++) {
    expect(await copy.start().ended).toBe(1);
    expect(copy.log()).toMatch(advice);
  }
  expect(await copy.run('doctor', '--config', `${copy.home}/etc`)).toMatch(advice);
  rmSync(`${copy.home}/etc/admin.token`);
  expect(await copy.enroll(s1, 'client', '--node', 'web-1')).toMatch(
    /^1 .*whose agent runs at .*If this host is a copy/,
  );
  rmSync(`${copy.home}/data/enrollment/cert.pem`);
  expect(await copy.enroll(s1, 'client', '--node', 'web-1')).toMatch(/^1 .*If this host is a copy/);
  const refusal = await copy.enroll(s1);
  expect(refusal).toMatch(/^1 .*has the key of web-1, so it cannot enroll as web-2\. If it is a copy/);
  deleteAsAdvised(refusal);
  expect(await copy.enroll(s1)).toMatch(/^0 web-2 is enrolled/);
  copy.start();
  await expectState(s1, 'web-2', 'alive');
  expect(await original.runInProcess('checks')).toMatch(/^0 /);
});

test('a refused copy does not take the place of its stopped original until it enrolls', async () => {
  const original = await addHost('web-1');
  const copy = await copyOf(original);
  expect(await copy.start().ended).toBe(1);
  await original.agent!.stop();
  await expectState(s1, 'web-1', 'left');
  expect(await copy.start().ended).toBe(1);
  expect(await copy.run('doctor', '--config', `${copy.home}/etc`)).toMatch(/refused until it enrolls again/);
  expect(await copy.enroll(s1, 'client', '--node', 'web-1')).toMatch(/^0 web-1 is enrolled/);
  copy.start();
  await expectState(s1, 'web-1', 'alive');
});

test('`doctor` does not miss other servers in a cluster with one server', async () => {
  expect(await s1.run('doctor', '--config', `${s1.home}/etc`)).toMatch(/skipped +servers/);
});

test('`enroll` and `doctor` say so when the servers cannot reach the advertised address', async () => {
  const web = await hosts.add('web-1');
  // The agent listens on 127.0.0.1, so nothing answers at this address.
  const finding =
    /Other hosts cannot reach this host: s1 got no answer from 127\.0\.0\.9 on TCP port \d+, UDP port/;
  expect(await web.enroll(s1, 'client', '--advertise', '127.0.0.9')).toMatch(finding);
  web.start();
  await expect.poll(() => web.run('doctor')).toMatch(finding);
  // Until the restart, the agent at the old address is no copy of this host.
  await web.enroll(s1, 'client', '--advertise', '127.0.0.1');
  expect(await web.run('doctor', '--config', `${web.home}/etc`)).toMatch(/passing +servers/);
});

test('an agent that was started before `enroll` logs that it is alone, and joins after a restart', async () => {
  const web = await hosts.add('web-1');
  mkdirSync(`${web.home}/etc`, { recursive: true });
  const alone = web.start(web.flags);
  await expect.poll(web.log).toMatch(/this agent is alone.*`rollcall enroll TOKEN`/);
  expect(await web.enroll(s1)).toMatch(/^0 .*Restart it/s);
  await alone.stop();
  web.start();
  await expectState(s1, 'web-1', 'alive');
});

test.runIf(process.geteuid?.() === 0)(
  'as root, `doctor` reads the data directory only with the rights of its owner',
  async () => {
    const web = await hosts.add('web-1');
    await web.enroll(s1);
    const token = `${web.home}/data/enrollment/agent.token`;
    execFileSync('sh', [
      '-c',
      `chmod 755 ${web.home}/.. ${web.home}; chown -R 65534 ${web.home}/data; chown 0 ${token}`,
    ]);
    expect(await web.run('doctor')).toMatch(/critical +config .*agent\.token/s);
  },
);

describeWithPeers('with a wrong clock', ['faketime'], () => {
  test('a host that boots in 1970 names its clock', async () => {
    const web = await addHost('web-1');
    await web.agent!.stop();
    web.start(undefined, {
      LD_PRELOAD: libfaketime,
      FAKETIME: '@1970-01-02 00:00:00',
      FAKETIME_DONT_FAKE_MONOTONIC: '1',
    });
    const cause = /The clock of this host says 1970-.* that of the server .*timedatectl/s;
    await expect.poll(web.log).toMatch(cause);
    expect(await web.run('doctor')).toMatch(cause);
  });
});
