import { expect, test } from 'vitest';
import { notificationLines } from '../../../agent/ui/text/notification-lines.ts';

const sent = {
  Time: '2026-01-01T10:00:00Z',
  Receiver: 'mail',
  Incident: 'a',
  Number: 1,
  Kind: 'opened',
  Title: 'web-1 has failed',
  Result: 'delivered',
  Detail: '',
};

test.each([
  ['the same message', {}, ['mail,chat']],
  ['another message', { Title: 'web-2 has failed' }, ['mail', 'chat']],
  ['a failed delivery', { Result: 'failed' }, ['mail', 'chat']],
  ['an escalation', { Time: '2026-01-01T09:45:00Z' }, ['mail', 'chat']],
  ['a repetition', { Receiver: 'mail' }, ['mail', 'mail']],
])('the lines of a delivery and %s', (_name, changes, expected) => {
  const lines = notificationLines([sent, { ...sent, Receiver: 'chat', ...changes }]);
  expect(lines.map(({ receivers }) => receivers.join())).toEqual(expected);
});
