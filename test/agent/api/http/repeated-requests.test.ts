import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { EncodedJson } from '../../../../agent/api/http/json/json-body.ts';
import { RepeatedRequests } from '../../../../agent/api/http/repeated-requests.ts';
import { ApiRequest } from '../../../../agent/api/http/request.ts';
import { type ApiResponse, json } from '../../../../agent/api/http/response.ts';
import { type ErrorCode, ExpectedError } from '../../../../proto/errors.ts';
import { AgentHarness } from '../../agent-harness.ts';
import { startApi } from './harness.ts';

const withKey = (key: string) => ({ 'idempotency-key': key });

describe('an agent', () => {
  let stop: () => Promise<void>;
  let agent: AgentHarness;
  beforeAll(async () => {
    agent = new AgentHarness((atEnd) => {
      stop = atEnd;
    });
    await agent.startForSessions();
  });
  afterAll(() => stop());

  const large = 'x'.repeat(400_000);
  const cas = (Key: string) => ({ KV: { Verb: 'cas', Key, Index: 0, Value: btoa('v') } });
  test.each<[string, string, unknown]>([
    ['a new key', '/v1/kv/small?cas=0', 'v'],
    ['a large value', '/v1/kv/large?cas=0', large],
    ['a transaction', '/v1/txn', [cas('a')]],
    ['a transaction with a large answer', '/v1/txn', [cas('b'), { KV: { Verb: 'get', Key: 'large' } }]],
    ['a session', '/v1/session/create', {}],
    ['a note', '/v1/events/notes', { Text: 'Deployed', By: 'ci' }],
    ['definitions', '/v1/apply', { cron_jobs: [{ name: 'backup', every: '24h' }] }],
  ])('gives the same answer again for %s, and another one for a new key', async (_, path, body) => {
    const send = async (key: string) => {
      const options = { method: 'PUT', body: JSON.stringify(body), headers: withKey(key) };
      const response = await fetch(agent.url + path, options);
      return [response.status, response.headers.get('content-type'), await response.text()];
    };
    const [first, parallel] = await Promise.all([send('1'), send('1')]);
    expect(first.slice(0, 2)).toEqual([200, 'application/json']);
    expect([parallel, await send('1')]).toEqual([first, first]);
    expect(await send('2')).not.toEqual(first);
  });

  test('does not undo a later write, and takes another body with the same key as another change', async () => {
    const stored = async () => (await agent.request('GET', '/v1/kv/k?raw')).json();
    await agent.request('PUT', '/v1/kv/k', 'old', withKey('1'));
    await agent.request('PUT', '/v1/kv/k', 'new');
    await agent.request('PUT', '/v1/kv/k', 'old', withKey('1'));
    expect(await stored()).toBe('new');
    await agent.request('PUT', '/v1/kv/k', 'other', withKey('1'));
    expect(await stored()).toBe('other');
  });
});

describe('with access control', () => {
  const root = randomUUID();
  const server = new AgentHarness(afterAll);
  const client = new AgentHarness(afterAll);
  const as = (token: string, key = '') => ({ 'x-consul-token': token, ...withKey(key) });
  const createManager = async () => {
    const body = { Policies: [{ Name: 'global-management' }] };
    const answer = await server.request('PUT', '/v1/acl/token', body, as(root));
    return answer.json<{ AccessorID: string; SecretID: string }>();
  };
  const untilAnswered = (agent: AgentHarness) =>
    vi.waitUntil(async () => (await agent.request('PUT', '/v1/kv/k', 'v', as(root))).status === 200, 60_000);
  beforeAll(async () => {
    server.write(`acl: {enabled: true, default_policy: deny, tokens: {initial_management: ${root}}}`);
    await server.start();
    await untilAnswered(server);
    const self = await server.request('GET', '/v1/agent/self', undefined, as(root));
    client.flags = { node: 'web-2', server: false, bootstrapExpect: undefined };
    client.write(`retry_join: ["127.0.0.1:${self.json<{ Member: { Port: number } }>().Member.Port}"]
acl: {enabled: true, default_policy: deny, tokens: {agent: ${root}}}`);
    await client.start();
    await untilAnswered(client);
  }, 60_000);

  test('a client agent repeats no answer for a token that was deleted', async () => {
    const { AccessorID, SecretID } = await createManager();
    const send = () => client.request('PUT', '/v1/acl/token', {}, as(SecretID, '1'));
    const first = await send();
    expect([first.status, (await send()).text]).toEqual([200, first.text]);
    await server.request('DELETE', `/v1/acl/token/${AccessorID}`, undefined, as(root));
    expect(await send()).toMatchObject({ status: 403, text: 'ACL not found' });
  });

  test('the servers keep the keys of each token apart', async () => {
    const { SecretID } = await createManager();
    const register = (agent: AgentHarness, Node: string, token: string) =>
      agent.request('PUT', '/v1/catalog/register', { Node, Address: '192.0.2.1' }, as(token, '1'));
    await register(server, 'of-root', root);
    await register(server, 'of-other', SecretID);
    await register(client, 'of-repetition', SecretID);
    const nodes = await server.request('GET', '/v1/catalog/nodes', undefined, as(root));
    expect(nodes.text.match(/of-\w+/g)).toEqual(['of-other', 'of-root']);
  });
});

test('the report of a cron job is recorded once', async () => {
  const bodies: string[] = [];
  const api = await startApi({
    cronReports: {
      async submit({ body }) {
        bodies.push(body);
        return 'recorded';
      },
    },
  });
  for (const [key, body] of ['1a', '1a', '1b', '2a'])
    await api.request('/v1/ping/secret/fail', { method: 'POST', body: body!, headers: withKey(key!) });
  expect(bodies).toEqual(['a', 'b', 'a']);
});

function setUp() {
  const repeats = new RepeatedRequests();
  const calls = { count: 0 };
  const send = async (key: string, handle: () => ApiResponse<unknown> = () => json(true), token = '') => {
    const headers = { ...withKey(key), 'x-consul-token': token };
    const request = new ApiRequest({ query: new URLSearchParams(), headers, makeSignal: AbortSignal.abort });
    return repeats.answer('PUT', request, '', () => {
      calls.count += 1;
      return handle();
    });
  };
  return { calls, send };
}

test.each<[ErrorCode, boolean]>([
  ['NO_LEADER', true],
  ['NO_SERVERS', true],
  ['RATE_LIMITED', true],
  ['OUTCOME_UNKNOWN', false],
  ['TIMEOUT', false],
  ['CONNECTION_LOST', false],
])('after %s, the change is tried again: %s', async (code, isTried) => {
  const { calls, send } = setUp();
  const fail = () => {
    throw new ExpectedError(code);
  };
  await expect(send('1', fail)).rejects.toMatchObject({ code });
  const second = await send('1').catch((error: ExpectedError) => error.code);
  expect([second, calls.count]).toEqual(isTried ? [json(true), 2] : ['OUTCOME_UNKNOWN', 1]);
});

test('nobody gets the answer to the request of another token', async () => {
  const { send } = setUp();
  await send('1', () => json('for ann'), 'ann');
  expect(await send('1', () => json('for bob'), 'bob')).toEqual(json('for bob'));
});

test('a key outlasts many others, and the oldest is forgotten when the memory is used up', async () => {
  const { calls, send } = setUp();
  for (let key = 0; key < 5_000; key++) await send(`${key}`);
  await send('0');
  expect(calls.count).toBe(5_000);
  const mebibyte = 'x'.repeat(2 ** 20);
  for (let key = 0; key < 64; key++) await send(`large ${key}`, () => json(new EncodedJson(mebibyte)));
  await send('large 63');
  await send('0');
  expect(calls.count).toBe(5_065);
});
