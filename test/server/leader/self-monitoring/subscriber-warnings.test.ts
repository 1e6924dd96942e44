import { expect, test } from 'vitest';
import { callLeader } from '../../../sim/system/applying.ts';
import { start } from './subscribers.ts';
import { startSystem } from './system.ts';

test('a cursor that nobody reads gets a warning 5 minutes after the next event, until it is deleted', async () => {
  const { system, wait, setShop, told, received, acknowledge } = await start(1);
  await acknowledge('gone');
  await acknowledge('nightly');
  await callLeader(system, 'cursor.configure', { name: 'nightly', warnAfterMs: null });
  await wait(60);
  setShop(false);
  await wait(295);
  expect(told()).toEqual([]);
  await wait(25);
  await callLeader(system, 'cursor.remove', { name: 'gone' });
  await wait(10);
  expect(told()).toEqual(['firing Subscriber gone', 'resolved Subscriber gone']);
  expect(received().at(-1)!.title).toContain('Subscriber gone was removed');
});

test('restarting at the same open problem is no progress, but handling problems or reading now and then is', async () => {
  const { system, wait, told, acknowledge, follow } = await start(1);
  for (let left = 8; left > 0; left--) {
    await acknowledge('crashing', 3);
    await acknowledge('crashing', 2);
    await acknowledge('slow', left);
    for (const name of ['crashing', 'slow'])
      await callLeader(system, 'cursor.configure', { name, warnAfterMs: 30_000 });
    const disconnect = follow('polling', true);
    await wait(0.2);
    disconnect();
    await wait(20);
  }
  expect(told()).toEqual(['firing Subscriber crashing']);
});

test('many abandoned cursors cause a limited number of warnings', async () => {
  const { system, wait, told, acknowledge } = await start(1);
  for (let n = 0; n < 25; n++) {
    await acknowledge(`job-${n}`, 0, 0);
    await callLeader(system, 'cursor.configure', { name: `job-${n}`, warnAfterMs: 5_000 });
  }
  await wait(30);
  expect(told()).toHaveLength(21);
  expect(told().at(-1)).toBe('firing Subscribers');
});

test('without receivers, a subscriber that is gone stops the heartbeat', async () => {
  const { system, wait, setShop, hasHeartbeat } = await startSystem(1, {
    receivers: [],
    routes: [],
    on_quorum_loss: [],
  });
  await callLeader(system, 'cursor.acknowledge', { name: 'pager', offset: system.referenceLog.last });
  setShop(false);
  expect(await hasHeartbeat()).toBe(true);
  await wait(260);
  expect(await hasHeartbeat()).toBe(false);
});
