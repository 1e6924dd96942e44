import { expect, test } from 'vitest';
import { ExpectedError } from '../../../../../proto/errors.ts';
import type { Rpc } from '../../../../../proto/rpc/rpc.ts';
import { startApi } from '../harness.ts';

test('a repeated request with the same idempotency key has one effect and the same response', async () => {
  const api = await startApi();
  const send = () =>
    api.request('/v1/catalog/register', {
      json: { Node: 'ext', Address: '10.0.0.1', Check: { Name: 'c', Status: 'passing' } },
      headers: { 'idempotency-key': 'order-7' },
    });
  const first = await send();
  const offset = api.server.lastOffset;
  const second = await send();
  // The servers recognize the repetition, so it may also go to another agent.
  expect(api.server.writes.map(({ idempotencyKey }) => idempotencyKey)).toEqual([
    { client: 'http', key: 'order-7' },
    { client: 'http', key: 'order-7' },
  ]);
  expect(api.server.lastOffset).toBe(offset);
  expect([second.text, second.header('x-rollcall-offset')]).toEqual([
    first.text,
    first.header('x-rollcall-offset'),
  ]);
  const giant = await api.request('/v1/catalog/register', {
    json: { Node: 'ext', Address: '10.0.0.1' },
    headers: { 'idempotency-key': 'k'.repeat(300) },
  });
  expect(giant.status).toBe(400);
});

test('a check definition ignores unknown keys, and its durations are strings', async () => {
  const api = await startApi();
  await api.request('/v1/catalog/register', {
    json: {
      Node: 'ext',
      Address: '10.0.0.1',
      Check: {
        Name: 'web',
        Definition: { HTTP: 'http://x/', IntervalDuration: '10s', TimeoutDuration: 5e9, Mine: 1, TCP: '' },
      },
    },
  });
  expect((await api.request('/v1/health/node/ext')).json()).toMatchObject([
    {
      CheckID: 'web',
      Status: 'critical',
      Type: 'http',
      Definition: { HTTP: 'http://x/', Interval: '10s', Timeout: '5s' },
    },
  ]);
});

test('a body with another datacenter is rejected', async () => {
  const api = await startApi();
  const response = await api.request('/v1/catalog/register', {
    json: { Node: 'ext', Address: '10.0.0.1', Datacenter: 'nope' },
  });
  expect([response.status, response.text]).toEqual([500, 'No path to datacenter']);
});

/** What the Go client of Consul 1.22 sends, and what a client sends back that has read a service. */
const currentClient = {
  Node: 'ext',
  Address: '10.0.0.1',
  Partition: 'default',
  PeerName: '',
  Locality: { Region: 'eu' },
  CreateIndex: 3,
  ModifyIndex: 4,
  Service: {
    ...{ ID: 'web', Service: 'web', Port: 80, SocketPath: '', ContentHash: 'x', Datacenter: 'dc1' },
    ...{ CreateIndex: 3, ModifyIndex: 4, PeerName: '', Partition: '', Locality: null },
    Weights: { Passing: 0, Warning: 0 },
  },
  Check: { CheckID: 'c', Name: 'c', Status: 'passing', ExposedPort: 0, Partition: '', PeerName: '' },
};

test('the bodies of current Go clients are accepted', async () => {
  const api = await startApi();
  expect(await api.request('/v1/catalog/register', { json: currentClient })).toMatchObject({ text: 'true' });
  const service = (await api.request('/v1/catalog/service/web')).json();
  expect(service).toMatchObject([{ ServicePort: 80, ServiceWeights: { Passing: 1, Warning: 1 } }]);
  const deregister = { Node: 'ext', ServiceID: 'web', Partition: 'default' };
  expect(await api.request('/v1/catalog/deregister', { json: deregister })).toMatchObject({ text: 'true' });
});

test.each([
  [
    { Passing: 0, Warning: 7 },
    { Passing: 1, Warning: 1 },
  ],
  [{ Passing: 5 }, { Passing: 5, Warning: 0 }],
  [
    { Passing: 5, Warning: 2 },
    { Passing: 5, Warning: 2 },
  ],
])('the weights %j are stored as %j, as in Consul', async (Weights, stored) => {
  const api = await startApi();
  const json = { Node: 'ext', Address: '10.0.0.1', Service: { Service: 'web', Weights } };
  await api.request('/v1/catalog/register', { json });
  expect((await api.request('/v1/catalog/service/web')).json()).toMatchObject([{ ServiceWeights: stored }]);
});

test('of several ports, the default one is in the catalog', async () => {
  const api = await startApi();
  const Ports = [
    { Name: 'metrics', Port: 9_100 },
    { Name: 'http', Port: 8_080, Default: true },
  ];
  const register = (service: object) =>
    api.request('/v1/catalog/register', {
      json: { Node: 'ext', Address: '10.0.0.1', Service: { Service: 'web', ...service } },
    });
  expect(await register({ Ports })).toMatchObject({ text: 'true' });
  expect((await api.request('/v1/catalog/service/web')).json()).toMatchObject([{ ServicePort: 8_080 }]);
  expect(await register({ Ports, Port: 80 })).toMatchObject({
    status: 400,
    text: expect.stringContaining('both Port and Ports'),
  });
  expect(await register({ Ports: [Ports[0], Ports[0]] })).toMatchObject({
    status: 400,
    text: expect.stringContaining('one default'),
  });
});

test('a registration that the servers reject has status 500, as in Consul', async () => {
  const rejection = new ExpectedError('BAD_REQUEST', 'failed inserting check: Missing service registration');
  const rpc = { call: () => Promise.reject(rejection) } as unknown as Rpc;
  const api = await startApi({ rpc });
  const json = { Node: 'ext', Address: '10.0.0.1', Check: { Name: 'c', ServiceID: 'nope' } };
  const { status, text } = await api.request('/v1/catalog/register', { json });
  expect([status, text]).toEqual([500, rejection.message]);
});

const nested = (depth: number): unknown => (depth === 0 ? 1 : [nested(depth - 1)]);

test.each([
  [{ Labels: { team: 7 } }, 'Definition.Labels.team: '],
  [{ labels: ['shop'] }, 'Definition.Labels: '],
  [
    { Labels: Object.fromEntries(Array.from({ length: 200 }, (_, at) => [`k${at}`, ''])) },
    'at most 128 keys',
  ],
  [{ DependsOn: [{ Node: true }] }, 'Definition.DependsOn.0.Node: '],
  [{ Header: { a: nested(20) } }, 'Definition.Header.a.0: '],
  [{ StartPeriodMs: '1m' }, 'Definition.StartPeriodMs: '],
])(
  'a definition with a wrong value is refused with its field, and nothing is written (%#)',
  async (Definition, field) => {
    const api = await startApi();
    const json = { Node: 'ext', Address: '10.0.0.1', Check: { Name: 'c', Definition } };
    const answer = await api.request('/v1/catalog/register', { json });
    expect(answer).toMatchObject({ status: 400, text: expect.stringContaining(field) });
    expect(api.server.writes).toEqual([]);
  },
);

test.each([
  ['NODE_FULL', 507, null],
  ['RATE_LIMITED', 429, '3'],
] as const)('a registration that is refused with %s has the status %i', async (code, status, retryAfter) => {
  const refusal = new ExpectedError(code, undefined, { data: { retryAfterMs: 2_500 } });
  const api = await startApi({ rpc: { call: () => Promise.reject(refusal) } as unknown as Rpc });
  const response = await api.request('/v1/catalog/register', { json: { Node: 'ext', Address: '10.0.0.1' } });
  expect([response.status, response.header('retry-after') || null]).toEqual([status, retryAfter]);
});

test('the answer is JSON, and ends with a newline only with ?pretty, as in Consul', async () => {
  const api = await startApi();
  const json = { Node: 'ext', Address: '10.0.0.1' };
  const plain = await api.request('/v1/catalog/register', { json });
  const pretty = await api.request('/v1/catalog/register?pretty', { json });
  expect([plain.text, pretty.text]).toEqual(['true', 'true\n']);
  expect(plain.header('content-type')).toBe('application/json');
});
