/** Every route that changes who is told, or when, writes an event that names the person and the token. */

import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { allRoutes } from '../../../../agent/api/http/routes.ts';
import { rolePolicy } from '../../../../proto/acl/roles.ts';
import type { HealthEvent } from '../../../../proto/schema/event.ts';
import { AgentHarness } from '../../agent-harness.ts';
import { rollcall } from '../../cli/harness.ts';

const root = randomUUID();
const ann = { SecretID: randomUUID(), AccessorID: randomUUID(), Description: 'Ann' };
const harness = new AgentHarness(afterAll);
const patience = { timeout: 60_000, interval: 20 };

type Method = Parameters<AgentHarness['request']>[0];
const attempt = (method: Method, path: string, body?: unknown, token: string = ann.SecretID) =>
  harness.request(method, path, body, { 'X-Consul-Token': token });

async function send(...request: Parameters<typeof attempt>) {
  const answer = await attempt(...request);
  expect(answer.status, answer.text).toBe(200);
  return answer;
}

const asRoot = (method: Method, path: string, body?: unknown) => send(method, path, body, root);
const events = async () => (await asRoot('GET', '/v1/events?after=0&limit=1000')).json<HealthEvent[]>();
const revisionOf = async (name: string) =>
  (await asRoot('GET', `/v1/definitions/${name}`)).json<{ Revision: number }>().Revision;
const untilListed = (path: string, text: string) =>
  vi.waitFor(async () => expect((await asRoot('GET', path)).text).toContain(text), patience);

/** Ann has only this policy, so the steps also show what an Operator may do. */
const operator = rolePolicy('operator');

beforeAll(async () => {
  harness.write(`acl: {enabled: true, default_policy: deny, tokens: {initial_management: ${root}}}
services: [{name: shop}]
checks: [{id: disk, ttl: 1h, status: critical, start_period: 0s}, {id: port, tcp: '127.0.0.1:9', interval: 1h}]`);
  await harness.start();
  await untilListed('/v1/problems', 'disk');
  await asRoot('PUT', '/v1/acl/policy', operator);
  await asRoot('PUT', '/v1/acl/token', { ...ann, Policies: [{ Name: 'operator' }] });
});

const receiver = (name: string) => ({
  name,
  type: 'webhook',
  url: `http://127.0.0.1:9/${name}`,
  default: true,
});
const job = (every: string) => ({ Kind: 'cron_jobs', Definition: { name: 'backup', every } });
const silence = { Node: 'db-1', For: '1h', Reason: 'new disks' };
const plan = { ...silence, Maintenance: true };

/** The steps build on each other. Each has a route, the kind of its event, and what is sent in place of `{…}`. */
const steps: Array<[route: string, kind: string, rest?: string | (() => Promise<string>), body?: unknown]> = [
  ['PUT /v1/apply', 'definitions.applied', '', { notify: { receivers: ['a', 'b'].map(receiver) } }],
  ['DELETE /v1/apply', 'definitions.applied', '?kind=receivers&name=b'],
  ['PUT /v1/apply/for-page', 'definitions.applied', '', { notify: { receivers: [receiver('c')] } }],
  ['POST /v1/definitions', 'definitions.applied', '', job('1h')],
  [
    'PUT /v1/definitions/{name}',
    'definitions.applied',
    async () => `backup?cas=${await revisionOf('backup')}`,
    job('2h'),
  ],
  ['PUT /v1/definitions/pause/{name}', 'maintenance.started', 'backup?enable=true'],
  ['PUT /v1/definitions/pause/{name}', 'maintenance.ended', 'backup?enable=false'],
  ['PUT /v1/health/maintenance/{node}', 'maintenance.started', 'backup?enable=true'],
  ['PUT /v1/health/maintenance/{node}', 'maintenance.ended', 'backup?enable=false'],
  [
    'DELETE /v1/definitions/{name}',
    'definitions.applied',
    async () => `backup?cas=${await revisionOf('backup')}`,
  ],
  ['PUT /v1/notify/heartbeat', 'definitions.applied', '', { URL: 'http://127.0.0.1:9/beat' }],
  ['PUT /v1/notify/settings', 'definitions.applied', '?page_url=https://rollcall.example.com'],
  ['PUT /v1/notify/ack', 'incident.acknowledged', '', { Node: 'web-1', Check: 'disk' }],
  ['PUT /v1/notify/release', 'incident.released', '', { Node: 'web-1', Check: 'disk' }],
  ['PUT /v1/events/notes', 'note.added', '', { Text: 'Deployed' }],
  ['PUT /v1/silences', 'silence.changed', '', silence],
  ['PUT /v1/silences/{id}', 'silence.changed', 'one', silence],
  ['PUT /v1/silences/{id}', 'silence.changed', 'one', { ...silence, For: '1s' }],
  ['DELETE /v1/silences/{id}', 'silence.changed', 'one'],
  ['PUT /v1/silences/{id}', 'maintenance.planned', 'two', plan],
  ['DELETE /v1/silences/{id}', 'maintenance.planned', 'two'],
  ['PUT /v1/agent/maintenance', 'maintenance.started', '?enable=true'],
  ['PUT /v1/agent/maintenance', 'maintenance.ended', '?enable=false'],
  ['PUT /v1/health/maintenance/{node}', 'maintenance.started', 'web-1?enable=true'],
  ['PUT /v1/health/maintenance/{node}', 'maintenance.ended', 'web-1?enable=false'],
  ['PUT /v1/agent/service/maintenance/{service_id}', 'maintenance.started', 'shop?enable=true'],
  ['PUT /v1/agent/service/maintenance/{service_id}', 'maintenance.ended', 'shop?enable=false'],
  ['PUT /v1/agent/work/{id}', 'maintenance.started', '1?command=waiting&for=1h&reason=patch&service=shop'],
  ['PUT /v1/problems/retire', 'service.retired', removeFailedInstance],
  ['PUT /v1/agent/force-leave/{node}', 'node.retired', stopSecondHost],
];

async function removeFailedInstance(Name = 'old'): Promise<string> {
  const Check = { TTL: '1h', Status: 'critical', start_period: '0s' };
  await asRoot('PUT', '/v1/agent/service/register', { Name, Check });
  // An instance that fails for less than the 3 seconds before its alert counts as stopped on purpose.
  await untilListed('/v1/events?after=0&kind=alert.*', `service:${Name}`);
  await asRoot('PUT', `/v1/agent/service/deregister/${Name}`);
  await untilListed('/v1/events?after=0&kind=service.deregistered', Name);
  return `?service=${Name}`;
}

async function stopSecondHost(): Promise<string> {
  const { Member } = (await asRoot('GET', '/v1/agent/self')).json<{ Member: { Port: number } }>();
  const client = new AgentHarness();
  client.flags = { node: 'web-2', server: false, bootstrapExpect: undefined };
  client.write(`retry_join: ["127.0.0.1:${Member.Port}"]
leave_on_terminate: true
acl: {enabled: true, default_policy: deny, tokens: {agent: ${root}}}
checks: [{id: alive, ttl: 1h, status: passing}]`);
  await client.start();
  await untilListed('/v1/health/node/web-2', '"alive"');
  await client.stop();
  await untilListed('/v1/events?after=0&kind=node.left', 'web-2');
  return 'web-2';
}

test.each(steps)('%s writes %s', async (...[route, Kind, rest = '', body]) => {
  const [method, pattern] = route.split(' ') as [Method, string];
  const path = pattern.replace(/\{\w+\}$/, '') + (typeof rest === 'string' ? rest : await rest());
  const before = (await events()).length;
  await send(method, path, body);
  const Evidence = expect.objectContaining({ By: 'Ann', AccessorID: ann.AccessorID });
  await expect
    .poll(async () => (await events()).slice(before).find((event) => event.Kind === Kind), patience)
    .toMatchObject({ Evidence });
});

test('the events of silences and of the link say what has changed', async () => {
  const texts = (await events()).map(({ Node, Output }) => `${Node}|${Output}`);
  expect(texts).toContain('|Ann added the heartbeat on the web page');
  expect(texts.filter((text) => /silence|link/.test(text))).toEqual([
    '|Ann set the link in messages to https://rollcall.example.com',
    'db-1|Ann added the silence of node=db-1 (1 h): new disks',
    'db-1|Ann added the silence of node=db-1 (1 h): new disks',
    'db-1|Ann changed the silence of node=db-1 (1 s): new disks',
    'db-1|Ann removed the silence of node=db-1 (1 s): new disks',
  ]);
});

test.each([
  ['Ann', ann.SecretID],
  ['ben', root],
])('a command names the owner of its token, or else the user: %s', async (By, ROLLCALL_HTTP_TOKEN) => {
  await removeFailedInstance(By);
  const env = { SUDO_USER: 'ben', ROLLCALL_HTTP_ADDR: harness.url, ROLLCALL_HTTP_TOKEN };
  expect(await rollcall(['retire', By], env)).toMatchObject({ code: 0 });
  const last = (await events()).findLast(({ Kind }) => Kind === 'service.retired');
  expect(last?.Evidence).toEqual({ By, AccessorID: expect.stringMatching(/./) });
});

test('a silence cannot replace planned maintenance', async () => {
  await send('PUT', '/v1/silences/plan', plan);
  const answer = await attempt('PUT', '/v1/silences/plan', { Node: 'nothing', For: '1s', Reason: 'x' });
  expect(answer).toMatchObject({ status: 400, text: expect.stringContaining('is planned maintenance') });
  expect((await send('GET', '/v1/silences')).json()).toContainEqual(
    expect.objectContaining({ ID: 'plan', Node: 'db-1', Maintenance: true }),
  );
});

test('an Operator runs checks, but registers none', async () => {
  const env = { ROLLCALL_HTTP_ADDR: harness.url, ROLLCALL_HTTP_TOKEN: root };
  const created = await rollcall(['acl', 'token', 'create', '--operator', '--format', 'json'], env);
  expect(created).toMatchObject({ code: 0 });
  const check = { Name: 'metadata', HTTP: 'http://127.0.0.1:9/', Interval: '1h' };
  expect((await attempt('PUT', '/v1/agent/check/register', check)).status).toBe(403);
  expect((await attempt('PUT', '/v1/catalog/register', { Node: 'x', Address: 'x' })).status).toBe(403);
  await send('PUT', '/v1/health/run/web-1?check=port');
  await send('PUT', '/v1/agent/check/run/port');

  // An administrator can still grant the right on purpose.
  const { ID } = (await asRoot('GET', '/v1/acl/policy/name/operator')).json<{ ID: string }>();
  await asRoot('PUT', `/v1/acl/policy/${ID}`, rolePolicy('operator', ['oncall', 'operator', 'node']));
  await expect
    .poll(async () => (await attempt('PUT', '/v1/agent/check/register', check)).status, patience)
    .toBe(200);
});

test('only an operator can give another name, and changes of tokens are logged', async () => {
  const otto = { SecretID: randomUUID(), AccessorID: randomUUID(), Description: 'Otto' };
  await asRoot('PUT', '/v1/acl/token', { ...otto, Policies: [{ Name: 'on-call' }] });
  const disk = { Node: 'web-1', Check: 'disk' };
  for (const [By, token] of [
    ['Otto', otto.SecretID],
    ['Ada', ann.SecretID],
  ])
    for (const [path, body] of [
      ['notify/ack', disk],
      ['notify/release', disk],
      ['silences', silence],
    ] as const) {
      const before = (await events()).length;
      expect((await send('PUT', `/v1/${path}`, { ...body, By: 'Ada' }, token)).json()).toMatchObject({ By });
      expect((await events()).slice(before)).toContainEqual(
        expect.objectContaining({ Evidence: expect.objectContaining({ By }) }),
      );
    }
  await asRoot('DELETE', `/v1/acl/token/${otto.AccessorID}`);
  const log = harness.lines.join('\n');
  expect(log).toContain(`has created the token ${otto.AccessorID} ("Otto") with the policies ["on-call"]`);
  expect(log).toContain(`has deleted the token ${otto.AccessorID} ("Otto")`);
  expect(log).not.toContain(otto.SecretID);
});

/** The routes that write, but leave the rules of notifications as they are. */
const others = {
  'define what is checked, or report results':
    /^\/v1\/(agent\/(check|service)\/(?!maintenance)|catalog|txn|ping|cron-jobs|health\/run|enrollment)/,
  'send a message or try something': /^\/v1\/(notify\/(test|retry)|apply\/test|agent\/doctor)/,
  'are about access': /^\/v1\/(acl|join-tokens|agent\/(token|key-rotation))/,
  'are about the cluster itself': /^\/v1\/(operator|snapshot|coordinate|agent\/(join|leave))/,
  'store or send data of programs':
    /^\/v1\/(kv|session|event\/|events\/cursors|agent\/(user-event|query-members))/,
  'change the status page': /^\/v1\/status\//,
  'read files, whose author no agent knows': /^\/v1\/agent\/reload$/,
};

test('every route that writes is a step above, or changes no notification', () => {
  const unknown = Object.keys(allRoutes).filter(
    (route) =>
      !/^(GET|HEAD) /.test(route) &&
      !steps.some(([each]) => each === route) &&
      !Object.values(others).some((paths) => paths.test(route.split(' ')[1]!)),
  );
  // The link in a message has no token. Its event has the name that the person gives.
  expect(unknown).toEqual(['POST /v1/notify/ack']);
});
