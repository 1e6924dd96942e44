import { expect, test } from 'vitest';
import { notifyConfigOf } from '../../../../proto/schema/notify/config-of.ts';
import { serverWarningsOf } from '../../../../server/leader/applied/notify-effects.ts';
import { planNotify } from '../../../../server/leader/applied/notify-plan.ts';
import { exportedNotify } from '../../../../server/leader/applied/notify-secrets.ts';
import { allRules } from '../../../../server/notify/applied/findings.ts';
import { emptyState } from '../../../../server/state/fsm/state.ts';

const url = 'https://example.com/SECRET';
const chat = { name: 'chat', type: 'slack', url } as const;
const stored = {
  receivers: [
    chat,
    { name: 'hook', type: 'webhook', url, headers: { 'X-Key': 'SECRET' }, body: { token: ['SECRET'] } },
    { name: 'am', type: 'alertmanager', urls: [url] },
    {
      name: 'mail',
      type: 'email',
      server: 'mx',
      from: 'a@b',
      to: ['c@d'],
      username: 'u',
      password: 'SECRET',
    },
    { name: 'pager', type: 'pagerduty', routing_key: 'SECRET'.padEnd(32, '0') },
    { name: 'run', type: 'exec', args: ['/bin/sms', 'SECRET'], env: { TOKEN: 'SECRET' } },
    { name: 'phone', type: 'ntfy', url: `\${env:BASE}/SECRET`, token: `\${file:/token}` },
  ],
  heartbeat: { url },
};
const plan = (given: unknown, prune = false, appliedNotify = JSON.stringify(stored)) =>
  planNotify({ ...emptyState('log'), appliedNotify }, JSON.stringify(given), {
    prune,
    datacenter: 'dc1',
  });
const exported = exportedNotify(plan(stored).block!) as typeof stored;
const edited = (name: string, change: object) => ({
  receivers: [{ ...exported.receivers.find((each) => each.name === name), ...change }],
});

test('an export has no secrets, and applying it keeps them, but only in the same cluster', () => {
  expect(JSON.stringify([exported, plan('files').changes, plan(stored, false, '').changes])).not.toContain(
    'SECRET',
  );
  expect(plan(exported, true)).toMatchObject({ block: stored, changes: [], unchanged: 8 });
  expect(() => plan(exported, false, '')).toThrow(/^notify.receivers\[0\].url: .* this cluster has none/);
  expect(plan(edited('mail', { to: ['e@f'] })).block!.receivers![0]).toMatchObject({
    to: ['e@f'],
    password: 'SECRET',
  });
});

test('the interval of reminders is no secret, and changes without the URL', () => {
  const { block } = plan(edited('chat', { repeat: '4h' }));
  expect(JSON.stringify(exportedNotify(block!))).toContain('"repeat":"4h"');
});

test.each([
  ['hook', { url: 'https://evil.example' }],
  ['chat', { headers: { Host: 'evil.example' } }],
  ['chat', { tls_skip_verify: true }],
  ['mail', { server: 'evil.example' }],
  ['mail', { tls: 'off' }],
  ['pager', { url: 'https://evil.example' }],
  ['run', { args: ['/bin/echo', '(hidden)'] }],
])('the kept secret of %s cannot be redirected with %j', (name, change) => {
  expect(() => plan(edited(name, change))).toThrow('could send a stored secret to somebody else');
});

test('only prune removes what the files lack', () => {
  const given = { receivers: [chat] };
  expect(plan(given)).toMatchObject({ block: stored, warnings: [expect.stringContaining('receiver hook')] });
  expect(plan(given, true).block).toEqual(given);
});

test.each([
  [{}, 'notify: is empty'],
  [
    { receivers: [{ ...chat, type: 'webhook', body: { a: JSON.parse('['.repeat(30) + ']'.repeat(30)) } }] },
    'at most 24 levels',
  ],
  [null, 'notify: must be a map'],
  [{ receivers: [null] }, 'notify.receivers[0]: '],
  [{ receivers: [chat, chat] }, 'is the name of another receiver'],
  [{ receivers: [{ ...chat, url: 'https://example.com/(hidden)' }] }, 'a part of this value is hidden'],
  [{ receivers: [{ ...chat, timeout: `\${env:T}` }] }, 'timeout: must be the same on all servers'],
  [{ receivers: `\${env:T}` }, 'notify.receivers: '],
  [{ routes: [{ receiver: 'chat', delay: `\${env:T}` }] }, 'routes: must be the same on all servers'],
])('%j is refused', (given, message) => {
  expect(() => plan(given)).toThrow(message);
});

test('rules that would end all notifications are refused, unless they say so', () => {
  const current = notifyConfigOf({ receivers: [chat] });
  const servers = [
    ['s1', { refused: [['the receiver chat', 'no right']], files: [], hasOwnReceivers: true }],
  ] as const;
  for (const block of [{ heartbeat: { url } }, { receivers: [chat] }])
    expect(() => serverWarningsOf(block, current, servers)).toThrow('nobody would be notified any more');
  expect(serverWarningsOf({ receivers: [] }, current, servers).at(-1)).toContain('nobody is notified');
});

test('an empty list of receivers can be applied and removed again', () => {
  const none = { receivers: [] };
  expect(plan(none, true).block).toEqual(none);
  expect(plan(none, true, '').changes).toMatchObject([{ name: 'receivers', after: '[]' }]);
  expect(plan('files', false, JSON.stringify(none)).changes).toMatchObject([
    { name: 'receivers', after: null },
  ]);
});

test('apply refuses files without receivers, and rules that one server cannot read', () => {
  const block = { receivers: [chat] };
  const findings = { refused: [], files: [], hasOwnReceivers: false };
  const s1 = ['s1', findings] as const;
  const s2 = ['s2', { ...findings, refused: [[allRules, 'too old']] }] as const;
  expect(() => serverWarningsOf(null, notifyConfigOf(block), [s1])).toThrow('no server has receivers');
  expect(() => serverWarningsOf(block, null, [s1, s2])).toThrow('on s2, the applied rules cannot be used');
});
