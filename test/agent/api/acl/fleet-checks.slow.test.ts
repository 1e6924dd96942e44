/** Who may override a fleet check, on a real agent with access control. */
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { until } from '../../../e2e/agents.ts';
import { AgentHarness } from '../../agent-harness.ts';
import { rollcall } from '../../cli/harness.ts';

const root = randomUUID();
const harness = new AgentHarness(afterAll);
const denied = { status: 403, text: expect.stringContaining('node:write') };
const ids = ['of-node', 'of-shop', 'admin-node', 'admin-shop'];
const patience = { timeout: 60_000 };
let shopToken: string;

const put = (path: string, body?: unknown, token: string = root) =>
  harness.request('PUT', path, body, { 'X-Consul-Token': token });
const passing = (id: string) => ({ ID: id, Name: id, TTL: '1h', Status: 'passing', ServiceID: 'shop' });

/** The types of the checks `ids` in the catalog: `tcp` is the fleet check, and `ttl` that of a client. */
async function types(): Promise<Array<string | undefined>> {
  const response = await harness.request('GET', '/v1/health/node/web-1', undefined, {
    'X-Consul-Token': root,
  });
  const rows = response.status === 200 ? response.json<Array<{ CheckID: string; Type: string }>>() : [];
  return ids.map((id) => rows.find(({ CheckID }) => CheckID === id)?.Type);
}

async function apply(...flags: string[]): Promise<string> {
  const file = join(harness.folder, 'fleet.yml');
  const checks = ids.map((id) => ({
    id,
    tcp: '127.0.0.1:1',
    interval: '1h',
    ...(id === 'of-shop' && { service_id: 'shop' }),
  }));
  writeFileSync(file, JSON.stringify({ fleet_checks: checks }));
  const { out, error } = await rollcall([
    'apply',
    file,
    ...flags,
    '--http-addr',
    harness.url,
    '--token',
    root,
  ]);
  return out + error;
}

let firstApply: string;

beforeAll(async () => {
  harness.write(`acl: {enabled: true, default_policy: deny, tokens: {initial_management: ${root}}}\n`);
  await harness.start();
  const createToken = () => put('/v1/acl/token', { ServiceIdentities: [{ ServiceName: 'shop' }] });
  await until('a token can be created', async () => (await createToken()).status === 200);
  shopToken = (await createToken()).json<{ SecretID: string }>().SecretID;
  await put(
    '/v1/agent/service/register',
    { Name: 'shop', Check: { CheckID: 'of-node', TTL: '1h', Status: 'passing' } },
    shopToken,
  );
  await put('/v1/agent/check/register', passing('of-shop'), shopToken);
  await put('/v1/agent/check/register', { ...passing('admin-node'), ServiceID: '' });
  await put('/v1/agent/check/register', passing('admin-shop'));
  await vi.waitFor(async () => expect(await types()).toEqual(['ttl', 'ttl', 'ttl', 'ttl']), patience);
  // The agent must remember the rights of each client over a restart.
  await harness.stop();
  await harness.start();
  await vi.waitFor(async () => expect(await apply('--dry-run')).toContain('of-node, on 1 host'), patience);
  firstApply = await apply();
  await vi.waitFor(async () => expect(await types()).toEqual(['tcp', 'tcp', 'ttl', 'ttl']), patience);
});

test('apply names the hosts whose checks have the id of a fleet check, as long as they do', async () => {
  expect(firstApply).toContain('admin-node: will not run on web-1, because a local check has the same id');
  expect(firstApply).not.toContain('admin-node, on 1 host');
  expect(firstApply).toContain('of-node: a service on web-1 has a check with the same id');
  const repeated = await apply();
  expect(ids.filter((id) => repeated.includes(`${id}:`))).toEqual(['admin-node', 'admin-shop']);
});

test('the list of checks and a later apply name the fleet checks that are overridden', async () => {
  const warnings = async () =>
    (await rollcall(['checks', '--http-addr', harness.url, '--token', root])).error;
  const reason = 'on web-1, because a local check has the same id';
  await expect
    .poll(warnings)
    .toBe(
      ['admin-node', 'admin-shop']
        .map((id) => `warning: the fleet check ${id} does not run ${reason}\n`)
        .join(''),
    );
  expect(await apply()).toContain(`admin-shop: will not run ${reason}`);
});

test.each(['of-node', 'of-shop', 'admin-shop'])(
  'a service token cannot register a check with the id %s',
  async (id) => {
    expect(await put('/v1/agent/check/register', passing(id), shopToken)).toMatchObject(denied);
    for (const ID of ['shop', 'shop-2']) {
      const service = { ID, Name: 'shop', Check: { CheckID: id, TTL: '1h' } };
      expect(await put('/v1/agent/service/register', service, shopToken)).toMatchObject(denied);
    }
  },
);

test.each(['of-node', 'of-shop'])('a service token cannot write or remove the fleet check %s', async (id) => {
  const node = { Node: 'web-1', Address: '127.0.0.1', SkipNodeUpdate: true };
  const Check = { CheckID: id, Name: id, Status: 'passing', ServiceID: 'shop' };
  expect(await put('/v1/catalog/register', { ...node, Check }, shopToken)).toMatchObject(denied);
  expect(await put('/v1/catalog/deregister', { Node: 'web-1', CheckID: id }, shopToken)).toMatchObject(
    denied,
  );
  for (const action of ['pass', 'deregister']) {
    expect((await put(`/v1/agent/check/${action}/${id}`, undefined, shopToken)).status).not.toBe(200);
  }
});

test('a service token cannot remove a fleet check from the catalog together with its service', async () => {
  expect(await put('/v1/catalog/deregister', { Node: 'web-1', ServiceID: 'shop' }, shopToken)).toMatchObject(
    denied,
  );
});

test('a service that is registered again gets its fleet check back, and cannot bring its own', async () => {
  expect(await put('/v1/agent/service/deregister/shop', undefined, shopToken)).toMatchObject({ status: 200 });
  const withOwn = { Name: 'shop', Check: { CheckID: 'of-shop', TTL: '1h' } };
  expect(await put('/v1/agent/service/register', withOwn, shopToken)).toMatchObject(denied);
  await put('/v1/agent/service/register?replace-existing-checks', { Name: 'shop' }, shopToken);
  await expect.poll(types).toEqual(['tcp', 'tcp', 'ttl', 'tcp']);
});
