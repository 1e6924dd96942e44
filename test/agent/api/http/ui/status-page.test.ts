import { once } from 'node:events';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { allRoutes } from '../../../../../agent/api/http/routes.ts';
import type { StatusPage } from '../../../../../proto/schema/status-page.ts';
import { until } from '../../../../e2e/agents.ts';
import { freePort } from '../../../../ports.ts';
import { AgentHarness } from '../../../agent-harness.ts';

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
  expect(served.sort()).toEqual(['GET /', 'GET /status', 'GET /v1/status/page']);
  const socket = new WebSocket(`ws://127.0.0.1:${statusPort}/v1/events/stream?token=${secret}`);
  await expect(once(socket, 'open')).rejects.toThrow('404');
});

test('a reload publishes an incident note at once, and removes the page', async () => {
  await publish('status_page: {incidents: [{title: Orders fail, start: 2026-01-01T10:00:00+01:00}]}');
  expect((await harness.request('GET', '/v1/status/page')).json<StatusPage>().Incidents).toEqual([
    { Title: 'Orders fail', Text: '', Start: '2026-01-01T10:00:00+01:00', End: '' },
  ]);
  await publish('');
  for (const path of ['/status', '/v1/status/page'])
    expect((await harness.request('GET', path)).status).toBe(404);
});

test.each([
  ['start: 2026-01-01 10:00', /agent\.yaml:4.*start.*must be a time with a zone/],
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
