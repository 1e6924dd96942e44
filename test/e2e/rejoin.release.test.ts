import { existsSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { addHost, expectState, keysOf, rotate, s1, useNewClusters } from './rejoin-cluster.ts';

useNewClusters();

test('a server that missed a rotation restores the quorum, and its old key does not return', async () => {
  const [s2, s3] = [await addHost('s2', 'server'), await addHost('s3', 'server')];
  await s1.agent!.stop();
  await expect.poll(() => s2.runInProcess('operator', 'raft', 'list-peers')).toMatch(/s[23] .* leader/);
  await rotate(s2);
  const rotated = keysOf(s2);
  await Promise.all([s2.agent!.kill(), s3.agent!.kill()]);
  // The first server has no `retry_join`, neither of the two has a leader, and the one with the new key has
  // new addresses.
  await s2.changePorts();
  s1.start();
  await expect.poll(s1.log).toMatch(/No other server answers.*retry_join/);
  expect(await s1.runInProcess('members')).toMatch(/^0 /);
  s2.start();
  await expect.poll(() => s1.runInProcess('operator', 'raft', 'list-peers')).toContain('leader');
  await expect.poll(() => [keysOf(s1), keysOf(s2)]).toEqual([rotated, rotated]);
});

test('after its server was replaced, a host finds a server that it has seen, or is repaired by `enroll` without a restart', async () => {
  const [early, late] = [await addHost('web-1'), await addHost('web-2')];
  await early.agent!.stop();
  const s2 = await addHost('s2', 'server');
  await expect.poll(() => late.read('data/enrollment/servers')).toContain(`:${s2.ports.server}`);
  await late.agent!.stop();
  expect(await s1.run('leave')).toMatch(/^0 /);
  await s1.agent!.ended;
  await expect.poll(() => s2.runInProcess('operator', 'raft', 'list-peers')).toMatch(/s2 .* leader/);
  await rotate(s2);
  late.start();
  await expectState(s2, 'web-2', 'alive');

  early.start();
  const advice = /No server answers: .*connection refused.*If they were replaced.*`rollcall enroll TOKEN`/s;
  await expect.poll(early.log).toMatch(advice);
  expect(await early.run('doctor')).toMatch(advice);
  expect(await early.enroll(s2)).toMatch(/^0 web-1 is already enrolled .* list of servers was updated/);
  await expectState(s2, 'web-1', 'alive');
  expect(early.read('etc/enrollment.yaml')).toContain(`retry_join:\n  - 127.0.0.1:${s2.ports.serf}\n`);
  expect(await early.enroll(s2)).toContain('Nothing was changed');
});

test('after the only server got new addresses while a host was off, `retry_join` and a reload repair it', async () => {
  const web = await addHost('web-1');
  await web.agent!.stop();
  await s1.agent!.stop();
  await s1.changePorts();
  s1.start();
  await expect.poll(s1.log).toContain('agent s1 started');
  web.start();
  await expect.poll(web.log).toContain('put `retry_join: [ADDRESS]` into');
  writeFileSync(`${web.home}/etc/servers.yaml`, `retry_join: ["127.0.0.1:${s1.ports.serf}"]`);
  expect(await web.runInProcess('reload')).toMatch(/^0 /);
  await expect.poll(web.log).toContain('connected to server');
  expect(await web.run('doctor')).not.toContain('join address (');
});

test('a server without a leader gives the key to an enrolled host, but not to a removed one', async () => {
  const [s2, web, stolen] = [await addHost('s2', 'server'), await addHost('web-1'), await addHost('web-2')];
  await web.agent!.stop();
  stolen.agent!.signal('SIGSTOP');
  await expectState(s1, 'web-2', 'failed');
  await s1.runInProcess('force-leave', '--revoke', 'web-2');
  await rotate();
  await s2.agent!.kill();
  await expect.poll(() => s1.run('doctor')).toMatch(/^1 critical +servers/);
  web.start();
  stolen.agent!.signal('SIGCONT');
  await expectState(s1, 'web-1', 'alive');
  const advice = /web-2 was removed from the cluster.*`rollcall enroll TOKEN`/s;
  await expect.poll(stolen.log).toMatch(advice);
  expect(await stolen.run('doctor')).toMatch(advice);
  expect(existsSync(`${stolen.home}/data/local/gossip.keyring`)).toBe(false);
  expect(stolen.log()).not.toContain('got the current gossip key');
});
