import { expect, test } from 'vitest';
import { type Edits, withEdits } from '../../../agent/ui/edit/draft.ts';
import { receiverForm, typeField } from '../../../agent/ui/edit/receiver-forms.ts';
import { receiverConfig, receiverTypes } from '../../../proto/schema/notify/receivers.ts';

const url = 'https://example.com/topic';
const typed: Record<string, Edits> = {
  slack: { 'Webhook URL': url, Channel: '#ops', 'Name of the sender': 'rollcall' },
  email: { To: 'a@b, c@d', From: 'e@f', 'Mail server': 'mx', User: 'u', Password: 'p', Encryption: 'off' },
  teams: { 'Workflow URL': url },
  telegram: { 'Bot token': '1:a', 'Chat ID': '-100', 'Topic ID': '7', 'URL of the Bot API': url },
  ntfy: { 'Topic URL': url, 'Access token': 't' },
  pagerduty: { 'Integration key': 'a'.repeat(32), 'URL of the Events API': url },
  alertmanager: { URLs: `${url}, ${url}`, 'Authorization header': 'Bearer t' },
  apprise: { 'Apprise URL': 'pover://user@token' },
  webhook: { URL: url, Body: `{"text": "\${title}"}`, 'Signing secret': 'a'.repeat(32) },
};

test.each(receiverTypes.filter((type) => type !== 'exec'))('the form makes a valid %s receiver', (type) => {
  const form = receiverForm(type, true);
  const tls = { 'Accept an invalid certificate': 'true' };
  const edits = { ...typed[type], Timeout: '5 seconds', ...(type !== 'apprise' && tls) };
  expect(typeField.choices).toHaveProperty(type);
  expect(form.fields.map(({ label }) => label)).toEqual(expect.arrayContaining(Object.keys(edits)));
  expect(receiverConfig.safeParse(withEdits(form, form.initial, { ...edits, ...tls })).error).toBeUndefined();
});

test.each([
  ['https://discord.com/api/webhooks/12/a-b_c', 'https://discord.com/api/webhooks/12/a-b_c/slack'],
  [
    'https://discord.com/api/webhooks/12/abc?thread_id=3',
    'https://discord.com/api/webhooks/12/abc/slack?thread_id=3',
  ],
  ['https://discord.com/api/webhooks/12/abc/slack', 'https://discord.com/api/webhooks/12/abc/slack'],
  [url, url],
])('the URL %s is saved as %s, and keys without a field stay', (given, saved) => {
  const stored = { name: 'chat', type: 'slack', url: '(hidden)', headers: { 'X-A': '(hidden)' } };
  expect(withEdits(receiverForm('slack', false), stored, { 'Webhook URL': given })).toEqual({
    ...stored,
    url: saved,
  });
});

test('semicolons separate mail addresses too', () => {
  expect(withEdits(receiverForm('email', true), {}, { To: 'a@b; c@d, e@f;' }).to).toEqual([
    'a@b',
    'c@d',
    'e@f',
  ]);
});
