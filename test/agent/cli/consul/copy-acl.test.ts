/** Copies from a stand-in with the shapes of today's Consul to a real agent. */

import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { apiOf } from '../../../../agent/cli/common-options.ts';
import { compare } from '../../../../agent/cli/consul/compare.ts';
import { copyAcl } from '../../../../agent/cli/consul/copy-acl.ts';
import type { Io } from '../../../../agent/cli/terminal.ts';
import { closeServers, httpServer } from '../../../checks/host/servers.ts';
import { until } from '../../../e2e/agents.ts';
import { signerOf } from '../../../server/api/acl/fixtures.ts';
import { AgentHarness } from '../../agent-harness.ts';

const root = randomUUID();
const harness = new AgentHarness(afterAll);
afterAll(closeServers);

const ask = (method: 'GET' | 'PUT', path: string, token: string, body?: object) =>
  harness.request(method, `/v1/${path}`, body, { 'X-Consul-Token': token });

beforeAll(async () => {
  harness.write(`acl: {enabled: true, default_policy: deny, tokens: {initial_management: ${root}}}`);
  await harness.start();
  await until(
    'the management token exists',
    async () => (await ask('GET', 'acl/roles', root)).status === 200,
  );
});

/** Runs a command against a Consul with these responses, and returns what it prints and whether it fails. */
async function run(command: 'copy-acl' | 'compare', responses: Record<string, unknown>) {
  const port = await httpServer((request, response) => {
    const path = new URL(request.url!, 'http://consul').pathname.slice('/v1/'.length);
    if (/^(namespaces|partitions|kv\/)$/.test(path)) response.writeHead(404).end();
    else response.end(JSON.stringify(responses[path] ?? []));
  });
  let text = '';
  const print = async (line: string) => {
    text += line;
  };
  const io = { env: { ROLLCALL_HTTP_TOKEN: root }, print } as unknown as Io;
  const clusters = {
    consul: apiOf({ httpAddr: `127.0.0.1:${port}` }, io),
    rollcall: apiOf({ httpAddr: harness.url }, io),
  };
  const done = command === 'compare' ? compare(clusters, io) : copyAcl(clusters, [], io);
  const error = await done.catch((reason: Error) => reason.name);
  return { text, hasFailed: error !== undefined };
}

const tokenWith = (fields: object) => ({
  AccessorID: randomUUID(),
  SecretID: randomUUID(),
  Description: '',
  ...fields,
});
const template = (TemplateName: string, name?: string, Datacenters?: string[]) => ({
  TemplatedPolicies: [{ TemplateName, TemplateVariables: { name }, Datacenters }],
});

function copy(tokens: ReturnType<typeof tokenWith>[], more: object = {}, policy = 'deny') {
  const DebugConfig = { ACLResolverSettings: { ACLDefaultPolicy: policy } };
  return run('copy-acl', {
    'agent/self': { Config: { Datacenter: 'dc1' }, DebugConfig },
    'acl/tokens': tokens,
    ...Object.fromEntries(tokens.map((token) => [`acl/token/${token.AccessorID}`, token])),
    ...more,
  });
}

test('tokens keep the rights of the templates for services, nodes and DNS', async () => {
  const role = { ID: randomUUID(), Name: 'resolver', Description: '', ...template('builtin/dns') };
  const service = tokenWith({ Name: 'shop', ...template('builtin/service', 'shop') });
  const elsewhere = tokenWith(template('builtin/service', 'shop', ['dc2']));
  const node = tokenWith(template('builtin/node', 'ext'));
  const dns = tokenWith({ Roles: [{ ID: role.ID, Name: role.Name }] });
  expect(await copy([service, elsewhere, node, dns], { 'acl/roles': [role] })).toEqual({
    text: 'Copied policies: 1, roles: 1, tokens: 4\n',
    hasFailed: false,
  });
  const register = async (token: string) =>
    (await ask('PUT', 'agent/service/register', token, { Name: 'shop' })).status;
  expect([await register(service.SecretID), await register(elsewhere.SecretID)]).toEqual([200, 403]);
  expect(
    (await ask('PUT', 'catalog/register', node.SecretID, { Node: 'ext', Address: '10.0.0.1' })).status,
  ).toBe(200);
  expect((await ask('GET', 'catalog/nodes', dns.SecretID)).text).toContain('"ext"');
  expect((await ask('GET', 'acl/token/self', service.SecretID)).json()).toMatchObject({
    Description: 'shop',
  });
});

test('another template is named, and the command fails', async () => {
  expect(await copy([tokenWith(template('builtin/nomad-server'))])).toEqual({
    text: expect.stringContaining('lacks the rights of the templated policy builtin/nomad-server'),
    hasFailed: true,
  });
});

test('a token that expires in a moment is skipped, and a default of allow is named', async () => {
  const ExpirationTime = new Date(Date.now() + 41_000).toISOString();
  expect(await copy([tokenWith({ ExpirationTime })], {}, 'allow')).toEqual({
    text: expect.stringMatching(/it expires.*tokens may need more rules.*tokens: 0/s),
    hasFailed: false,
  });
});

test('compare names ports and peers that only Consul can look up', async () => {
  const Ports = [{ Name: 'metrics', Port: 9100, Default: true }];
  const Service = { ID: 'web', Service: 'web', Port: 0, Ports, Weights: {} };
  const { text } = await run('compare', {
    'catalog/services': { web: [] },
    'health/service/web': [{ Node: { Node: 'a' }, Service, Checks: [] }],
    peerings: [{ Name: 'east' }],
  });
  expect(text).toContain('named port metrics of web on a: only in Consul\npeer east: only in Consul\n');
});

test.each([
  ['acl/token', { Name: '', AuthMethodNamespace: '', Later: false }],
  [
    'acl/auth-method',
    {
      Name: 'ci',
      Type: 'jwt',
      TokenNameFormat: 'ci',
      Config: {
        JWTValidationPubKeys: [signerOf().pem],
        JWTSupportedAlgs: ['ES256'],
        JWKSURL: '',
        OIDCScopes: null,
        ClockSkewLeeway: 0,
        BoundAudiences: null,
      },
    },
  ],
])('PUT %s accepts the fields of a newer Go client', async (path, body) => {
  const { status, text } = await ask('PUT', path, root, body);
  expect(status, text).toBe(200);
});
