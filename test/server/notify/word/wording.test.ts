import { expect, test } from 'vitest';
import { outputBelowTitle } from '../../../../agent/api/text/problems.ts';
import type { ApiProblem } from '../../../../proto/schema/api/problem.ts';
import { notifyConfigOf } from '../../../../proto/schema/notify/config-of.ts';
import { causeLine, causeOf } from '../../../../proto/wording/check-output.ts';
import { shortOutput } from '../../../../server/notify/alert-list.ts';
import type { Alert } from '../../../../server/notify/notification.ts';
import { notificationOf, pathOf } from '../../../../server/notify/word/render.ts';
import type { Catalog } from '../../../../server/state/catalog/catalog.ts';
import type { QueuedNotification } from '../../../../server/state/fsm/notify/notifications.ts';

const sinceWallMs = Date.parse('2026-10-25T00:50:00Z');
const page = `<!DOCTYPE html>\n<html><style>p{}</style><h1>502 Bad Gateway</h1><a title="a>b">Tea &amp; cake</a><script>x(`;
const response = (status: string, body = page) => `HTTP GET https://shop/: ${status} Output: ${body}`;

interface Setup {
  appliedAs?: string;
  /** The types of the node's checks, which are also their ids. The first check has the problem. */
  types?: string[];
  kind?: QueuedNotification['kind'];
  timezone?: string;
  severity?: QueuedNotification['severity'];
}

function message(
  changes: Partial<Alert>,
  { appliedAs = 'targets', types = ['http'], kind = 'firing', timezone, severity = 'critical' }: Setup = {},
) {
  const rows = types.map((type) => ({ id: type, type }));
  const catalog = {
    node: () => ({ appliedAs }),
    titleOf: () => undefined,
    check: () => rows[0],
    checksOf: () => rows,
    service: () => undefined,
  } as unknown as Catalog;
  const [check = ''] = types;
  const names = { node: 'shop', service: '', check, name: check, labels: {}, offset: 1 };
  const alerts = [
    { ...names, status: 'critical', output: '', sinceWallMs, resolvedWallMs: null, ...changes },
  ];
  const ids = { sequence: 1, receiver: 'ops', incident: 'a', lane: '', number: 1 };
  const queued: QueuedNotification = { ...ids, kind, severity, alerts, total: 1, createdWallMs: sinceWallMs };
  return notificationOf(queued, notifyConfigOf({ timezone }), { logId: '', linkKey: '', catalog });
}

test.each([
  ['http', `body lacks "Hi"\n${response('502 Bad Gateway')}`, 'shop is down: 502 Bad Gateway'],
  ['http tls', response('404 Not Found'), 'shop is down: 404 Not Found'],
  ['http icmp', response('404 Not Found'), 'shop (http) is down: 404 Not Found'],
  ['http', `body lacks "Hi"\n${response('200 OK')}`, 'shop is down: 200 OK, but body lacks "Hi"'],
  [
    'http',
    `body is "<b>no</b>", expected "ok"\n${response('200 OK')}`,
    'shop is down: 200 OK, but body is "no", expected "ok"',
  ],
  ['http', `the response took 900 ms\n${response('200 OK')}`, 'shop has a problem: the response took 900 ms'],
  [
    'http',
    'Get "http://a/": dial tcp: lookup a on [::1]:53: no such host',
    'shop is down: the name a was not found',
  ],
  ['tcp', 'dial tcp [::1]:22: connect: connection refused', 'shop is down: connection refused'],
  ['icmp', 'ICMP a: no response\nPING a', 'shop is down: no response'],
  ['icmp', 'ICMP a: response after 900 ms', 'shop has a problem: response after 900 ms'],
  [
    'tls http',
    'TLS a:443: the certificate of a is valid for 2 more days',
    'shop (tls) has a problem: the certificate of a is valid for 2 more days',
  ],
  ['snmp', 'SNMP a:161: level is 3', 'shop (snmp) has a problem: level is 3'],
  ['script', 'QUEUE CRITICAL | mails=900;10;20', 'shop (script) has a problem: QUEUE CRITICAL'],
])('the title for a target with the checks %s and the output %j', (types, output, title) => {
  expect(message({ output: `${output}\n1 of 1 agent: a critical` }, { types: types.split(' ') }).title).toBe(
    title,
  );
});

test.each([
  ['The job was due at …', 'shop has not run', 'shop still has not run'],
  ['The run 7 started at …', 'shop has not finished', 'shop still has not finished'],
  ['The job failed with exit code 3.', 'shop has failed: exit code 3', 'shop is still failing: exit code 3'],
])('the title and the reminder for a cron job with the output %j', (output, title, reminder) => {
  expect(message({ output }, { appliedAs: 'cron_jobs' }).title).toBe(title);
  expect(message({ output }, { appliedAs: 'cron_jobs', kind: 'repeat' }).title).toBe(reminder);
});

test('a site is unreachable', () => {
  expect(message({ status: 'failed' }, { appliedAs: 'sites', types: [] }).title).toBe(
    'Site shop is unreachable',
  );
});

test('a failure shows the time, and up to 200 characters of the page', () => {
  const output = response('502 Bad Gateway');
  expect(message({ output })).toMatchObject({
    text: 'Since 00:50 UTC\nResponse: Tea & cake\nGET https://shop/',
    alerts: [{ output }],
  });
  expect(message({ output: response('500 Oops', 'x'.repeat(900)) }).text).toMatch(/^Response: x{198} …$/m);
});

test('an event about a tie says that the agents disagree, and not what one of them saw', () => {
  const tie = 'The agents disagree about the check http, so it keeps its status: a critical, b passing.';
  expect(causeLine(`${tie}\n${response('502 Bad Gateway')}`)).toBe(tie);
});

test('a message names where a redirect ended', () => {
  const output = 'HTTP GET https://a.test/: 502 Bad Gateway (redirected to https://b.test/login) Output: ';
  const { title, text } = message({ output });
  expect(title).toBe('shop is down: 502 Bad Gateway');
  expect(text).toContain('GET https://a.test/, redirected to https://b.test/login');
});

test('a flapping check shows no body of a run that passed', () => {
  expect(message({ output: response('200 OK') }, { kind: 'flapping' }).text).not.toContain('Tea');
});

test('a recovery shows no body, and both zones if the clocks were changed', () => {
  const ended = { status: 'passing', output: response('200 OK'), resolvedWallMs: sinceWallMs + 1_200_000 };
  expect(message(ended, { kind: 'resolved', timezone: 'Europe/Berlin' })).toMatchObject({
    title: 'shop has recovered after 20 min',
    text: '200 OK\nFrom 02:50 CEST to 02:10 CET',
  });
});

test('the time zone applies to the cause of a cron job, and not to its log', () => {
  const output = 'The job was due at 2026-10-24T03:00:00Z.\nstopped at 2026-10-24T03:00:00Z';
  expect(message({ output }, { appliedAs: 'cron_jobs', timezone: 'America/New_York' }).text).toBe(
    'The job was due at 2026-10-23 23:00 EDT.\nSince 20:50 EDT\nstopped at 2026-10-24T03:00:00Z',
  );
});

test('the status stays when an output is shortened for a group or an event', () => {
  const output = `body lacks "${'x'.repeat(150)}"\n${response('502 Bad Gateway', page.repeat(20))}`;
  expect(causeOf(shortOutput(output, 'group'))).toBe('502 Bad Gateway');
  expect(causeOf(causeLine(output), 54.2)).toBe('502 Bad Gateway in 54 ms');
});

test.each([
  [
    'tls: failed to verify certificate: self-signed certificate; if the root CA is installed locally, try running Node.js with --use-system-ca (set tls_ca_file to the certificate of its CA)',
    'self-signed certificate',
  ],
  [
    "tls: failed to verify certificate: Hostname/IP does not match certificate's altnames: Host: a.test. is not in the cert's altnames: DNS:b.test",
    'the certificate is not for a.test',
  ],
  [
    'EOF (the server closed the connection without a response: if the port has TLS, use https://)',
    'the server closed the connection without a response',
  ],
  [
    'http: server gave HTTP response to HTTPS client (the port has no TLS: use http://)',
    'the port has no TLS: use http://',
  ],
  ['dial tcp: lookup a.test on [::1]:53: connection refused', 'name server [::1]:53: connection refused'],
])('the error %j has a short title', (error, cause) => {
  expect(message({ output: `Get "https://a.test/": ${error}` }).title).toBe(`shop is down: ${cause}`);
});

test("a list of problems shows the end of a job's log", () => {
  const Output = `The job failed.\n${'copying\n'.repeat(90)}disk full`;
  expect(outputBelowTitle({ Kind: 'check', Paused: '', Output } as ApiProblem)).toBe(
    'The job failed.\ncopying\ndisk full',
  );
});

test('a group links to the overview while one of its problems is open', () => {
  const open = message({}).alerts[0]!;
  const ended = { ...open, resolvedWallMs: sinceWallMs };
  expect([pathOf([ended, open]), pathOf([ended, ended])]).toEqual(['/ui', '/ui/events']);
});

test("a failure shows both ends of a script's long output, and its end only the first line", () => {
  const output = `Traceback:\n${'  File "check.py", line 12, in main\n'.repeat(50)}OSError: disk full`;
  expect(message({ output }).text).toMatch(/^Since [^\n]*\n.{300,382}OSError: disk full$/s);
  for (const status of ['passing', '']) {
    const ended = { status, output: `${'x'.repeat(900)}\nmore`, resolvedWallMs: sinceWallMs };
    expect(message(ended, { kind: 'resolved' }).text).toMatch(/^.{300}\nBegan .*$/);
  }
});

test("a message leaves out the vote of a single agent, and the signature of nginx's error page", () => {
  const nginx = '<html><title>502 Bad Gateway</title><hr><center>nginx/1.22.1</center></html>';
  const textWith = (votes: string) =>
    message({ output: `${response('502 Bad Gateway', nginx)}\n${votes}` }).text;
  expect(textWith('1 of 1 agent: a critical')).toBe('Since 00:50 UTC\nGET https://shop/');
  expect(textWith('2 of 2 agents: a critical, b critical')).toContain('2 of 2 agents');
});

test.each([
  [
    'Get "http://a/": dial tcp [::1]:80: connect: connection refused',
    'shop on web-1 is down: connection refused',
  ],
  ['QUEUE CRITICAL', 'shop on web-1 is down: QUEUE CRITICAL'],
])('the title for the check of a service with the output %j', (output, title) => {
  const check = { node: 'web-1', service: 'shop', name: 'shop', output };
  expect(message(check, { appliedAs: '' }).title).toBe(title);
});

test.each([
  ['a critical, b passing', 'dial tcp [::1]:22: i/o timeout', 'a cannot reach shop, but b can'],
  [
    'a critical, b no result yet',
    'dial tcp [::1]:22: i/o timeout',
    'a cannot reach shop, with no result from b',
  ],
  [
    'a passing, b warning',
    `the response took 900 ms\n${response('200 OK')}`,
    'b sees a problem with shop, but a does not',
  ],
])('the tie "%s" has a title that says who sees what', (votes, seen, title) => {
  const output = `The agents disagree about the check http, so it keeps its status: ${votes}.\n${seen}`;
  const tie = { check: '_agent_disagreement', output };
  const text = expect.stringContaining('"Check from these hosts"');
  expect(message({ ...tie, status: 'warning' })).toMatchObject({ title, text });
  const ended = message({ ...tie, status: '', resolvedWallMs: sinceWallMs + 60_000 }, { kind: 'resolved' });
  expect(ended.title).toBe('The agents no longer disagree about shop');
});

test("the end of a website's warning does not read like the end of an outage", () => {
  const ended = { status: 'passing', output: response('200 OK'), resolvedWallMs: sinceWallMs + 1_200_000 };
  expect(message(ended, { kind: 'resolved', severity: 'warning' }).title).toBe(
    'shop has no warning any more after 20 min',
  );
});

const ofHost = (changes: Partial<Alert>) => message({ node: 'web-1', ...changes }, { appliedAs: '' });
const labels = { covers: '3306' };
const unit = (state: string) => ({
  name: 'systemd units: api.service',
  output: `Unit api.service: ${state}`,
});

test.each([
  [{ name: 'disk', output: '96% used' }, 'disk on web-1 is critical: 96% used'],
  [{ name: 'disk', output: '86% used', status: 'warning' }, 'disk on web-1 has a warning: 86% used'],
  [
    { name: 'app', output: 'Nothing listens at TCP port 81' },
    'app on web-1 is down: Nothing listens at TCP port 81',
  ],
  [
    { name: 'app', output: 'Timed out (1m0s) running check' },
    'app on web-1 is critical: Timed out (1 min) running check',
  ],
  [
    unit('failed (failed), result: exit-code (exit code 217), restarts: 5. To end this problem, run it'),
    'api.service on web-1 has failed: exit code 217',
  ],
  [unit('failed (failed), result: oom-kill'), 'api.service on web-1 has failed: oom-kill'],
  [
    unit('inactive (dead). No success since this failure: a; b'),
    'api.service on web-1 is critical: inactive (dead)',
  ],
  [
    {
      ...unit('active (running), restarts: 3; it was restarted 3 times after a failure within 24 hours'),
      status: 'warning',
    },
    'api.service on web-1 has a warning: crashed 3 times in 24 hours',
  ],
  [{ name: 'MySQL', output: 'no greeting', labels }, 'MySQL on web-1 is down: no greeting'],
  [{ name: 'MySQL', output: 'exec: not found', labels }, 'MySQL on web-1 is critical: exec: not found'],
])('the title of the check of a host has its name, the host and the cause: %j', (changes, title) => {
  expect(ofHost(changes).title).toBe(title);
});

test('a pattern that matches nothing says so', () => {
  expect(ofHost({ output: 'Watching 0 bonds' }).title).toMatch(/: No bonds found$/);
});

test('a site that is asked on its host is shown by its name', () => {
  const output = 'HTTP GET https://127.0.0.1/cart: 502 Bad Gateway Output: ';
  const { title, text } = ofHost({ name: 'https://shop.example', output });
  expect(title).toBe('https://shop.example on web-1 is down: 502 Bad Gateway');
  expect(text).toMatch(/\nGET https:\/\/shop.example\/cart \(asked on this host\)$/);
  expect(ofHost({ name: 'cart', output }).text).toMatch(/\nGET https:\/\/127.0.0.1\/cart$/);
});

test.each([
  [{ name: 'https://shop.example', output: response('401 Unauthorized') }, 'It answers again'],
  [{ labels, output: 'A program listens at port 3306' }, 'It answers again'],
  [{ labels, output: 'Uptime: 3' }, 'Uptime: 3'],
  [{ output: response('200 OK') }, '200 OK'],
])('only the recovery of a proposed check replaces the answer: %j', (changes, line) => {
  const { text } = ofHost({ ...changes, status: 'passing', resolvedWallMs: sinceWallMs + 1 });
  expect(text.split('\n')[0]).toBe(line);
});
