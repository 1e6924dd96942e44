import { expect, test } from 'vitest';
import { startSystem } from './system.ts';

test.each([
  [3, '0 more servers may fail'],
  [5, '1 more server may fail'],
])('one of %i voters that stays shut down gives one warning: %s', async (count, text) => {
  const { system, leader, followers, wait, told, received } = await startSystem(count, {}, 120_000);
  followers[0]!.stop();
  await wait(135);
  expect(received()).toMatchObject([
    { title: expect.stringContaining('is missing') },
    { severity: 'warning', text: expect.stringContaining(text) },
  ]);
  const { servers } = await leader.api!.rpc.call('server.list', { stale: true });
  expect(servers.filter(({ problem }) => problem)).toMatchObject([
    { node: followers[0]!.name, problem: 'left', warnings: [expect.stringContaining(text)] },
  ]);
  system.transferLeadership(followers[1]!);
  await wait(30);
  expect(told()).toEqual(['firing', 'firing _server_voter']);
  followers[0]!.start();
  await wait(30);
  expect(told()).toEqual(['firing', 'firing _server_voter', 'resolved', 'resolved _server_voter']);
});

test('a rolling restart with a minute for each server notifies nothing', async () => {
  const { system, wait, told } = await startSystem();
  for (const server of system.servers) {
    server.stop();
    await wait(60);
    server.start();
    await wait(15);
  }
  expect(told()).toEqual([]);
});
