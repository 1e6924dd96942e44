import { expect, test } from 'vitest';
import { startSystem } from '../../../server/leader/self-monitoring/system.ts';

test.each(['leader', 'follower'])(
  'a %s with a full disk fails with its reason, and never leaves in its restart loop',
  async (role) => {
    const { system, leader, followers, wait, received, setShop } = await startSystem();
    const { host, name } = role === 'leader' ? leader : followers[0]!;
    host.disk.isFull = true;
    setShop(false);
    await wait(120);
    expect(host.starts).toBeGreaterThan(5);
    expect(system.referenceLog.events.filter(({ Kind }) => Kind === 'node.left')).toEqual([]);
    const aboutNode = received().filter(({ alerts: [alert] }) => alert?.node === name && alert.check === '');
    expect(aboutNode.map(({ kind }) => kind)).toEqual(['firing']);
    expect(aboutNode[0]!.text).toMatch(/exited with an error: .*(full|ENOSPC)/);
  },
);

test('a server without free space does not recover, although its preallocated files can be written', async () => {
  const { followers, wait, told } = await startSystem();
  const server = followers[0]!;
  server.end('kill');
  await wait(15);
  server.host.disk.reportedSpace = { freeBytes: 0, totalBytes: 2 ** 30 };
  server.start();
  await wait(30);
  expect(told()).toEqual(['firing']);
});
