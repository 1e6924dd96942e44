/** Asks every route of a real agent without a token, and with one. */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { secretOf } from '../../../../../agent/api/http/access/secret.ts';
import { allRoutes } from '../../../../../agent/api/http/routes.ts';
import type { RouteAccess } from '../../../../../proto/schema/api/operation.ts';
import { AgentHarness, type Answer } from '../../../agent-harness.ts';

const secret = '11111111-2222-3333-4444-555555555555';

const config = `
acl: {enabled: true, default_policy: deny, tokens: {initial_management: ${secret}}}
services: [{name: shop, port: 80, check: {id: alive, name: alive, ttl: 10m, status: passing}}]
checks: [{id: disk, name: disk, ttl: 10m, status: passing}]
`;

const harness = new AgentHarness(afterAll);

type Method = Parameters<AgentHarness['request']>[0];

function ask(method: Method, path: string, body?: unknown, token = ''): Promise<Answer> {
  return harness.request(method, path, body, token === '' ? {} : { 'X-Consul-Token': token });
}

beforeAll(async () => {
  harness.write(config);
  await harness.start();
  const services = async () => (await ask('GET', '/v1/catalog/services', undefined, secret)).text;
  await vi.waitFor(async () => expect(await services()).toContain('shop'), {
    timeout: 60_000,
    interval: 100,
  });
});

/**
 * Requests that would change something. Without these, the handler would reject the request before it checks
 * the rights.
 */
const changes: Readonly<Record<string, { path?: string; body?: unknown }>> = {
  'PUT /v1/agent/check/register': { body: { Name: 'new', TTL: '1m' } },
  'PUT /v1/agent/check/update/{check_id}': {
    path: '/v1/agent/check/update/disk',
    body: { Status: 'critical' },
  },
  'PUT /v1/agent/service/register': { body: { Name: 'new' } },
  'PUT /v1/agent/service/deregister/{service_id}': { path: '/v1/agent/service/deregister/shop' },
  'PUT /v1/agent/service/maintenance/{service_id}': {
    path: '/v1/agent/service/maintenance/shop?enable=true',
  },
  'PUT /v1/catalog/register': { body: { Node: 'new', Address: '192.0.2.1' } },
  'PUT /v1/catalog/deregister': { body: { Node: 'web-1' } },
};

function describeAccess(access: RouteAccess): string {
  if (typeof access === 'string') return access === 'anyone' ? 'nothing' : access;
  const [needed, how] = 'filtered' in access ? [access.filtered, ' for each item'] : [access.inHandler, ''];
  return needed.length === 0 ? 'a token' : `${needed.join(' or ')}${how}`;
}

const routes = Object.entries(allRoutes).map(([key, { access }]) => {
  const [method = '', path = ''] = key.split(' ');
  return { key, access, method: method as Method, path: path.replace(/\{\w+\}/, 'disk') };
});

describe('changes', () => {
  const changing = routes.filter(({ method }) => method !== 'GET');

  test.each(changing.map((route) => [`${route.key} needs ${describeAccess(route.access)}`, route] as const))(
    '%s',
    async (_title, { key, access, method, path }) => {
      const { path: realPath = path, body } = changes[key] ?? {};
      const { status, text } = await ask(method, realPath, body);
      // Some routes of other kinds reject the empty request for another reason.
      if (typeof access === 'string' && access !== 'anyone')
        expect(`${status} ${text}`).toContain(`'${access}'`);
      else if (changes[key] !== undefined)
        expect(`${status} ${text}`).toMatch(/^403 Permission denied: token/);
      else expect(status, text).toBeGreaterThanOrEqual(400);
    },
  );

  test('nothing was changed', async () => {
    const nodes = await ask('GET', '/v1/catalog/nodes', undefined, secret);
    expect(nodes.json<Array<{ Node: string }>>().map(({ Node }) => Node)).toEqual(['web-1']);
    const own = await ask('GET', '/v1/agent/checks', undefined, secret);
    expect(Object.keys(own.json<object>()).sort()).toEqual(['alive', 'disk']);
  });
});

describe('reads', () => {
  const endless = /\/stream$|\/monitor$/;
  const reading = routes.filter(({ method, access, path }) => {
    return method === 'GET' && access !== 'anyone' && !endless.test(path);
  });
  /** Paths that name something which exists, so that there is something to hide. */
  const named = [
    '/v1/catalog/service/shop',
    '/v1/catalog/node/web-1',
    '/v1/catalog/node-services/web-1',
    '/v1/health/service/shop',
    '/v1/health/checks/shop',
    '/v1/health/node/web-1',
    '/v1/health/state/any',
    '/v1/events?after=0',
    '/v1/events/history?node=web-1',
    '/v1/agent/service/shop',
    '/v1/agent/health/service/name/shop',
    '/v1/coordinate/node/web-1',
  ];
  const cases = [
    ...reading.map(({ key, path, access }) => [`${key} needs ${describeAccess(access)}`, path] as const),
    ...named.map((path) => [`GET ${path} shows nothing without a token`, path] as const),
  ];

  test.each(cases)('%s', async (_title, path) => {
    const { status, text } = await ask('GET', path);
    if (status >= 400) return;
    expect(text).not.toMatch(/web-1|shop|disk|alive|127\.0\.0\.1/);
  });

  test('an unknown token is refused, also where an anonymous request is not', async () => {
    const { status, text } = await ask('GET', '/v1/catalog/nodes', undefined, 'unknown');
    expect([status, text]).toEqual([403, 'ACL not found']);
  });
});

describe('tokens with few rights', () => {
  async function tokenWith(Name: string, Rules: string): Promise<string> {
    await ask('PUT', '/v1/acl/policy', { Name, Rules }, secret);
    const token = await ask('PUT', '/v1/acl/token', { Policies: [{ Name }] }, secret);
    return token.json<{ SecretID: string }>().SecretID;
  }

  test('a check rule allows to report results of this check, and nothing else', async () => {
    const token = await tokenWith('cron', 'check "disk" { policy = "write" }');
    const statusOf = async (path: string) =>
      (await ask('PUT', `/v1/agent/check/${path}`, undefined, token)).status;
    expect(await Promise.all(['pass/disk', 'pass/alive', 'deregister/disk'].map(statusOf))).toEqual([
      200, 403, 403,
    ]);
  });

  test('the token of a node cannot replace another node by using its id', async () => {
    const token = await tokenWith('printer', 'node "printer" { policy = "write" }');
    const node = { ID: '40e4a748-2192-161a-0510-9bf59fe950b5', Address: '192.0.2.1' };
    await ask('PUT', '/v1/catalog/register', { ...node, Node: 'router' }, secret);
    const { text } = await ask('PUT', '/v1/catalog/register', { ...node, Node: 'printer' }, token);
    expect(text).toContain(`lacks permission 'node:write' on "router"`);
  });

  test('the token of a service reads its local checks without a node rule', async () => {
    const token = await tokenWith('cart', 'service "cart" { policy = "write" }');
    await ask('PUT', '/v1/agent/service/register', { Name: 'cart', Check: { TTL: '1m' } }, token);
    const { text } = await ask('GET', '/v1/agent/checks', undefined, token);
    expect(Object.keys(JSON.parse(text))).toEqual(['service:cart']);
  });

  test('a registration needs node:write only if it changes the node', async () => {
    const token = await tokenWith('nfs', 'service "nfs" { policy = "write" } node "nas" { policy = "read" }');
    const node = { Node: 'nas', Address: '192.0.2.1' };
    const register = async (more: object) =>
      (await ask('PUT', '/v1/catalog/register', { ...node, Service: { Service: 'nfs' }, ...more }, token))
        .status;
    expect(await register({})).toBe(403);
    await ask('PUT', '/v1/catalog/register', node, secret);
    expect(await register({})).toBe(200);
    expect(await register({ Address: '192.0.2.2' })).toBe(403);
    expect(await register({ NodeMeta: { rack: '1' } })).toBe(403);
  });

  test('the token of a service cannot replace a check of the node by using its id', async () => {
    const token = await tokenWith('till', 'service "till" { policy = "write" }');
    const bodies = {
      '/v1/agent/service/register': { Name: 'till', Check: { CheckID: 'disk', TTL: '1m' } },
      '/v1/catalog/register': {
        Node: 'web-1',
        SkipNodeUpdate: true,
        Service: { Service: 'till' },
        Check: { CheckID: 'disk', ServiceID: 'till' },
      },
    };
    for (const [path, body] of Object.entries(bodies)) {
      expect((await ask('PUT', path, body, token)).text, path).toContain(`lacks permission 'node:write'`);
    }
  });
});

test('the token may be in the query, in X-Consul-Token or in Authorization: Bearer, but not in Basic', () => {
  const of = (query: string, headers: Record<string, string>) =>
    secretOf({ query: new URLSearchParams(query), headers });
  expect(of('token=a', { 'x-consul-token': 'b' })).toBe('a');
  expect(of('', { 'x-consul-token': 'b', authorization: 'Bearer c' })).toBe('b');
  expect(of('', { authorization: 'bearer  c' })).toBe('c');
  expect(of('', { authorization: 'Basic Og==' })).toBe('');
});
