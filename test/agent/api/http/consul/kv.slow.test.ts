/**
 * Keys, sessions and transactions over HTTP, on a real agent with default deny. Texts and statuses are those
 * of Consul 1.8.7.
 */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:net';
import { text as textOf } from 'node:stream/consumers';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { until } from '../../../../e2e/agents.ts';
import { AgentHarness } from '../../../agent-harness.ts';
import { recordedExchanges } from '../harness.ts';

const root = randomUUID();
const harness = new AgentHarness(afterAll);

/** `line`: the method and the path below `/v1/`. */
async function send(line: string, body?: unknown, token: string = root) {
  const [method = '', path] = line.split(' ');
  const response = await fetch(`${harness.url}/v1/${path}`, {
    method,
    redirect: 'manual',
    headers: { 'X-Consul-Token': token },
    body: typeof body === 'object' ? JSON.stringify(body) : ((body as string | undefined) ?? null),
  });
  const { status, headers } = response;
  const text = await response.text();
  return {
    status,
    text,
    headers,
    index: Number(headers.get('x-consul-index')),
    json: () => JSON.parse(text),
  };
}

async function answerOf(...request: Parameters<typeof send>): Promise<string> {
  const { status, text } = await send(...request);
  return `${status} ${text}`;
}

async function createSession(body: object = { LockDelay: '0s' }): Promise<string> {
  return (await send('PUT session/create', body)).json().ID;
}

async function createToken(Rules: string): Promise<string> {
  const Name = `policy-${randomUUID()}`;
  await send('PUT acl/policy', { Name, Rules });
  return (await send('PUT acl/token', { Policies: [{ Name }] })).json().SecretID;
}

const kv = (Verb: string, Key: string, fields = {}) => ({ KV: { Verb, Key, ...fields } });

beforeAll(async () => {
  harness.write(`limits: {kv_max_store_size: 3000000}
acl: {enabled: true, default_policy: deny, tokens: {initial_management: ${root}}}`);
  harness.flags = { node: 'client1' };
  await harness.start();
  await until('the node is there', async () =>
    (await send('GET health/node/client1')).text.includes('serfHealth'),
  );
});

beforeEach(async () => {
  await send('DELETE kv/?recurse');
  for (const { ID } of (await send('GET session/list')).json()) await send(`PUT session/destroy/${ID}`);
});

test('recorded exchanges: keys, sessions and transactions', async () => {
  await send('PUT kv/block');
  const ids = new Map<string, string>();
  const withOwnIds = (text: string) => text.replace(/[0-9a-f-]{36}/g, (id) => ids.get(id) ?? id);
  const comparable = (value: unknown) =>
    JSON.stringify(
      Array.isArray(value) ? value.toSorted((a, b) => a.CreateIndex - b.CreateIndex) : value,
    ).replace(/(?<=(Create|Modify)Index":|index )\d+/g, '0');
  const exchanges = recordedExchanges('kv-session-txn');
  expect(exchanges.size).toBe(26);
  for (const [name, { request, response }] of exchanges) {
    const path = withOwnIds(`${request.path.slice('/v1/'.length)}?${request.query ?? ''}`);
    const { status, text, headers, json } = await send(`${request.method} ${path}`, request.body);
    if (path.startsWith('session/create')) ids.set((response.body as { ID: string }).ID, json().ID);
    expect(status, name).toBe(response.status);
    if (response.body === undefined)
      expect(text, name).toBe(response.bodyText?.replace('rpc error making call: ', ''));
    else expect(comparable(json()), name).toBe(withOwnIds(comparable(response.body)));
    for (const [header, value] of Object.entries(response.headers)) {
      const varies = header === 'X-Consul-Index' || header === 'Content-Length';
      expect(headers.get(header), `${name}: ${header}`).toEqual(
        varies ? expect.stringMatching(/^\d+$/) : value,
      );
    }
  }
});

test.each([
  ['PUT kv/', '400 Missing key name'],
  ['DELETE kv/', '400 Missing key name'],
  ['PUT kv/a?cas=5', '200 false'],
  ['DELETE kv/a?cas=5', '200 true'],
  ['PUT kv/a?flags=-1', '500 strconv.ParseUint: parsing "-1": invalid syntax'],
  [
    'PUT kv/a?flags=18446744073709551616',
    '500 strconv.ParseUint: parsing "18446744073709551616": value out of range',
  ],
  ['DELETE kv/a?cas=x', '500 strconv.ParseUint: parsing "x": invalid syntax'],
  ['PUT kv/a?cas=1&acquire=x', '400 Conflicting flags: acquire=x&cas=1'],
  ['DELETE kv/a?recurse&cas=1', '400 Conflicting flags: cas=1&recurse='],
  ['PUT kv/a?acquire=', '500 missing session'],
  ['PUT kv/a?acquire=x', '500 invalid session "x"'],
  ['PUT kv/a?release=x', '200 false'],
  ['PUT kv/a?dc=other', '500 No path to datacenter'],
  ['GET kv/?keys', '200 []'],
  ['GET kv/a?keys', '404 '],
  ['GET kv/?recurse', '404 '],
])('%s on an empty store gives %s', async (line, answer) => {
  expect([await answerOf(line), await answerOf('GET kv/?keys')]).toEqual([answer, '200 []']);
});

test.each([
  ['kv/a//b?raw', '/v1/kv/a/b?raw'],
  ['kv/%2Fa', '/v1/kv/a'],
  ['kv?recurse', '/v1/kv/?recurse'],
])('%s is redirected to %s', async (path, location) => {
  const { status, headers } = await send(`GET ${path}`);
  expect([status, headers.get('location')]).toEqual([301, location]);
});

test('names are decoded, sorted by their bytes, and cut after the separator', async () => {
  for (const key of ['😀', 'Ａ', 'p%2Fa+b', 'p/c/', 'p/c/d', 'pq']) await send(`PUT kv/${key}`);
  expect((await send('GET kv/?keys')).json()).toEqual(['p/a+b', 'p/c/', 'p/c/d', 'pq', 'Ａ', '😀']);
  expect((await send('GET kv/p?keys&separator=/')).json()).toEqual(['p/', 'pq']);
  expect((await send('GET kv/p/?keys&separator=%2F')).json()).toEqual(['p/a+b', 'p/c/']);
});

test('Flags keep all 64 bits in small, large and indented responses, and a key that looks like them stays as it is', async () => {
  const key = '"Flags":"1" "Flags":2,';
  await send('PUT txn', `[{"KV":{"Verb":"set","Key":${JSON.stringify(key)},"flags": 18446744073709551615}}]`);
  await send('PUT kv/large?flags=3304740253564472344', 'x'.repeat(400_000));
  for (const query of ['', '&pretty']) {
    const { text, json } = await send(`GET kv/?recurse${query}`);
    expect(text.match(/(?<="Flags": ?)\d+/g)).toEqual(['18446744073709551615', '3304740253564472344']);
    expect(json()[0].Key).toBe(key);
  }
  expect((await send(`GET kv/${encodeURIComponent(key)}`)).text).toContain('"Flags":18446744073709551615,');
});

test('a value of exactly 512 KiB is stored, a larger one is too large, and a full store says what to do', async () => {
  const value = 'x'.repeat(524_288);
  expect(await answerOf('PUT kv/0', `${value}x`)).toBe(
    '413 Request body(524289 bytes) too large, max size: 524288 bytes',
  );
  for (let n = 0; n < 5; n++) expect(await answerOf(`PUT kv/${n}`, value)).toBe('200 true');
  expect((await send('GET kv/4?raw')).text).toBe(value);
  expect(await answerOf('PUT kv/5', value)).toMatch(/^507 the key\/value store is full: .* Delete keys/);
});

test.each(['keep-alive', 'close'])(
  'a client with Connection: %s that sends everything before it reads gets the 413',
  async (connection) => {
    const { port, host } = new URL(harness.url);
    const socket = connect(Number(port), '127.0.0.1');
    const size = 32 * 1024 * 1024;
    socket.write(
      `PUT /v1/txn HTTP/1.1\r\nHost: ${host}\r\nX-Consul-Token: ${root}\r\nConnection: ${connection}\r\nContent-Length: ${size}\r\n\r\n`,
    );
    socket.end(Buffer.alloc(size));
    await once(socket, 'finish');
    expect(await textOf(socket)).toMatch(/^HTTP\/1.1 413 .*too large/s);
  },
);

test.each([
  [Array(129).fill(kv('set', 'k')), '413 Transaction contains too many operations (129 > 128)'],
  [
    [kv('set', 'k'), kv('get', 'x')],
    `409 {"Results":null,"Errors":[{"OpIndex":1,"What":"key \\"x\\" doesn't exist"}]}`,
  ],
  [
    [kv('set', 'k', { Value: 'no base64' })],
    '400 Failed to parse body: operation 0: Value: illegal base64 data',
  ],
  [
    [kv('set', 'k', { Flags: -1 })],
    '400 Failed to parse body: operation 0: Flags must be an unsigned 64-bit number',
  ],
  [[kv('cas', 'k', { Indx: 1 })], '400 Request decode failed: json: unknown field "Indx"'],
  [
    [kv('set', 'k'), { Node: { Verb: 'get' } }],
    expect.stringMatching(/^400 .*operation 1: only KV is supported/),
  ],
  [{}, '400 Failed to parse body: expected a JSON list of operations'],
])('refused transaction %# changes nothing', async (body, answer) => {
  expect([await answerOf('PUT txn', body), await answerOf('GET kv/?keys')]).toEqual([answer, '200 []']);
});

test('a transaction may have the unused fields that the Go client sends', async () => {
  const unused = { Value: null, Flags: 0, Index: 0, Session: '' };
  const body = [{ ...kv('delete', 'k', unused), Node: null, Service: null, Check: null }];
  expect(await answerOf('PUT txn', body)).toBe('200 {"Results":[],"Errors":null}');
});

test.each([
  [
    { checks: [], lockdelay: '0.001s', behavior: 'delete', ttl: '15.0s', x: 1 },
    { NodeChecks: [], LockDelay: 1e6, Behavior: 'delete', TTL: '15.0s' },
  ],
  [{ NodeChecks: [] }, { NodeChecks: [] }],
  [{ Checks: null }, { NodeChecks: [] }],
  [{ Checks: [], NodeChecks: ['serfHealth'] }, { NodeChecks: ['serfHealth'] }],
  [
    { LockDelay: 5, TTL: '0s' },
    { LockDelay: 5e9, TTL: '0s' },
  ],
  [{ LockDelay: 5_000 }, { LockDelay: 5_000 }],
  [{ LockDelay: '5m' }, { LockDelay: 300e9 }],
])('the session %j has %j', async (body, fields) => {
  expect((await send(`GET session/info/${await createSession(body)}`)).json()).toMatchObject([fields]);
});

test.each([
  [{ TTL: '9s' }, "500 Invalid Session TTL '9000000000', must be between [10s=24h0m0s]"],
  [
    { TTL: 10 },
    '400 Request decode failed: json: cannot unmarshal number into Go struct field .TTL of type string',
  ],
  [{ LockDelay: 1e308 }, expect.stringMatching(/^400 .*LockDelay/)],
  [{ LockDelay: '1constructor' }, expect.stringMatching(/^400 .*unknown unit/)],
  [{ Behavior: 'x' }, "500 Invalid Behavior setting 'x'"],
  [{ Node: 'x' }, '500 Missing node registration'],
  [{ Checks: ['w'] }, "500 Missing check 'w' registration"],
])('the session %j is refused: %s', async (body, answer) => {
  expect(await answerOf('PUT session/create', body)).toEqual(answer);
});

test.each([
  ['kv/a/b?', 'PUT kv/a/b'],
  ['kv/a/c?', 'PUT kv/a/c?flags=1'],
  ['kv/a/c?', 'DELETE kv/a/?recurse'],
  ['kv/a/?recurse', 'PUT kv/a/new'],
  ['kv/a/?keys', 'DELETE kv/a/c'],
  ['kv/unused/?recurse', 'PUT kv/unused/key'],
  // Consul misses this one.
  ['kv/a/d/?recurse', 'DELETE kv/a/?recurse'],
  ['kv/a/lock?consistent', 'PUT session/destroy/ID'],
  ['session/info/ID?', 'PUT session/destroy/ID'],
])('a blocking query of %s returns for %s, and not for other keys or sessions', async (path, change) => {
  const id = await createSession();
  for (const key of ['a/c', 'a/d/1', 'a/d/2', `a/lock?acquire=${id}`]) await send(`PUT kv/${key}`);
  await send('DELETE kv/a/d/1');
  const line = `GET ${path.replace('ID', id)}`;
  const before = await send(line);
  const blocked = send(`${line}&index=${before.index}&wait=10m`);
  for (const other of ['PUT kv/a', 'PUT kv/a-b', 'DELETE kv/a', 'PUT kv/unused', 'PUT session/create'])
    await send(other);
  await send(change.replace('ID', id));
  const [after, now] = [await blocked, await send(line)];
  expect([after.status, after.text, after.index]).toEqual([now.status, now.text, now.index]);
  expect(after.index).toBeGreaterThan(before.index);
});

test('the index of a key is its ModifyIndex, whatever else is written', async () => {
  for (const key of ['a', 'b']) await send(`PUT kv/${key}`);
  const { index, json } = await send('GET kv/a');
  expect(json()[0].ModifyIndex).toBe(index);
});

const appRules = `key_prefix "app/" { policy = "write" }
key "app/secret" { policy = "deny" }
key_prefix "shared/" { policy = "read" }`;

test('key rules refuse single keys and writes, and filter lists and transactions', async () => {
  for (const key of ['app/a', 'app/secret', 'shared/a', 'other/a']) await send(`PUT kv/${key}`);
  const token = await createToken(appRules);
  const statusOf = async (line: string, body?: unknown) => (await send(line, body, token)).status;
  const denied = [
    'GET kv/other/a',
    'GET kv/other/missing',
    'GET kv/app/secret?raw',
    'PUT kv/shared/a',
    'DELETE kv/shared/a',
    'DELETE kv/app/?recurse',
  ];
  for (const line of denied) expect(await statusOf(line), line).toBe(403);
  expect([await statusOf('GET kv/other/?recurse'), await statusOf('DELETE kv/app/b/?recurse')]).toEqual([
    404, 200,
  ]);
  expect((await send('GET kv/?keys&separator=/', undefined, token)).json()).toEqual(['app/', 'shared/']);
  const read = await send('PUT txn', [kv('get', 'other/a'), kv('get-tree', 'app/')], token);
  expect(read.json().Results).toMatchObject([{ KV: { Key: 'app/a' } }]);
  for (const operation of [kv('set', 'shared/b'), kv('check-index', 'other/a'), kv('delete-tree', 'app/s')]) {
    const { status, json } = await send('PUT txn', [kv('set', 'app/new'), operation], token);
    expect([status, json().Errors]).toEqual([
      409,
      [{ OpIndex: 1, What: expect.stringMatching(/^Permission denied/) }],
    ]);
  }
  expect((await send('GET kv/?keys')).json()).toEqual(['app/a', 'app/secret', 'other/a', 'shared/a']);
});

test('a long key keeps its byte order mark, so it is not the key of another rule', async () => {
  const key = `app/${'a'.repeat(70)}`;
  const token = await createToken(
    'key_prefix "" { policy = "write" }\nkey_prefix "app/" { policy = "deny" }',
  );
  expect(await answerOf(`PUT kv/%EF%BB%BF${key}`, 'x', token)).toBe('200 true');
  expect((await send('GET kv/?keys')).json()).toEqual([`\ufeff${key}`]);
});

test('another spelling of its node does not get a session past the rule for that node', async () => {
  const token = await createToken(
    'session_prefix "" { policy = "write" }\nsession "client1" { policy = "deny" }',
  );
  expect((await send('PUT session/create', { Node: 'CLIENT1' }, token)).status).toBe(403);
});

test('a blocking query does not return for a key that its token may not read', async () => {
  const token = await createToken(appRules);
  await send('PUT kv/app/a');
  const { index } = await send('GET kv/app/?recurse', undefined, token);
  const blocked = send(`GET kv/app/?recurse&index=${index}`, undefined, token);
  // Time for the query to begin: before that, the higher index would end it at once.
  await send(`GET kv/app/a?index=${index}&wait=300ms`);
  await send('PUT kv/app/secret');
  await send(`GET kv/app/a?index=${index}&wait=100ms`);
  await send('PUT kv/app/b');
  expect((await blocked).json()).toMatchObject([{ Key: 'app/a' }, { Key: 'app/b' }]);
});

test('session rules decide who creates, renews, destroys and sees a session, but not who acquires with it', async () => {
  const id = await createSession();
  const token = await createToken(`${appRules}\nsession "other" { policy = "write" }`);
  for (const action of ['create', `renew/${id}`, `destroy/${id}`]) {
    expect((await send(`PUT session/${action}`, undefined, token)).status, action).toBe(403);
  }
  expect(await answerOf('GET session/list', undefined, token)).toBe('200 []');
  expect(await answerOf(`PUT kv/app/lock?acquire=${id}`, undefined, token)).toBe('200 true');
});

test('the end of a session is an event only for tokens that may read it and its keys', async () => {
  const id = await createSession();
  await send(`PUT kv/payroll/lock?acquire=${id}`);
  await send(`PUT session/destroy/${id}`);
  const catalog = 'node_prefix "" { policy = "read" }\nservice_prefix "" { policy = "read" }\n';
  const sessions = 'session_prefix "" { policy = "read" }\n';
  const keys = 'key_prefix "payroll/" { policy = "read" }\n';
  for (const [rules, isShown] of [
    [sessions + keys, true],
    [sessions, false],
    [keys, false],
  ] as const) {
    const token = await createToken(catalog + rules);
    for (const path of ['events?after=0&limit=1000&wait=0s', 'events/search?limit=100']) {
      const { status, text } = await send(`GET ${path}`, undefined, token);
      expect([path, status, text.includes('payroll')]).toEqual([path, 200, isShown]);
    }
  }
});
