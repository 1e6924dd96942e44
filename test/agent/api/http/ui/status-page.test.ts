import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { allRoutes } from '../../../../../agent/api/http/routes.ts';
import { headlineOf, shownStatus } from '../../../../../agent/ui/status-page/headline.ts';
import type { StatusPage } from '../../../../../proto/schema/status-page.ts';
import { until } from '../../../../e2e/agents.ts';
import { freePort } from '../../../../ports.ts';
import { AgentHarness } from '../../../agent-harness.ts';
import { rollcall } from '../../../cli/harness.ts';

const secret = '11111111-2222-3333-4444-555555555555';
const harness = new AgentHarness(afterAll);
const [readOnlyPort, statusPort] = [await freePort(), await freePort()];
const base = `ports: {read_only: ${readOnlyPort}, status_page: ${statusPort}}
acl: {enabled: true, default_policy: deny, tokens: {initial_management: ${secret}}}
services: [{name: shop-v2, check: {ttl: 1h, status: critical}}, {name: payroll}]
`;

async function publish(statusPage: string): Promise<void> {
  harness.write(base + statusPage);
  await harness.agent.reload();
}

beforeAll(async () => {
  harness.write(base);
  await harness.start();
  await until('the check is in the catalog', async () =>
    (await harness.request('GET', `/v1/events/history/service/shop-v2?token=${secret}`)).text.includes(
      'critical',
    ),
  );
});

test('without a token, the status page has the published names and statuses and nothing else', async () => {
  await publish('status_page: {groups: [{name: Web, services: [{service: shop-v2, name: Shop}]}]}');
  const time = expect.stringMatching(/^[\d.:T-]+Z$/);
  const shop = {
    Name: 'Shop',
    Status: 'critical',
    ...{ StatusSince: time, Since: time, Until: time, Uptime: 0, Estimated: false, Days: expect.any(Array) },
    Spans: [{ Status: 'critical', From: time, To: '' }],
  };
  for (const port of [readOnlyPort, statusPort]) {
    const response = await fetch(`http://127.0.0.1:${port}/v1/status/page?service=payroll`);
    expect(await response.json()).toEqual({
      ...{ Title: 'Status', Time: time, Timezone: expect.any(String), Stale: false, Incidents: [] },
      Groups: [{ Name: 'Web', Services: [shop] }],
    });
  }
});

test('ports.status_page serves no other route and no WebSocket, even with a management token', async () => {
  await publish('status_page: {title: Example}');
  const served: string[] = [];
  for (const route of Object.keys(allRoutes)) {
    const [method, path] = route.split(' ') as [string, string];
    const response = await fetch(`http://127.0.0.1:${statusPort}${path}?token=${secret}`, { method });
    await response.text();
    if (response.status !== 404 && response.status !== 403) served.push(route);
  }
  expect(served.sort()).toEqual(['GET /', 'GET /feed.atom', 'GET /status', 'GET /v1/status/page']);
  const socket = new WebSocket(`ws://127.0.0.1:${statusPort}/v1/events/stream?token=${secret}`);
  await expect(once(socket, 'open')).rejects.toThrow('404');
});

test('a reload publishes an incident note at once, and removes the page', async () => {
  await publish('status_page: {incidents: [{title: Orders fail, start: 2026-01-01T10:00:00+01:00}]}');
  expect((await harness.request('GET', '/v1/status/page')).json<StatusPage>().Incidents).toMatchObject([
    { Title: 'Orders fail', Text: '', Start: '2026-01-01T10:00:00+01:00', End: '' },
  ]);
  await publish('');
  for (const path of ['/status', '/v1/status/page', '/feed.atom'])
    expect((await harness.request('GET', path)).status).toBe(404);
});

test.each([
  ['start: 2026-02-30 10:00', /agent\.yaml:4.*start.*such as 2027-01-01 14:15/],
  ['text: Sorry', /agent\.yaml:4.*start.*such as 2027-01-01 14:15/],
  ['start: 2026-01-02 10:00, end: 2026-01-02 09:00', /end.*must not be before start/],
  ['start: 2026-01-02T10:00:00Z, end: 2026-01-01T10:00:00Z', /end.*must not be before start/],
])('an incident with %s is rejected', async (times, message) => {
  await expect(publish(`status_page: {incidents: [{title: Outage, ${times}}]}`)).rejects.toThrow(message);
});

test.each([
  ['groups: [{name: Web, services: [{service: a, node: b}]}]', /agent\.yaml:4.*needs either service or node/],
  ['timezone: Berlin', /timezone.*must be a time zone/],
])('a status page with %s is rejected', async (keys, message) => {
  await expect(publish(`status_page: {${keys}}`)).rejects.toThrow(message);
});

async function run(...argv: string[]): Promise<string> {
  const tokenFile = join(harness.folder, 'token');
  writeFileSync(tokenFile, secret);
  const { out, error } = await rollcall([...argv, '--http-addr', harness.url, '--token-file', tokenFile]);
  return out + error;
}

function apply(text: string, ...flags: string[]): Promise<string> {
  const file = join(harness.folder, 'applied.yml');
  writeFileSync(file, text);
  return run('apply', file, ...flags).finally(() => rmSync(file));
}

async function pageOn(port: number): Promise<unknown> {
  const response = await fetch(`http://127.0.0.1:${port}/v1/status/page`);
  return response.ok ? response.json() : response.status;
}

test('an applied page needs no reload, is served only on ports.status_page, and is exported and pruned', async () => {
  await publish('');
  const published = () => expect.poll(() => pageOn(statusPort), { timeout: 10_000 });
  const page = 'status_page: {title: Applied, groups: [{name: Web, services: [{service: shop-v2}]}]}';
  const note = (title: string) => `{title: ${title}, start: 2026-01-01T10:00:00Z}`;
  expect(await apply(page.replace('v2', 'v3'), '--dry-run')).toMatch(
    /^\+ status page title\n\+ status page groups\n.*no service "shop-v3": did you mean "shop-v2"/s,
  );
  const website = 'targets: [{name: api, checks: [{id: port, interval: 1m, tcp: "api:80"}]}]';
  expect(await apply(`${page.replace('shop-v2', 'api')}\n${website}`, '--dry-run')).toContain(
    'there is no service "api": write `node: api`',
  );
  expect(await run('export')).not.toContain('status_page');
  await apply(`${page}\ncron_jobs: [{name: backup, every: 1d}]`);
  await apply(`status_page: {incidents: [${note('Slow')}]}`);
  await published().toMatchObject({
    Title: 'Applied',
    Groups: [{ Services: [{ Status: 'critical' }] }],
    Incidents: [{ Title: 'Slow' }],
  });
  expect(await pageOn(readOnlyPort)).toBe(404);
  for (const path of ['/status', '/v1/status/page'])
    expect((await harness.request('GET', path)).status).toBe(404);
  expect(await apply(await run('export'), '--prune')).toContain('No differences (4 unchanged)');

  await publish(`status_page: {title: Own, incidents: [${note('Slow')}, ${note('Down')}]}`);
  await published().toMatchObject({ Title: 'Applied', Incidents: [{ Title: 'Slow' }, { Title: 'Down' }] });
  expect(await pageOn(readOnlyPort)).toMatchObject({ Title: 'Own', Groups: [] });

  await publish('');
  expect(await apply(page, '--prune')).toMatch(/^- status page incidents\nApplied/);
  expect(await apply('targets: []', '--prune')).toContain('- status page groups');
  await published().toBe(404);
});

test.each([
  ['cron_reports: true', /yml:1:\d+.*status_page.cron_reports.*cannot be applied/],
  ['titel: Shop', /yml:1:\d+.*did you mean "title"/],
  [`title: "\${env:HOME}"`, /yml:1:1.*cannot refer to files or variables/],
])('apply refuses a status page with %s', async (keys, message) => {
  expect(await apply(`status_page: {${keys}}`)).toMatch(message);
});

test('a paused or removed entry does not change the headline, but maintenance with an end or of a host does', async () => {
  const shown = async (...entries: string[]) => {
    await publish(`status_page: {groups: [{name: Web, services: [${entries.map((each) => `{${each}}`)}]}]}`);
    const page = (await pageOn(readOnlyPort)) as StatusPage;
    return `${headlineOf(page).text}: ${page.Groups[0]!.Services.map(shownStatus)}`;
  };
  const jobs = 'cron_jobs: [{name: endless, every: 1d}]';
  const target = (name: string) =>
    `{name: ${name}, checks: [{id: port, interval: 1m, tcp: "127.0.0.1:${statusPort}"}]}`;
  expect(await apply(`${jobs}\ntargets: [${['blog', 'timed', 'removed'].map(target)}]`)).toContain('Applied');
  await apply(`${jobs}\ntargets: [${['blog', 'timed'].map(target)}]`, '--prune');
  for (const node of ['endless', 'blog']) await run('maint', '--enable', '--node', node);
  await run('maint', '--enable', '--node', 'timed', '--for', '1h');

  expect(await shown('service: payroll', 'node: endless', 'node: blog', 'node: removed')).toBe(
    'All services are operational: passing,unmonitored,unmonitored,unmonitored',
  );
  expect(await shown('node: blog')).toBe('No incidents are reported: unmonitored');
  expect(await shown('service: shop-v2', 'node: blog')).toBe('Some services are down: critical,unmonitored');
  expect(await shown('node: timed', 'node: blog')).toBe(
    'Maintenance is in progress: maintenance,unmonitored',
  );
  expect(await shown('node: misspelled')).toBe('The status of some services is unknown: ');
  await run('maint', '--disable', '--node', 'endless');
  expect(await shown('node: endless')).not.toContain('unmonitored');
  await run('maint', '--enable');
  const self = await harness.request('GET', `/v1/agent/self?token=${secret}`);
  const { Config } = self.json<{ Config: { NodeName: string } }>();
  await expect
    .poll(() => shown('service: payroll', `node: ${Config.NodeName}`))
    .toBe('Maintenance is in progress: maintenance,maintenance');
});

test.each([
  [['information'], 'All services are operational'],
  [['maintenance', 'information'], 'Maintenance is in progress'],
  [['maintenance', undefined], 'An incident is ongoing'],
])('the headline with ongoing notices of the kinds %j', async (kinds, headline) => {
  const incidents = kinds.map((kind, at) => ({ kind, title: `No. ${at}`, start: '2020-01-01 10:00' }));
  await publish(`status_page: ${JSON.stringify({ incidents })}`);
  expect(headlineOf((await pageOn(readOnlyPort)) as StatusPage).text).toBe(headline);
});

test('a posted notice is published without its author, survives --prune, and is not overwritten', async () => {
  await publish('');
  const send = (method: 'GET' | 'POST' | 'PUT' | 'DELETE', path: string, body?: object) =>
    harness.request(method, `/v1/status/notices${path}&token=${secret}`, body);
  expect((await harness.request('POST', '/v1/status/notices', { Title: 'Down' })).status).toBe(403);
  expect((await send('GET', '?')).json()).toEqual({ HasPage: false, Port: statusPort, Notices: [] });
  for (const [Path, body] of [
    ['Title', { Title: ' ' }],
    ['Title', { Title: 'a\nb' }],
    ['Text', { Title: 'Down', Text: 'x'.repeat(5_001) }],
    ['Start', { Title: 'Down', Start: 'tomorrow' }],
    ['End', { Title: 'Down', End: '2020-01-01T00:00:00Z' }],
  ] as const)
    expect((await send('POST', '?', body)).json()).toMatchObject({ Errors: [{ Path: [Path] }] });

  const id = (await send('POST', '?by=Ada', { Title: 'Orders fail' })).json<string>();
  await apply('status_page: {incidents: [{title: Upgrade, start: 2999-01-01 22:00}]}', '--prune');
  const published = (port: number) => expect.poll(() => pageOn(port), { timeout: 10_000 });
  await published(statusPort).toMatchObject({ Incidents: [{ ID: id }, { Title: 'Upgrade' }] });
  expect(JSON.stringify(await pageOn(statusPort))).not.toContain('Ada');

  expect((await send('PUT', `/${id}?cas=1&by=Ben`, { Title: 'Orders failed', End: 'now' })).status).toBe(200);
  expect(await send('PUT', `/${id}?cas=1`, { Title: 'Mine' })).toMatchObject({
    status: 409,
    text: 'this notice was changed by Ben in the meantime',
  });
  const feed = async () => (await fetch(`http://127.0.0.1:${statusPort}/feed.atom`)).text();
  await expect.poll(feed, { timeout: 10_000 }).toContain('Resolved: Orders failed');
  await publish('status_page: {title: Own}');
  await published(readOnlyPort).toMatchObject({ Incidents: [{ Title: 'Orders failed' }] });
  await send('DELETE', `/${id}?cas=2&by=Cy`);
  await published(readOnlyPort).toMatchObject({ Incidents: [] });
  const events = await run('events', '--kind', 'definitions.applied');
  for (const line of ['Ada posted', 'Ben ended', 'Cy deleted'])
    expect(events).toContain(`${line} the notice`);
});

test('planned maintenance of a host is announced without its reason, and leaves the health answers alone', async () => {
  await run('maint', '--disable');
  const page = 'status_page: {groups: [{name: Web, services: [{service: payroll, name: Wages}]}]}';
  const get = async (path: string) => (await harness.request('GET', `/v1/${path}?token=${secret}`)).text;
  await expect.poll(() => get('health/service/payroll')).not.toContain('maintenance');
  const health = await get('health/service/payroll');
  const Node = JSON.parse(health)[0].Node.Node;
  const body = JSON.stringify({
    Node,
    Maintenance: true,
    For: '1h',
    By: 'ann',
    Reason: 'leak',
    Announcement: 'Back soon',
  });
  const plan = (token: string, path = '', text = body) =>
    fetch(`${harness.url}/v1/silences${path}?token=${token}`, { method: 'PUT', body: text });
  const onCall = JSON.parse(await run('acl', 'token', 'create', '--on-call', '--format', 'json')).SecretID;
  expect(await (await plan(onCall)).text()).toContain('editor:write');
  const { ID } = (await (await plan(secret)).json()) as { ID: string };
  expect((await plan(onCall, `/${ID}`, body.replace('1h', '2h'))).status).toBe(200);
  expect((await plan(onCall, `/${ID}`, body.replace('soon', 'never'))).status).toBe(403);
  expect((await plan(secret, '/a%20b')).status).toBe(400);
  // A reload empties the cache of the page.
  const read = () => publish(page).then(() => pageOn(readOnlyPort));
  const published = () => expect.poll(read, { timeout: 20_000 });
  await published().toMatchObject({
    Groups: [{ Services: [{ Status: 'maintenance' }] }],
    Incidents: [{ ID: expect.stringContaining(ID), Title: 'Maintenance of Wages', Text: 'Back soon' }],
  });
  expect(JSON.stringify(await pageOn(readOnlyPort))).not.toMatch(new RegExp(`leak|"ann"|${Node}`));
  expect(await get('health/service/payroll')).toBe(health);
  await expect
    .poll(async () => (await fetch(`http://127.0.0.1:${readOnlyPort}/feed.atom`)).text(), { timeout: 10_000 })
    .toContain('Back soon');
  await run('silence', 'remove', ID);
  await published().toMatchObject({ Groups: [{ Services: [{ Status: 'passing' }] }], Incidents: [] });
});
