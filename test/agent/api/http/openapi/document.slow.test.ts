/** The OpenAPI document, compared with what a real agent answers. */
import { Ajv2020 } from 'ajv/dist/2020.js';
import { expect, test, vi } from 'vitest';
import { openApiDocument } from '../../../../../agent/api/http/openapi/document.ts';
import { signerOf } from '../../../../server/api/acl/fixtures.ts';
import { AgentHarness } from '../../../agent-harness.ts';
import { startApi } from '../harness.ts';

const token = '6f9c3f0e-8f0b-4a57-9c3e-0d1f5a0b7c11';
const config = `
acl: {enabled: true, default_policy: allow, tokens: {initial_management: ${token}}}
encrypt: pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=
node_meta: {env: test}
status_page: {groups: [{name: Web, services: [{service: web}]}]}
service: {name: web, port: 80, tags: [a], meta: {x: y}, tagged_addresses: {lan: {address: 10.0.0.1, port: 80}}, check: {ttl: 1h}}
check: {id: port, name: port, tcp: '127.0.0.1:1', interval: 1s}
`;
/** Values for the parameters in paths, and the query that a route requires. */
const values: Readonly<Record<string, string>> = {
  node: 'web-1',
  service: 'web',
  service_id: 'web',
  state: 'any',
  cursor: 'me',
  target: 'blog',
  // The anonymous token and the first policy exist in every cluster.
  accessor: '00000000-0000-0000-0000-000000000002',
  id: '00000000-0000-0000-0000-000000000001',
  name: 'global-management',
};
const queries: Readonly<Record<string, string>> = {
  '/v1/events/history': 'node=web-1',
  '/v1/notify/explain': 'node=web-1',
  '/v1/health/values/{node}': 'check=port',
};

interface Operation {
  readonly operationId: string;
  readonly tags: readonly string[];
  readonly responses: {
    readonly 200: { readonly content?: Record<string, { readonly schema: object }> };
  };
}

test('the JSON of every GET route of a running agent has the documented form, without other keys', async () => {
  const agent = new AgentHarness();
  agent.write(config);
  await agent.start();
  // The leader creates the token some time after its election.
  const isReady = async () => {
    expect((await agent.request('GET', `/v1/acl/token/self?token=${token}`)).status).toBe(200);
    const service = await agent.request('GET', `/v1/health/service/web?token=${token}`);
    expect(service.text).toContain('web-1');
  };
  await vi.waitFor(isReady, { timeout: 120_000, interval: 100 });
  await agent.request('PUT', '/v1/agent/check/pass/service:web');
  await agent.request('PUT', '/v1/event/fire/deploy');
  await agent.request('PUT', '/v1/events/cursors/me', { Offset: 1 });
  await agent.request('PUT', '/v1/silences', { Node: 'x', By: 'me', Reason: 'test', For: '1h' });
  await agent.request('POST', '/v1/status/notices', { Title: 'Orders fail' });
  await agent.request('PUT', '/v1/apply', {
    targets: [{ name: 'blog', checks: [{ id: 'port', tcp: '127.0.0.1:1', interval: '1s' }] }],
    cron_jobs: [{ name: 'backup', every: '24h' }],
  });

  const session = (await agent.request('PUT', '/v1/session/create')).json<{ ID: string }>().ID;
  await agent.request('PUT', `/v1/kv/key?acquire=${session}&flags=1`, 'value');

  const putAcl = async (path: string, body: object) =>
    (await agent.request('PUT', `/v1/acl/${path}?token=${token}`, body)).json<{ ID: string }>().ID;
  const Name = values.name;
  await putAcl('auth-method', {
    Name,
    Type: 'jwt',
    MaxTokenTTL: '1h',
    Config: { JWTValidationPubKeys: [signerOf().pem] },
  });
  const generatedIds: Record<string, string> = {
    '/v1/definitions/{name}': 'backup',
    '/v1/session/info/{id}': session,
    '/v1/acl/role/{id}': await putAcl('role', { Name, Policies: [{ Name }] }),
    '/v1/acl/binding-rule/{id}': await putAcl('binding-rule', {
      AuthMethod: Name,
      BindType: 'role',
      BindName: Name,
    }),
  };

  const { paths, components } = (await openApiDocument({ strict: true })) as {
    readonly paths: Record<string, { readonly get?: Operation }>;
    readonly components: object;
  };
  const ajv = new Ajv2020({ strict: false, validateFormats: false, allErrors: true });
  ajv.addSchema({ $id: 'api', components });
  const wrong: unknown[] = [];
  const checked: string[] = [];
  for (const [path, { get }] of Object.entries(paths)) {
    const schema = get?.responses[200].content?.['application/json']?.schema;
    if (schema === undefined) continue;
    const filled = path.replaceAll(/\{(\w+)\}/g, (_, name) => generatedIds[path] ?? values[name] ?? name);
    const target = `${filled}?token=${token}&${queries[path] ?? ''}`;
    const answer = await agent.request('GET', target);
    const isRight = ajv.compile(JSON.parse(JSON.stringify(schema).replaceAll('"#/', '"api#/')));
    checked.push(path);
    // Health endpoints also say with their status that something is unhealthy.
    if (![200, 429, 503].includes(answer.status)) wrong.push([target, answer.status, answer.text]);
    else if (!isRight(answer.json())) wrong.push([target, isRight.errors, answer.text.slice(0, 2_000)]);
  }
  expect(wrong).toEqual([]);
  expect(checked.length).toBeGreaterThan(35);
});

test('each operation has a tag, and an id of its own that can be the name of a method', async () => {
  const paths = (await openApiDocument()).paths as Record<string, Record<string, Operation>>;
  const operations = Object.values(paths).flatMap((methods) => Object.values(methods));
  // Some languages ignore the case of names.
  expect(new Set(operations.map(({ operationId }) => operationId.toLowerCase())).size).toBe(
    operations.length,
  );
  for (const { operationId, tags } of operations)
    expect(`${operationId} ${tags}`).toMatch(/^[a-z]+[A-Z][A-Za-z\d]* [a-z-]+$/);
  expect(paths).toMatchObject({
    '/': { get: { operationId: 'getRoot', tags: ['other'] } },
    '/v1/events/stream': { get: { operationId: 'getEventsStream', tags: ['events'] } },
    '/v1/cron-jobs': { get: { operationId: 'getCronJobs', tags: ['cron-jobs'] } },
    '/v1/agent/check/pass/{check_id}': {
      put: { operationId: 'putAgentCheckPassByCheckId', tags: ['agent'] },
    },
  });
});

test.each([
  ['/v1/events/stream', 'StreamRecord', 'Event'],
  ['/v1/events/local/stream', 'LocalRecord', 'LocalEvent'],
])('%s names the schema of its records', async (path, name, event) => {
  const reference = (name: string) => ({ $ref: `#/components/schemas/${name}` });
  const schema = reference(name);
  const content = { 'application/x-ndjson': { schema }, 'text/event-stream': { schema } };
  const anyOf = [event, 'GapRecord', 'PositionRecord', 'ErrorRecord'].map(reference);
  expect(await openApiDocument()).toMatchObject({
    paths: { [path]: { get: { responses: { 200: { content } } } } },
    components: { schemas: { [name]: { anyOf } } },
  });
});

test('the agent serves the document, and clients may get keys that it does not name', async () => {
  const api = await startApi();
  const document = (await api.request('/v1/openapi.json')).json() as {
    readonly openapi: string;
    readonly paths: object;
    readonly components: { readonly schemas: { readonly Node: object } };
  };
  // Generators name their types after the schemas.
  expect(JSON.stringify(document)).not.toContain('__schema');
  expect(document.openapi).toBe('3.1.0');
  expect(Object.keys(document.paths)).toContain('/v1/health/service/{service}');
  expect(document.components.schemas.Node).not.toHaveProperty('additionalProperties');
});
