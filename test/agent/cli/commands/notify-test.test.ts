import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { fakeAgent, rollcall } from '../harness.ts';

let folder = '';

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'rollcall-notify-test-'));
});
afterEach(() => rm(folder, { recursive: true, force: true }));

async function notifyTest(receiver: string, config: object, ...options: readonly string[]) {
  const file = join(folder, 'server.yaml');
  await writeFile(file, JSON.stringify({ notify: config }));
  return rollcall(['notify', 'test', receiver, '--config', file, ...options]);
}

test('a sample with the texts of the configuration is sent without an agent', async () => {
  const hook = await fakeAgent(() => ({ body: 'ok' }));
  const result = await notifyTest(
    'ops',
    {
      receivers: [{ name: 'ops', type: 'webhook', url: `http://${hook.address}`, timeout: '60s' }],
      templates: { title: `\${severity}: \${name}` },
    },
    '--severity=critical',
    '--resolve',
  );
  expect(result).toMatchObject({ code: 0, error: '' });
  expect(result.out).toBe(
    'ops (webhook) accepted "critical: Sample": HTTP 200\nops (webhook) accepted "critical: Sample": HTTP 200\n',
  );
  const [first, second] = hook.requests.map(({ body }) => JSON.parse(body));
  expect([first.Kind, second.Kind]).toEqual(['test', 'resolved']);
  expect(second.Incident).toBe(first.Incident);
});

test('the answer of a receiver that rejects the sample is shown', async () => {
  const hook = await fakeAgent(() => ({ status: 403, body: 'invalid_token' }));
  const receivers = [{ name: 'ops', type: 'slack', url: `http://${hook.address}`, timeout: '60s' }];
  const { code, out } = await notifyTest('ops', { receivers });
  expect(code).toBe(1);
  expect(out).toMatch(
    /^ops \(slack\) did not accept "Test message from rollcall on .*": HTTP 403: invalid_token\n$/,
  );
  // Nothing has failed, so the message is blue and has no time.
  expect(hook.requests[0]!.body).toContain('#4a7ebb');
  expect(hook.requests[0]!.body).not.toContain('Since');
});

test('an invalid receiver, a missing variable and a misspelled name are named, and nothing is sent', async () => {
  const program = { type: 'exec', args: ['true'] };
  const invalid = await notifyTest('ops', { receivers: [{ name: 'ops', ...program, arg: 1 }] });
  expect(invalid).toMatchObject({ code: 1, out: '', error: expect.stringContaining('did you mean "args"?') });

  const receivers = [
    { name: 'ops', ...program },
    { name: 'chat', type: 'slack', url: `\${env:ROLLCALL_TEST_NOT_SET}` },
  ];
  const missing = await notifyTest('chat', { receivers });
  expect(missing).toMatchObject({
    code: 1,
    out: '',
    error: expect.stringContaining('ROLLCALL_TEST_NOT_SET'),
  });
  expect(await notifyTest('ops', { receivers })).toMatchObject({ code: 0, error: '' });

  const misspelled = await notifyTest('osp', { receivers });
  expect(misspelled).toMatchObject({ code: 2, error: expect.stringContaining('did you mean "ops"?') });
});

test('the status counts as failed only what has not arrived since, as the web page does', async () => {
  const counts = { Waiting: 0, OpenIncidents: 0, Delivered: 7, Failed: 3, Undelivered: 1 };
  const Receivers = [{ Name: 'ops', Reachable: true, OldestWaiting: '', LastError: '', ...counts }];
  const body = JSON.stringify({ Configured: true, Warnings: [], Lag: 0, Recent: [], Receivers });
  const agent = await fakeAgent(() => ({ body }));
  const { out } = await rollcall(['notify', 'status', '--http-addr', agent.address]);
  expect(out).toMatch(/^ops +yes +0 +0 +7 +1 /m);
});
