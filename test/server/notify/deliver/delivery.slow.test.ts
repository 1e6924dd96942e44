import { expect, test, vi } from 'vitest';
import { notifyConfigOf } from '../../../../proto/schema/notify/config-of.ts';
import { notifySettings } from '../../../sim/system/receivers.ts';
import { startSystem } from '../../leader/self-monitoring/system.ts';

test('when no server reaches a receiver, the others are told once, also across a change of leader', async () => {
  const { system, followers, wait, told, received, setShop, hasHeartbeat } = await startSystem();
  const repair = system.receivers.block(system.servers, ['unsteady']);
  setShop(false);
  await wait(120);
  expect(received()[1]!.title).toBe('unsteady gets no messages');
  expect(received()[1]!.text).toContain('cannot be delivered to the receiver unsteady');
  system.transferLeadership(followers[0]!);
  expect(await hasHeartbeat()).toBe(true);
  expect(told()).toEqual(['firing shop', 'firing _server_delivery']);
  repair();
  await wait(180);
  expect(told().slice(2)).toEqual(['resolved _server_delivery']);
  expect(received()[2]!.title).toMatch(/^Receiver unsteady has recovered after/);
});

test('a broken receiver that is removed has not recovered', async () => {
  const { system, leader, wait, received, setShop } = await startSystem(1);
  system.receivers.block(system.servers, ['unsteady']);
  setShop(false);
  await wait(120);
  const receivers = notifySettings.receivers!.flatMap((each) =>
    each.name === 'steady' ? { ...each, default: true } : [],
  );
  leader.configure = (config) => ({ ...config, notify: notifyConfigOf({ receivers }) });
  await leader.reload();
  await wait(60);
  expect(received().at(-1)!.title).toMatch(/^Receiver unsteady was removed after/);
});

test('an open warning goes to the new URL that a file of a receiver has', async () => {
  const { system, leader, wait, told, setShop } = await startSystem(1);
  const make = system.receivers.make.bind(system.receivers);
  const reloadWith = async (place: string) => {
    vi.spyOn(system.receivers, 'make').mockImplementation((...given) => ({
      ...make(...given),
      places: [place],
    }));
    leader.configure = (config) => ({ ...config, notify: notifyConfigOf(structuredClone(notifySettings)) });
    await leader.reload();
  };
  await reloadWith('typo');
  system.receivers.block(system.servers, ['unsteady']);
  setShop(false);
  await wait(120);
  const { length } = told();
  await reloadWith('right');
  await wait(30);
  expect(told().slice(length)).toContain('firing _server_delivery');
});

test('the heartbeat stops while no receiver can be reached', async () => {
  const { system, wait, setShop, hasHeartbeat } = await startSystem();
  const repair = system.receivers.block(system.servers);
  setShop(false);
  await wait(100);
  expect(await hasHeartbeat()).toBe(false);
  repair();
  expect(await hasHeartbeat()).toBe(true);
});
