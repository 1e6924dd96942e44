/**
 * A server and a client agent that are set up with `rollcall init` and `rollcall enroll`. The tests build on
 * each other.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { Resolver } from 'node:dns/promises';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ConnectionOptions } from 'node:tls';
import { gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { withServer } from '../../agent/link/enrollment/connect.ts';
import { issueNodeCertificate } from '../../agent/link/enrollment/x509.ts';
import { publicKeyOf } from '../../agent/run/daemon/own-certificate.ts';
import type { Program } from '../launcher/program.ts';
import { until } from './agents.ts';
import { EnrolledHosts } from './enrolled-hosts.ts';

const dayMs = 86_400_000;
const hosts = new EnrolledHosts();
const [server, client] = [await hosts.add('s1'), await hosts.add('web-1')];
let serverAgent: Program;
let clientAgent: Program;
let token = '';

const logOf = (agent: Program) => () => agent.lines.join('\n');
async function statusOf(route: string, secret: string): Promise<number> {
  const [method = '', path] = route.split(' ');
  const headers = { 'X-Consul-Token': secret };
  return (await fetch(`http://127.0.0.1:${server.ports.http}${path}`, { method, headers })).status;
}
const get = (path: string, secret: string) =>
  fetch(`http://127.0.0.1:${server.ports.http}${path}`, { headers: { 'X-Consul-Token': secret } });

/** Replaces the certificate of a host with one for 90 days that was signed this many days ago. */
async function age(host: typeof server, days: number): Promise<void> {
  const cert = new X509Certificate(server.read('data/enrollment/ca.pem'));
  const key = createPrivateKey(server.read('data/enrollment/ca-key.pem'));
  const publicKey = publicKeyOf(host.read('data/enrollment/key.pem'));
  const subject =
    host === server
      ? ({ node: 's1', role: 'server' } as const)
      : ({ node: 'web-1', role: 'client' } as const);
  const now = vi.spyOn(Date, 'now').mockReturnValue(Date.now() - days * dayMs);
  const old = await issueNodeCertificate(
    { cert, key },
    { ...subject, publicKey, datacenter: 'dc1', ttlMs: 90 * dayMs },
  );
  now.mockRestore();
  writeFileSync(join(host.home, 'data/enrollment/cert.pem'), old);
}

beforeAll(async () => {
  token = /rollcall1-client-\S+/.exec(await server.run('init', ...server.flags))![0];
  await age(server, 40);
  serverAgent = server.start();
  expect(await client.run('enroll', token, ...client.flags, '--wait', '60s')).toMatch(/^0 web-1 is enrolled/);
  await age(client, 40);
  clientAgent = client.start();
  await until('the client agent has a server', () => logOf(clientAgent)().includes('connected to server'));
});
afterAll(() => hosts.stop());

test('commands and DNS work without flags, and anonymous requests do not', async () => {
  expect(await client.run('reload')).toBe('0 Reloaded without changes.');
  expect(await client.run('doctor')).toMatch(/^0 passing +servers/);
  for (const command of ['doctor', 'status'])
    expect(await server.run(command)).toContain('Nobody is notified');
  // The token of a client host may not read the receivers.
  expect(await client.run('doctor')).toMatch(/^skipped +receivers/m);
  expect(await client.run('join-token', 'create')).toContain("lacks permission 'acl:write'");
  expect(await server.run('join-token', 'list')).toMatch(/client +valid +1 .* web-1/);
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${client.ports.dns}`]);
  expect(await resolver.resolve4('s1.node.consul')).toEqual(['127.0.0.1']);
  expect(await (await get('/v1/catalog/nodes', '')).json()).toEqual([]);
});

test('a stranger on the RPC port learns the CA, the datacenter, the time and the name of the server', async () => {
  let subject: unknown;
  // The stranger has the certificate of the CA from an earlier greeting, and no certificate of its own.
  const options: ConnectionOptions = {
    ca: server.read('data/enrollment/ca.pem'),
    checkServerIdentity: (_, certificate) => {
      subject = certificate.subject;
      return undefined;
    },
  };
  await withServer(`127.0.0.1:${server.ports.server}`, options, async (_, greeting) => {
    expect(greeting).toEqual({
      ca: expect.stringContaining('BEGIN CERTIFICATE'),
      datacenter: 'dc1',
      nowWallMs: expect.any(Number),
      seenAddress: '127.0.0.1',
    });
    expect(subject).toMatchObject({ CN: 's1' });
  });
});

test('a stranger on the HTTP port learns the servers, but not the version, the term or the newest offset', async () => {
  const text = expect.any(String);
  expect(await (await get('/v1/status/cluster', '')).json()).toEqual({
    ...{
      Time: text,
      Agent: 's1',
      Datacenter: 'dc1',
      Version: '',
      Error: '',
      ConnectedTo: text,
      IsRemote: false,
    },
    ...{ Leader: 's1', Term: 0, LastOffset: 0, Log: text },
    Servers: [
      { Name: 's1', Address: `127.0.0.1:${server.ports.server}`, State: 'alive', Since: text, Page: text },
    ],
  });
});

test('a stranger on the HTTP port reads no client host, check, event or key, and writes none', async () => {
  const operator = server.read('etc/operator.token');
  expect(await statusOf('PUT /v1/kv/web-1', operator)).toBe(200);
  for (const path of ['agent/members', 'catalog/nodes', 'health/state/any', 'events?after=0', 'kv/?keys']) {
    const read = async (secret: string) => (await get(`/v1/${path}`, secret)).text();
    await expect.poll(() => read(operator), { message: path }).toContain('web-1');
    expect(await read(''), path).not.toContain('web-1');
  }
  for (const path of ['kv/web-1', 'agent/force-leave/web-1', 'silences', 'event/fire/deploy'])
    expect(await statusOf(`PUT /v1/${path}`, ''), path).toBe(403);
});

test('a stranger on the DNS port learns the addresses of nodes, and the ports of services', async () => {
  const body = JSON.stringify({ Name: 'shop', Port: 8080 });
  const headers = { 'X-Consul-Token': server.read('etc/operator.token') };
  await fetch(`http://127.0.0.1:${server.ports.http}/v1/agent/service/register`, {
    method: 'PUT',
    headers,
    body,
  });
  await expect
    .poll(async () => (await get('/v1/catalog/services', headers['X-Consul-Token'])).text())
    .toContain('shop');
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${server.ports.dns}`]);
  expect(await resolver.resolve4('web-1.node.consul')).toEqual(['127.0.0.1']);
  expect(await resolver.resolveSrv('shop.service.consul')).toMatchObject([{ port: 8080 }]);
});

test('no token of an enrolled client host manages the cluster or another agent', async () => {
  const files = readdirSync(client.home, { recursive: true, encoding: 'utf8' }).filter((name) =>
    name.endsWith('.token'),
  );
  expect(files).toContain('data/enrollment/agent.token');
  for (const file of files)
    for (const route of [
      'GET /v1/snapshot',
      'GET /v1/acl/tokens',
      'PUT /v1/silences',
      'PUT /v1/agent/reload',
    ])
      expect(await statusOf(route, client.read(file)), `${file}: ${route}`).toBe(403);
});

test('a snapshot has no private key and no secret', async () => {
  const answer = await get('/v1/snapshot', server.read('etc/operator.token'));
  const snapshot = gunzipSync(await answer.arrayBuffer()).toString('latin1');
  expect(snapshot).toContain('Agent of web-1');
  const files = ['etc/operator.token', 'data/enrollment/gossip.key', 'data/enrollment/agent.token'];
  const { joinSecrets } = JSON.parse(server.read('data/enrollment/init.json'));
  for (const secret of [...files.map(server.read), joinSecrets.client, 'PRIVATE KEY'])
    expect(snapshot).not.toContain(secret);
});

test('a host with a limited join token is told of a refused service, and its certificate has the limit', async () => {
  const limited = /rollcall1-client-\S+/.exec(
    await server.run('join-token', 'create', '--service', 'blog*'),
  )![0];
  const host = await hosts.add('limited');
  await host.run('enroll', limited, ...host.flags);
  expect(new X509Certificate(host.read('data/enrollment/cert.pem')).subjectAltName).toContain(
    'service/blog*',
  );
  writeFileSync(join(host.home, 'etc/services.yaml'), 'services: [{name: blog}, {name: shop}]');
  const agent = host.start();
  const refusal = 'limited may not register these services: shop.';
  await until('the agent logs the refusal', () => logOf(agent)().includes(refusal));
  expect(await host.run('doctor')).toContain(refusal);
  expect(await host.run('allowed-services', 'set', 'limited', '*')).toContain("lacks permission 'acl:write'");
  expect(await server.run('allowed-services', 'set', 'limited', '!*')).toContain(
    'Removed its instances of: blog',
  );
  await host.run('leave');
});

test('both certificates are renewed on the same connection', async () => {
  for (const agent of [serverAgent, clientAgent])
    await expect.poll(logOf(agent)).toContain('renewed the certificate');
  expect(clientAgent.lines.filter((line) => line.includes('connected to server'))).toHaveLength(1);
});

test('a host that was off beyond the end of its certificate says what to do, and that works', async () => {
  await clientAgent.stop();
  await age(client, 91);
  expect(await client.run('agent', '--config', `${client.home}/etc`)).toMatch(
    /^1 .* expired at .*`rollcall enroll TOKEN`/,
  );
  const fresh = /rollcall1-\S+/.exec(await server.run('join-token', 'create', '--uses', '1'))![0];
  expect(await client.run('enroll', fresh, '--config', `${client.home}/etc`)).toMatch(/^0 /);
  clientAgent = client.start();
  await expect.poll(logOf(clientAgent)).toContain('connected to server');
});

test('a removed node loses its open connection and its tokens, and comes back only with new ones', async () => {
  const secret = client.read('data/enrollment/agent.token');
  expect(await server.run('force-leave', 'web-1', '--revoke')).toContain('are revoked');
  expect((await get('/v1/catalog/nodes', secret)).status).toBe(403);
  expect(await client.run('checks')).toMatch(/^1 /);
  expect(await (await get('/v1/health/node/web-1', server.read('etc/operator.token'))).json()).toEqual([]);
  await expect.poll(logOf(serverAgent)).toMatch(/closed the RPC connection of web-1 .* was removed/);
  await clientAgent.stop();
  expect(await client.run('enroll', token, '--config', `${client.home}/etc`)).toMatch(/^0 /);
  expect(client.read('data/enrollment/agent.token')).not.toBe(secret);
  clientAgent = client.start();
  await expect.poll(logOf(clientAgent)).toContain('connected to server');
});

test('after `rollcall leave` the agent does not start again', async () => {
  await expect.poll(() => server.runInProcess('checks')).toContain('web-1');
  const secret = client.read('data/enrollment/agent.token');
  expect(await client.run('leave')).toMatch(/^0 /);
  await clientAgent.ended;
  await expect.poll(async () => (await get('/v1/catalog/nodes', secret)).status).toBe(403);
  expect(await client.run('agent', '--config', `${client.home}/etc`)).toMatch(/^78 .*web-1 was removed/);
});

test('a server that was off beyond the end of its certificate signs a new one', async () => {
  await serverAgent.stop();
  await age(server, 91);
  await expect.poll(logOf(server.start())).toContain('agent s1 started');
});

test('init on a stopped server says what to do if that server was removed', async () => {
  expect(await server.run('init', ...server.flags)).toContain('The agent is running');
  await server.agent!.stop();
  expect(await server.run('init', ...server.flags)).toMatch(/If it was removed .*`rollcall enroll TOKEN`/s);
});
