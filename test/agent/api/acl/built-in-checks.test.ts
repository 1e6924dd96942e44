/** Reserved ids in the HTTP API, and outputs in gossip, on a real agent with access control. */
import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { LocalEvent } from '../../../../proto/schema/local-event.ts';
import { until } from '../../../e2e/agents.ts';
import { AgentHarness } from '../../agent-harness.ts';

const root = randomUUID();
const harness = new AgentHarness(afterAll);
const config = `acl: {enabled: true, default_policy: deny, tokens: {initial_management: ${root}}}\n`;
const reservedIds = [
  '_node_maintenance',
  '_service_maintenance:payroll',
  'serfHealth',
  '_agent_sync',
  '_agent_config',
  '_agent_future',
];
const external = { Node: 'db', Address: '10.0.0.9', SkipNodeUpdate: true };
const ofAgent = { ...external, Node: 'web-1' };
const refused = { status: 400, text: expect.stringContaining('reserved') };
const accepted = { status: 200 };
const denied = { status: 403, text: expect.stringContaining('node:write') };
let shopToken: string;

const get = (path: string) => harness.request('GET', path, undefined, { 'X-Consul-Token': root });
const put = (path: string, body?: unknown, token: string = root) =>
  harness.request('PUT', path, body, { 'X-Consul-Token': token });

beforeAll(async () => {
  harness.write(config);
  await harness.start();
  await until('the node is in the catalog', async () =>
    (await get('/v1/health/node/web-1')).text.includes('serfHealth'),
  );
  const token = await put('/v1/acl/token', { ServiceIdentities: [{ ServiceName: 'shop' }] });
  shopToken = token.json<{ SecretID: string }>().SecretID;
  for (const Name of ['shop', 'payroll']) {
    expect(await put('/v1/agent/service/register', { Name, Check: { TTL: '1h' } })).toMatchObject(accepted);
    expect(await put('/v1/catalog/register', { ...external, Service: { Service: Name } })).toMatchObject(
      accepted,
    );
  }
});

test.each(reservedIds)('the agent API refuses the check id %s', async (id) => {
  const check = { TTL: '1h', Status: 'passing', ServiceID: 'shop' };
  for (const [kind, body] of [
    ['check', { ...check, ID: id, Name: 'x' }],
    ['check', { ...check, Name: id }],
    ['service', { Name: 'shop', Check: { ...check, CheckID: id } }],
    ['service', { Name: 'shop', Checks: [check, { ...check, CheckID: id }] }],
  ] as const) {
    expect(await put(`/v1/agent/${kind}/register`, body, shopToken)).toMatchObject(refused);
  }
});

test('the agent API refuses the service id of a server', async () => {
  expect(await put('/v1/agent/service/register', { ID: 'consul', Name: 'shop' })).toMatchObject(refused);
});

test('a reserved id in a file is an error with its line, and the API can neither pass nor remove built-in checks', async () => {
  harness.write(`${config}check: {id: _node_maintenance, ttl: 1h}\nservice: {name: consul}\n`);
  const { text } = await put('/v1/agent/reload');
  expect(text).toMatch(/agent\.yaml:\d+:\d+: error: .*"_node_maintenance" is reserved/);
  expect(text).toMatch(/agent\.yaml:\d+:\d+: error: .*"consul" is reserved/);
  await put('/v1/agent/maintenance?enable=true');
  for (const id of ['_agent_config', '_node_maintenance']) {
    expect(await put(`/v1/agent/check/deregister/${id}`)).toMatchObject(refused);
    expect((await put(`/v1/agent/check/pass/${id}`)).status).toBe(404);
    expect((await get('/v1/agent/checks')).json()).toMatchObject({
      [id]: { Status: id === '_agent_config' ? 'warning' : 'critical' },
    });
  }
});

test.each([...reservedIds, '_service_maintenance:shop'])(
  'a service token cannot write %s to the catalog',
  async (CheckID) => {
    const Check = { CheckID, Name: 'x', ServiceID: 'shop', Status: 'critical' };
    expect(await put('/v1/catalog/register', { ...external, Check }, shopToken)).toMatchObject(denied);
  },
);

test('a service token cannot write the service id of a server to the catalog', async () => {
  const Service = { ID: 'consul', Service: 'shop' };
  expect(await put('/v1/catalog/register', { ...external, Service }, shopToken)).toMatchObject(denied);
});

test.each([
  ['register', { ...external, Check: { Name: '_node_maintenance', Status: 'passing' } }],
  ['register', { ...external, Check: { Name: '_node_maintenance', ServiceID: 'shop' } }],
  ['register', { ...external, Checks: [{ Name: '_service_maintenance:payroll', ServiceID: 'shop' }] }],
  ['register', { ...external, Check: { Name: 'http', Type: 'maintenance' } }],
  ['register', { ...ofAgent, Check: { Name: '_agent_stalled' } }],
  ['register', { ...ofAgent, Check: { Name: 'serfHealth' } }],
  ['register', { ...ofAgent, Service: { Service: 'consul' } }],
  ['deregister', { Node: 'web-1', CheckID: 'serfHealth' }],
  ['deregister', { Node: 'web-1', CheckID: '_agent_sync' }],
  ['deregister', { Node: 'web-1', ServiceID: 'consul' }],
])('no token may %s %j', async (action, body) => {
  // The catalog API has Consul's status for all refusals by a server.
  expect(await put(`/v1/catalog/${action}`, body)).toMatchObject({ ...refused, status: 500 });
});

test.each([
  { Name: 'serfHealth', Status: 'passing' },
  { Name: '_node_maintenance', Status: 'critical', Type: 'maintenance' },
  { Name: '_service_maintenance:shop', Status: 'critical', ServiceID: 'shop' },
])('node:write adds and removes $Name on a node without an agent', async (Check) => {
  expect(await put('/v1/catalog/register', { ...external, Check })).toMatchObject(accepted);
  const removal = { Node: 'db', CheckID: Check.Name };
  expect(await put('/v1/catalog/deregister', removal, shopToken)).toMatchObject(denied);
  expect(await put('/v1/catalog/deregister', removal)).toMatchObject(accepted);
});

test('gossip carries the status of a check but not its output', async () => {
  await put('/v1/agent/check/fail/service:payroll?note=salaries');
  const event = await until('gossip has the change', async () =>
    (await get('/v1/events/local')).json<LocalEvent[]>().find(({ Check }) => Check === 'service:payroll'),
  );
  expect(event).toMatchObject({ To: 'critical', Output: '' });
  await until('the catalog has the output', async () =>
    (await get('/v1/health/node/web-1')).text.includes('salaries'),
  );
});
