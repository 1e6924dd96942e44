import { existsSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '../../../e2e/agents.ts';
import { AgentHarness } from '../../agent-harness.ts';
import { rollcall } from '../harness.ts';

/** A real server after `rollcall acl bootstrap`, and commands with the management token. */
async function start() {
  const agent = new AgentHarness();
  agent.write('acl: {enabled: true, default_policy: deny}');
  await agent.start();
  const run = (args: readonly string[]) =>
    rollcall(['acl', ...args, '--http-addr', agent.url, '--format', 'json']);
  const { SecretID } = JSON.parse(
    await until('the bootstrap succeeds', async () => (await run(['bootstrap'])).out || undefined),
  );
  const acl = (...args: string[]) => run([...args, '--token', SecretID]);
  await acl('policy', 'create', '--name', 'nodes', '--rules', 'node_prefix "" { policy = "read" }');
  const secretFor = async (...options: string[]) =>
    (
      await rollcall(['acl', 'token', 'create', '--secret-file', '-', ...options], {
        ROLLCALL_HTTP_ADDR: agent.url,
        ROLLCALL_HTTP_TOKEN: SecretID,
      })
    ).out.trim();
  /** Sends a request such as `GET /v1/kv/a`, and resolves with its status. */
  const statusOf = async (secret: string, request: string, body?: string) => {
    const [method, path] = request.split(' ') as [string, string];
    const headers = { 'X-Consul-Token': secret };
    const response = await fetch(agent.url + path, { method, headers, body: body ?? null });
    await response.text();
    return response.status;
  };
  return { agent, acl, secretFor, statusOf };
}

test('a policy of the anonymous token applies to requests without a token', async () => {
  const { agent, acl } = await start();
  expect((await agent.request('GET', '/v1/agent/members')).json()).toEqual([]);
  expect((await acl('token', 'update', '--id', 'anonymous', '--policy-name', 'nodes')).error).toBe('');
  expect((await agent.request('GET', '/v1/agent/members')).json()).toMatchObject([{ Name: 'web-1' }]);
});

test('a token keeps its rights when its description changes', async () => {
  const { acl } = await start();
  const created = await acl('token', 'create', '--policy-name', 'nodes', '--service-identity', 'shop');
  const updated = await acl(
    'token',
    'update',
    '--id',
    JSON.parse(created.out).AccessorID,
    '--description',
    'new',
  );
  expect(JSON.parse(updated.out)).toMatchObject({
    Description: 'new',
    Policies: [{ Name: 'nodes' }],
    ServiceIdentities: [{ ServiceName: 'shop' }],
  });
});

test('an unknown policy is not reported as an unknown token', async () => {
  const { acl } = await start();
  expect((await acl('policy', 'read', '--name', 'other')).error).toBe(
    'rollcall: no policy has the name "other"\n',
  );
});

test('a subscriber may move only its own cursor, and neither it nor a viewer changes anything else or reads secrets', async () => {
  const { secretFor, statusOf } = await start();
  const subscriber = await secretFor('--subscriber', 'pager');
  const viewer = await secretFor('--viewer');
  const offset = '{"Offset": 0}';
  expect(await statusOf(subscriber, 'PUT /v1/events/cursors/pager', offset)).toBe(200);
  expect(await statusOf(viewer, 'PUT /v1/events/cursors/pager', offset)).toBe(403);
  expect(await statusOf(subscriber, 'GET /v1/agent/self')).toBe(403);
  expect(await statusOf(viewer, 'GET /v1/silences')).toBe(200);
  const refused = [
    'PUT /v1/events/cursors/pager2',
    'PUT /v1/event/fire/pager',
    'PUT /v1/agent/query-members/pager',
    'PUT /v1/silences',
    'PUT /v1/kv/a',
    'GET /v1/kv/a',
    'GET /v1/acl/tokens',
    'GET /v1/apply',
    'GET /v1/cron-jobs/paths',
    'GET /v1/operator/keyring',
  ];
  for (const secret of [subscriber, viewer]) {
    expect(await statusOf(secret, 'GET /v1/events?after=0')).toBe(200);
    for (const request of refused) expect(await statusOf(secret, request), request).toBe(403);
  }
});

test('the token of a cron job reports for that job, and can do nothing else', async () => {
  const { secretFor, statusOf } = await start();
  const operator = await secretFor('--allow', 'operator:write');
  const jobs = ['backup', 'backup2'].map((name) => ({ name, every: '1d' }));
  expect(await statusOf(operator, 'PUT /v1/apply', JSON.stringify({ cron_jobs: jobs }))).toBe(200);
  const job = await secretFor('--cron-job', 'backup');
  const report = 'POST /v1/cron-jobs/report/backup';
  for (const secret of [job, operator]) expect(await statusOf(secret, `${report}/0`)).toBe(200);
  for (const secret of ['', 'unknown', await secretFor('--viewer')])
    expect(await statusOf(secret, `${report}/0`)).toBe(403);
  for (const request of [`${report}2/0`, 'GET /v1/cron-jobs/paths', 'PUT /v1/silences'])
    expect(await statusOf(job, request), request).toBe(403);
  expect(await statusOf(operator, `${report}3/0`)).toBe(404);
});

test('a refused command succeeds with the token that its advice names', async () => {
  const { agent, secretFor } = await start();
  const commands = [
    ['lock', 'shop/backup', 'true'],
    ['kv', 'put', 'shop/color', 'red'],
    ['export'],
    ['operator', 'raft', 'list-peers'],
  ];
  const weak = await secretFor('--policy-name', 'nodes');
  const run = (words: string[], token: string) =>
    rollcall(words, { ROLLCALL_HTTP_ADDR: agent.url, ROLLCALL_HTTP_TOKEN: token });
  const advisedOptions = async (words: string[]) => {
    const { error } = await run(words, weak);
    expect(error).toMatch(/^rollcall: Permission denied: the token lacks permission/);
    return /sudo rollcall acl token create (.*) --secret-file FILE/.exec(error)![1]!.split(' ');
  };
  for (const words of commands) {
    const token = await secretFor(...(await advisedOptions(words)));
    expect(await run(words, token), words[0]).toMatchObject({ code: 0 });
  }
  expect(await advisedOptions(['events', '--follow', '--cursor', 'pager'])).toEqual([
    '--subscriber',
    'pager',
  ]);
});

test('a token that should expire after more than a day is refused with advice', async () => {
  const { acl } = await start();
  expect((await acl('token', 'create', '--viewer', '--expires-ttl', '30d')).error).toContain(
    'leave out --expires-ttl',
  );
});

test('a generated policy is shared by tokens, unless somebody has changed its rules', async () => {
  const { acl } = await start();
  expect((await acl('token', 'create', '--viewer')).code).toBe(0);
  const { AccessorID } = JSON.parse((await acl('token', 'create', '--policy-name', 'nodes')).out);
  expect(
    JSON.parse((await acl('token', 'update', '--id', AccessorID, '--viewer')).out).Policies,
  ).toMatchObject([{ Name: 'nodes' }, { Name: 'viewer' }]);
  await acl('policy', 'update', '--name', 'viewer', '--rules', 'operator = "write"');
  expect((await acl('token', 'create', '--viewer')).error).toContain('exists with other rules');
});

test('--secret-file writes a private file, prints no secret, and replaces no file', async () => {
  const { acl, statusOf } = await start();
  const folder = mkdtempSync(join(tmpdir(), 'rollcall-secret-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'subscribers/pager.token');
  const create = (...options: string[]) => acl('token', 'create', '--secret-file', file, ...options);
  expect((await create('--policy-name', 'unknown')).code).toBe(1);
  expect(existsSync(file)).toBe(false);

  const { out } = await create('--subscriber', 'pager');
  expect((await create('--viewer')).error).toContain('exists');
  const secret = readFileSync(file, 'utf8').trim();
  expect(await statusOf(secret, 'PUT /v1/events/cursors/pager', '{"Offset": 0}')).toBe(200);
  expect(out).not.toContain(secret);
  expect(statSync(file).mode & 0o777).toBe(0o600);
});
