import { expect, test } from 'vitest';
import { NotifyRules } from '../../../server/notify/rules.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { callLeader } from '../../sim/system/applying.ts';
import { notifySettings } from '../../sim/system/receivers.ts';
import { startSystem } from '../leader/self-monitoring/system.ts';
import { apply, noRules, steady } from './applied-rules.ts';

const forEverything = notifySettings.receivers!.map((each) => ({ ...each, default: true }));

test('moving the rules from files to apply and back notifies no open problem again', async () => {
  const { system, wait, told, setShop } = await startSystem(1);
  setShop(false);
  await wait(70);
  for (const notify of [{ receivers: forEverything }, 'files']) {
    expect((await apply(system, notify)).rerouted.count).toBe(0);
    await wait(20);
  }
  setShop(true);
  await wait(40);
  expect(told()).toEqual(['firing shop', 'resolved shop']);
});

test('a receiver that the servers do not allow is not used, and the other receivers are told', async () => {
  const { system, wait, told, setShop } = await startSystem(3, noRules);
  const { warnings } = await apply(system, {
    receivers: [steady, { name: 'run', type: 'exec', args: ['/bin/true'], default: true }],
  });
  expect(warnings).toEqual([
    expect.stringMatching(/^on \S+, \S+ .*\S+, the receiver run cannot be used, .*allow: \[programs\]/),
  ]);
  setShop(false);
  await wait(150);
  expect(told()).toEqual(['firing shop', 'firing _server_delivery']);
  expect(system.receivers.arrivals).toHaveLength(2);
  const status = await callLeader(system, 'GET /v1/notify/status', { param: '', query: '' });
  expect(status.Warnings).toEqual(Array(3).fill(expect.stringContaining('the receiver run cannot be used')));
});

test('messages use the link and the time zone of the web page, unless a file has them', async () => {
  const { system, wait, received, setShop } = await startSystem(1, noRules);
  await apply(system, { receivers: [steady] });
  const set = (params: object) => callLeader(system, 'notify.settings', params);
  await expect(set({ pageUrl: 'page.example:8500' })).rejects.toThrow('must be a URL');
  await expect(set({ timezone: 'Bavaria' })).rejects.toThrow('such as Europe/Berlin');
  await set({ pageUrl: 'page.example/ui/', timezone: 'Tokyo' });
  setShop(false);
  await wait(70);
  await apply(system, { page_url: 'https://file.example', receivers: [steady] });
  setShop(true);
  await wait(40);
  expect(received().map(({ url, timezone }) => [url.replace(/\/ui.*/, ''), timezone])).toEqual([
    ['https://page.example', 'Asia/Tokyo'],
    ['https://file.example', 'Asia/Tokyo'],
  ]);
});

test('a removed receiver leaves neither its results nor the message that waited for it', async () => {
  const { system, wait, setShop } = await startSystem(1, noRules);
  await apply(system, { receivers: forEverything });
  system.receivers.block(system.servers, ['unsteady']);
  setShop(false);
  await wait(70);
  await apply(system, { receivers: [steady] }, true);
  await wait(20);
  const { Recent } = await callLeader(system, 'GET /v1/notify/status', { param: '', query: '' });
  expect(new Set(Recent.map(({ Receiver }) => Receiver))).toEqual(new Set(['steady']));
  expect(await callLeader(system, 'GET /v1/notify/failed', { param: '', query: '' })).toEqual([]);
});

test('only a receiver that names a file can take too long to read', async () => {
  const clock = new VirtualClock();
  const admit = (resolved: unknown) =>
    new Promise((resolve) => clock.after(5_000, () => resolve({ resolved, secrets: [] })));
  const ports = { clock, own: { config: () => null }, applied: { admit, files: () => [] } };
  const receivers = [
    { name: 'phone', type: 'apprise', url: 'gotify://push.example/token' },
    { name: 'run', type: 'exec', args: ['/mnt/page'] },
  ];
  const examined = new NotifyRules(ports as never).examine({ receivers } as never);
  await clock.settleFor(11_000);
  expect((await examined).refused).toEqual([['the receiver run', 'reading its files takes more than 2 s']]);
});
