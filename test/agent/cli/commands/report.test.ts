/** With a real agent, so that the command, the routes and the record are tested together. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Report } from '../../../../proto/schema/report.ts';
import type { Availability, StatusPage } from '../../../../proto/schema/status-page.ts';
import { until } from '../../../e2e/agents.ts';
import { AgentHarness } from '../../agent-harness.ts';
import { rollcall } from '../harness.ts';

const secret = '11111111-2222-3333-4444-555555555555';
const harness = new AgentHarness(afterAll);
const put = (path: string, body: object) => harness.request('PUT', `${path}?token=${secret}`, body);
const run = (words: string[], token = secret) =>
  rollcall([...words, '--http-addr', harness.url, '--token', token]);

async function register(Node: string, Status: string, Service?: string): Promise<void> {
  const service = Service === undefined ? {} : { Service: { Service } };
  const body = { Node, Address: '10.0.0.9', Check: { Name: 'home', Status }, ...service };
  expect((await put('/v1/catalog/register', body)).status).toBe(200);
  const writtenMs = Date.now();
  await until('the status has lasted', () => Date.now() > writtenMs + 2);
}

beforeAll(async () => {
  harness.write(`acl: {enabled: true, default_policy: deny, tokens: {initial_management: ${secret}}}
status_page: {timezone: Asia/Kathmandu, groups: [{name: Web, services: [{node: blog}]}]}`);
  await harness.start();
  await until('the token works', async () => (await run(['report'])).code === 0);
  for (const status of ['passing', 'critical', 'passing']) await register('blog', status);
  await register('db', 'critical', '=payroll,1');
});

test('the table has a row and the incidents of each name', async () => {
  const { out, code } = await run(['report', 'blog', '--timezone', 'Asia/Kathmandu']);
  expect(code).toBe(0);
  expect(out).toMatch(/^From .* to .* \(Asia\/Kathmandu\)\nThe record begins at /);
  expect(out).toMatch(/^Host +Uptime +Down +Times down +Recovery .*\nblog +\d+\.\d{3} % +\S+ +1 /m);
  expect(out).toMatch(/^Down time of .*\nblog .* recovered\n$/m);
});

test('the report, the history and the status page have the same down time', async () => {
  const { Rows } = JSON.parse((await run(['report', 'blog', '--format', 'json'])).out) as Report;
  const history = await harness.request('GET', `/v1/events/history/node/blog?token=${secret}`);
  const [published] = (await harness.request('GET', '/v1/status/page')).json<StatusPage>().Groups[0]!
    .Services;
  const downMs = ({ Days }: Availability) =>
    Days.reduce((sum, day) => sum + Math.round(day.DownSeconds * 1_000), 0);
  expect(Rows[0]!.DownSeconds).toBeGreaterThan(0);
  for (const found of [history.json<Availability>(), published!])
    expect(downMs(found) / 1_000).toBe(Rows[0]!.DownSeconds);
  expect(published!.Days).toHaveLength(90);
});

test('CSV quotes names, and a name cannot be a formula', async () => {
  const { out } = await run(['report', '--kind', 'service', '--format', 'csv']);
  expect(out).toMatch(
    /^kind,name,removed,uptime_percent,.*,title\nservice,"'=payroll,1",false,0,0,0,[\d.]+,0,0,1,,,true,false,\n$/,
  );
});

test('history of a service begins with its recorded availability', async () => {
  expect((await run(['history', '=payroll,1', '--since', '30d'])).out).toMatch(
    /^=payroll,1: critical since .*\n.* up 0\.000 %/,
  );
});

test('a report has only what the token may read, and none without any right', async () => {
  await put('/v1/acl/policy', { Name: 'blog', Rules: 'node "blog" { policy = "read" }' });
  const { SecretID } = (await put('/v1/acl/token', { Policies: [{ Name: 'blog' }] })).json<{
    SecretID: string;
  }>();
  const report = JSON.parse((await run(['report', '--format', 'json'], SecretID)).out) as Report;
  expect([report.Matching, report.Rows.map(({ Name }) => Name)]).toEqual([1, ['blog']]);
  expect((await harness.request('GET', `/v1/events/history/node/db?token=${SecretID}`)).status).toBe(403);
  expect((await harness.request('GET', '/v1/report')).status).toBe(403);
});

test.each([
  [['--month', '2026-13'], 2, 'Invalid month'],
  [['--month', '2999-01'], 2, 'begins in the future'],
  [['--month', 'last', '--since', '1d'], 2, 'cannot be used with'],
  [['--since', '1d', '--until', '2d'], 2, 'later than since'],
  [['--timezone', 'Berlin'], 2, 'Invalid timezone'],
  [['blogg'], 1, 'nothing is recorded in this period for a service or node named "blogg"'],
])('report %j fails', async (words, code, message) => {
  expect(await run(['report', ...words])).toMatchObject({ code, error: expect.stringContaining(message) });
});

test('the table and the CSV have the title', async () => {
  const body = {
    targets: [
      { name: 'shop', title: 'Online shop', checks: [{ id: 'port', tcp: '127.0.0.1:1', interval: '1s' }] },
    ],
  };
  expect((await put('/v1/apply', body)).status).toBe(200);
  await until('the target is recorded', async () => (await run(['report', 'shop'])).code === 0);
  expect((await run(['report', 'shop'])).out).toMatch(/^shop \(Online shop\) /m);
  expect((await run(['report', 'shop', '--format', 'csv'])).out).toMatch(/\ntarget,shop,.*,Online shop\n$/);
});

test('history of a host lists its maintenance', async () => {
  const { Agent } = (await harness.request('GET', `/v1/status/cluster?token=${secret}`)).json<{
    Agent: string;
  }>();
  const statuses = async () =>
    (await run(['history', Agent])).out.match(/(?<=^\S+Z +)(alive|maintenance)\b/gm)?.join();
  expect(await statuses()).toBe('alive');
  await run(['maint', '--enable']);
  await expect.poll(statuses, { timeout: 30_000 }).toBe('alive,maintenance');
  await run(['maint', '--disable']);
  await expect.poll(statuses, { timeout: 30_000 }).toBe('alive,maintenance,alive');
});
