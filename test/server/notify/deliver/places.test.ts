import { expect, test } from 'vitest';
import type { ReceiverConfig } from '../../../../proto/schema/notify/receivers.ts';
import { placesOf, withoutPlaces } from '../../../../server/notify/deliver/places.ts';

const hook = { type: 'webhook', url: 'https://ann:old@example.com/hook?team=a&sig=1' };
const ntfy = { type: 'ntfy', url: 'https://ntfy.sh/alerts', token: 'old' };
const telegram = { type: 'telegram', token: '1:old', chat_id: 7 };
const exec = { type: 'exec', args: ['page'], env: { PHONE: '1', API_KEY: 'old' } };
const mail = { type: 'email', server: 'smtp.example.com:587', to: ['ann@example.com', 'bob@example.com'] };

test.each([
  [hook, { url: 'https://ann:new@example.com/hook?sig=2&team=a' }, false],
  [hook, { headers: { Authorization: 'Bearer new' }, timeout: '5s', name: 'other' }, false],
  [hook, { url: 'https://ann:old@example.com/other?team=a&sig=1' }, true],
  [hook, { url: 'https://ann:old@example.com/hook?team=b&sig=1' }, true],
  [hook, { type: 'slack' }, true],
  [{ ...hook, type: 'slack' }, { channel: '#ops' }, true],
  [ntfy, { token: 'new' }, false],
  [ntfy, { url: 'https://ntfy.sh/alert' }, true],
  [telegram, { token: '1:new', chat_id: '7' }, false],
  [telegram, { chat_id: 8 }, true],
  [telegram, { message_thread_id: 2 }, true],
  [{ type: 'pagerduty', routing_key: 'a' }, { routing_key: 'b' }, true],
  [{ type: 'apprise', url: 'pover://ann@app' }, { url: 'pover://bob@app' }, true],
  [{ type: 'exec', args: ['page', 'ann'] }, { args: ['page', 'bob'] }, true],
  [exec, { env: { PHONE: '2', API_KEY: 'old' } }, true],
  [exec, { env: { API_KEY: 'new', PHONE: '1' } }, false],
  [{ ...mail, to: ['ann@example.com, Bob <bob@example.com>'] }, { to: mail.to }, false],
  [mail, { password: 'new', server: 'smtp.example.com:465' }, false],
  [mail, { to: ['Bob <BOB@example.com>', 'ann@example.com'] }, false],
  [mail, { to: ['bob@example.com'] }, false],
  [mail, { to: [...mail.to, 'eve@example.com'] }, true],
])('%j with %j has a new place: %s', (config, change, isNew) => {
  const before = placesOf(config as ReceiverConfig);
  const after = placesOf({ ...config, ...change } as ReceiverConfig);
  expect(after.some((place) => !before.includes(place))).toBe(isNew);
});

test('a mail for a further recipient leaves out the earlier ones', () => {
  const after = { ...mail, to: [...mail.to, 'eve@example.com'] } as ReceiverConfig;
  expect(withoutPlaces(after, placesOf(mail as ReceiverConfig))).toMatchObject({ to: ['eve@example.com'] });
});
