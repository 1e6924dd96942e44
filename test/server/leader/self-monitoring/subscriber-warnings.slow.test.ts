import { expect, test } from 'vitest';
import { callLeader } from '../../../sim/system/applying.ts';
import { start } from './subscribers.ts';

test('only the stuck subscriber gets a warning, which elections neither delay nor end', async () => {
  const { system, followers, wait, follow, setShop, told, acknowledge } = await start(3);
  follow('healthy', true);
  follow('stuck', false);
  await wait(2);
  setShop(false);
  await wait(35);
  system.transferLeadership(followers[0]!);
  await wait(20);
  expect(told()).toEqual([]);
  await wait(25);
  expect(told()).toEqual(['firing Subscriber stuck']);
  system.transferLeadership(followers[1]!);
  await wait(70);
  expect(told()).toEqual(['firing Subscriber stuck']);
  const { servers } = await callLeader(system, 'server.list', { stale: true });
  expect(servers.flatMap(({ warnings = [] }) => warnings)).toEqual([
    expect.stringContaining('"stuck" for at least 1 min. Its subscriber was connected'),
  ]);
  await acknowledge('stuck');
  await wait(10);
  expect(told()).toEqual(['firing Subscriber stuck', 'resolved Subscriber stuck']);
});
