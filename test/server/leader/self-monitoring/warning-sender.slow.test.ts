/** Reminders and hand-overs of the warnings about the servers. */
import { expect, test } from 'vitest';
import { notifyConfigOf } from '../../../../proto/schema/notify/config-of.ts';
import type { NotifySettings } from '../../../../proto/schema/notify/settings.ts';
import { startSystem } from './system.ts';

const hook = (name: string, keys = {}) =>
  ({ type: 'webhook', name, url: `https://example.com/${name}`, ...keys }) as const;

test('a broken receiver is repeated, also to a new default receiver, and all who know of it hear its end', async () => {
  const settingsOf = (onDuty: string): NotifySettings => ({
    routes: [],
    receivers: [
      hook('unsteady', { default: true }),
      ...['steady', 'colleague'].map((name) => hook(name, { default: name === onDuty, repeat: '5m' })),
    ],
  });
  const { system, leader, wait, setShop } = await startSystem(1, settingsOf('steady'));
  const told = (name: string) =>
    system.receivers.arrivals
      .map(({ notification }) => notification)
      .filter(({ receiver, alerts }) => receiver === name && alerts[0]?.check === '_server_delivery');
  const kinds = (name: string) => told(name).map(({ kind }) => kind);
  const repair = system.receivers.block(system.servers, ['unsteady']);
  setShop(false);
  await wait(500);
  expect([kinds('steady'), kinds('colleague')]).toEqual([['firing', 'repeat'], []]);
  expect(told('steady')[1]!.title).toBe('unsteady still gets no messages');

  leader.configure = (config) => ({ ...config, notify: notifyConfigOf(settingsOf('colleague')) });
  await leader.reload();
  await wait(300);
  repair();
  await wait(120);
  expect(kinds('steady')).toEqual(['firing', 'repeat', 'resolved']);
  expect(kinds('colleague')).toEqual(['firing', 'repeat', 'resolved']);
  const keys = ['steady', 'colleague'].flatMap(told).map(({ key }) => key);
  expect(new Set(keys).size).toBe(keys.length);
});

test('a receiver for which nothing waits any more has not recovered until it accepts something', async () => {
  const { system, wait, setShop } = await startSystem(1, {
    routes: [],
    receivers: [
      hook('steady', { default: true }),
      hook('unsteady', { default: true }),
      { type: 'slack', name: 'chat', url: 'https://example.com/chat', default: false, repeat: '5m' },
    ],
  });
  const aboutChat = () =>
    system.receivers.arrivals
      .map(({ notification }) => notification)
      .filter(({ receiver, title }) => receiver === 'steady' && /\bchat\b/.test(title))
      .map(({ kind }) => kind);
  // The chat gets the warnings, and their reminders, only while no other receiver works.
  const repairSteady = system.receivers.block(system.servers, ['steady']);
  system.receivers.block(system.servers, ['unsteady']);
  setShop(false);
  await wait(200);
  const repairChat = system.receivers.block(system.servers, ['chat']);
  await wait(250);
  repairSteady();
  await wait(400);
  expect(aboutChat().filter((kind) => kind !== 'repeat')).toEqual(['firing']);
  repairChat();
  await wait(60);
  expect(aboutChat().at(-1)).toBe('resolved');
});

test('a lost quorum is repeated by one server', async () => {
  const { system, wait, told } = await startSystem(5, {
    receivers: [hook('steady', { repeat: '2m' }), hook('unsteady')],
  });
  for (const server of system.servers.slice(2)) server.end('kill');
  await wait(340);
  expect(told().filter((each) => each.startsWith('quorum'))).toEqual([
    'quorum_lost',
    'quorum_lost',
    'quorum_lost',
  ]);
});
