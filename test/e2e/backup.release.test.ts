/** Variants of the restore in `backup.test.ts` that need many starts of servers. */

import { expect, test } from 'vitest';
import { expectWorking, positionOf, restoreOn, startCluster } from './backup-cluster.ts';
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
