/**
 * Follows the steps of docs/how-to/set-up-a-cluster-by-hand.md#use-your-own-certificates-and-tokens on a
 * server and a client agent, each with only its own files, and then uses that cluster.
 */
import { randomUUID } from 'node:crypto';
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { request } from 'undici';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Walkthrough } from '../docs/walkthrough.ts';
import type { Ports } from '../launcher/host.ts';
import { describeWithPeers } from '../peers.ts';
import { freePorts, run, type TestAgent, TestFleet } from './agents.ts';

const guide = 'docs/how-to/set-up-a-cluster-by-hand.md#use-your-own-certificates-and-tokens';
const patience = { timeout: 60_000, interval: 200 };

describeWithPeers('the cluster of the security guide', ['dig'], () => {
  let fleet: TestFleet;
  let serverPorts: Ports;
  let server: TestAgent;
  let client: TestAgent;
  const shells = new Map<TestAgent, Walkthrough>();

  function secretIn(file: string): string {
    const text = readFileSync(join(fleet.folder, file), 'utf8');
    return /SecretID:?\s+(\S+)/.exec(text)?.[1] ?? text.trim();
  }

  function ask({ url }: TestAgent, tokenFile: string, route: string, body?: unknown) {
    const [method = '', path] = route.split(' ');
    const headers = tokenFile === '' ? {} : { 'X-Consul-Token': secretIn(tokenFile) };
    return request(url + path, { method, headers, body: JSON.stringify(body) }).then(
      async (answer) => `${answer.statusCode} ${await answer.body.text()}`,
    );
  }

  async function start(name: string, secretsOf: string, ports: Ports, more = ''): Promise<TestAgent> {
    const root = join(fleet.folder, `root-of-${name}`);
    const shell = new Walkthrough(root, ports, {
      'server-1.example, server-2.example, server-3.example': `"127.0.0.1:${serverPorts.serf}"`,
      'bootstrap_expect: 3': 'bootstrap_expect: 1',
    });
    cpSync(join(fleet.folder, 'hosts', secretsOf), join(root, 'etc/rollcall'), { recursive: true });
    await shell.follow(guide, '2. Configure every host');
    if (ports === serverPorts) await shell.follow(guide, '3. Start the servers');
    shell.save('etc/rollcall.d/more.yaml', more);
    const agent = await fleet.start(name, ['--config', join(root, 'etc/rollcall.d')], ports);
    shells.set(agent, shell);
    return agent;
  }

  beforeAll(async () => {
    fleet = await TestFleet.create();
    serverPorts = await freePorts();
    const operator = new Walkthrough(fleet.folder, serverPorts, { 'server-1 server-2 server-3': 'server-1' });
    await operator.follow(guide, '1. Create the secrets');
    const payroll = 'services: [{name: payroll, check: {ttl: 1h, status: passing}}]';
    server = await start('server-1', 'server-1', serverPorts, payroll);
    await fleet.until('the management token exists', () =>
      server.get(`/v1/acl/token/self?token=${secretIn('management-token')}`),
    );
    await operator.follow(guide, '4. Create the tokens');
    const more = `
services: [{name: billing}]
checks: [{name: alias, alias_node: server-1, alias_service: payroll}]
status_page: {groups: [{name: All, services: [{service: payroll}]}]}
watches:
  - {type: service, service: payroll, token: ${secretIn('viewer.txt')}, args: [/bin/sh, -c, "cat > ${fleet.folder}/watched"]}`;
    client = await start('web-1', 'web-1', await freePorts(), more);
    await fleet.until('the client agent has a server', () => client.get('/v1/status/leader').then(Boolean));
  });
  afterAll(() => fleet.stop());

  test('reload, doctor and DNS work on both hosts', async () => {
    for (const agent of [server, client]) {
      await shells.get(agent)!.follow(guide, '5. Start the client agents and verify');
      const diagnosis = await ask(agent, `hosts/${agent.name}/recovery-token`, 'PUT /v1/agent/doctor');
      // The disk and the limits of the machine may cause warnings.
      for (const subject of ['servers', 'network', 'keys', 'certificates', 'rights']) {
        expect(diagnosis).toContain(`"Subject":"${subject}","Status":"passing"`);
        expect(diagnosis).not.toContain(`"Subject":"${subject}","Status":"warning"`);
      }
    }
  });

  test('alias checks, watches and the status page of a client agent see another host', async () => {
    const passing = () => ask(client, 'viewer.txt', 'GET /v1/health/state/passing');
    await expect.poll(passing, patience).toContain('"CheckID":"alias"');
    await expect.poll(() => readFileSync(`${fleet.folder}/watched`, 'utf8'), patience).toContain('server-1');
    await expect.poll(() => ask(client, '', 'GET /v1/status/page'), patience).toContain('"Status":"passing"');
  });

  test.each([
    ['/metrics', 'rollcall_'],
    ['/v1/events/snapshot', 'payroll'],
    ['/v1/events?after=0', 'payroll'],
    ['/v1/events/history?node=server-1', '200 '],
    ['/v1/status/gossip', 'server-1'],
    ['/v1/silences', '200 '],
    ['/v1/notify/status', '200 '],
    ['/v1/operator/autopilot/health', 'server-1'],
  ])('the viewer reads %s, and a caller without a token does not', async (path, text) => {
    for (const agent of [server, client]) {
      expect(await ask(agent, 'viewer.txt', `GET ${path}`)).toContain(text);
      expect(await ask(agent, '', `GET ${path}`)).not.toContain(text);
    }
  });

  test('only a token with the right to a cursor reads with it', async () => {
    const path = '/v1/events/stream?cursor=pager&after=0';
    expect(await ask(client, 'viewer.txt', `GET ${path}`)).toMatch(/^403 /);
    const { body } = await request(`${client.url}${path}&token=${secretIn('management-token')}`);
    let received = '';
    for await (const chunk of body) {
      received += chunk;
      if (received.includes('payroll')) break;
    }
    expect(received).toContain('payroll');
  });

  test('a denied service shows neither in an alias nor, after its deregistration, in events', async () => {
    const put = async (path: string, body?: unknown, token = 'management-token') =>
      expect(await ask(client, token, `PUT /v1/${path}`, body)).toMatch(/^200 /);
    const Rules = 'service "vault" { policy = "deny" }\nservice "spy" { policy = "write" }';
    writeFileSync(join(fleet.folder, 'spy'), randomUUID());
    await put('acl/policy', { Name: 'spy', Rules });
    await put('acl/token', {
      SecretID: secretIn('spy'),
      Policies: [{ Name: 'spy' }, { Name: 'read-catalog' }],
    });
    await put('agent/service/register', { ID: 'v1', Name: 'vault', Check: { TTL: '1h' } });
    await put('agent/check/warn/service:v1?note=classified');
    await put('agent/service/register', { Name: 'spy', Check: { AliasService: 'v1' } }, 'spy');
    const checks = () => ask(client, 'spy', 'GET /v1/agent/checks');
    await expect.poll(checks, patience).toMatch(/"CheckID":"service:spy"[^}]*"Output":"[^"]/);
    expect(await checks()).not.toContain('classified');
    await put('agent/service/deregister/v1');
    await expect
      .poll(() => ask(server, 'viewer.txt', 'GET /v1/events?after=0'), patience)
      .toMatch(/classified.*service\.deregistered/s);
    for (const path of ['/v1/events?after=0', '/v1/events/local'])
      expect(await ask(client, 'spy', `GET ${path}`)).toMatch(/^200 (?!.*(classified|service:v1))/s);
  });

  test('an application registers only its service, and no built-in check', async () => {
    const register = (body: unknown) => ask(client, 'shop.txt', 'PUT /v1/agent/service/register', body);
    expect(await register({ Name: 'shop' })).toMatch(/^200 /);
    expect(await register({ Name: 'payroll' })).toMatch(/^403 /);
    expect(await register({ Name: 'shop', Check: { CheckID: '_node_maintenance', TTL: '1h' } })).toMatch(
      /^400 /,
    );
  });

  test('a client host reads the checks and events of other hosts', async () => {
    for (const path of ['/v1/health/node/server-1', '/v1/events?after=0'])
      expect(await ask(client, 'hosts/web-1/agent-token', `GET ${path}`)).toMatch(/payroll.*"Output"/s);
  });

  test('a client host registers a service without the right to its name', async () => {
    const instances = () => ask(server, 'viewer.txt', 'GET /v1/catalog/service/billing');
    await expect.poll(instances, patience).toContain('web-1');
  });

  test('a token that was sent to a client host works at other agents too', async () => {
    for (const agent of [client, server])
      expect(await ask(agent, 'management-token', 'GET /v1/acl/tokens')).toMatch(/^200 /);
  });

  test('no token on a client host manages the cluster or another agent', async () => {
    expect(existsSync(join(fleet.folder, 'hosts/web-1/management-token'))).toBe(false);
    const routes = ['GET /v1/snapshot', 'GET /v1/acl/tokens', 'PUT /v1/silences', 'PUT /v1/agent/reload'];
    for (const token of ['agent-token', 'recovery-token'])
      for (const route of routes) expect(await ask(server, `hosts/web-1/${token}`, route)).toMatch(/^403 /);
  });

  test('the files of a client host do not make a server, and `why` explains the failure of that member', async () => {
    const posing = await start('posing', 'web-1', await freePorts(), 'server: true');
    const nodes = () => ask(server, 'viewer.txt', 'GET /v1/catalog/nodes');
    await expect.poll(nodes, patience).toContain('posing');
    await expect
      .poll(() => [...server.process.lines, ...posing.process.lines].join('\n'), patience)
      .toMatch(/certificate/);
    expect(await server.get('/v1/status/peers')).toHaveLength(1);
    expect(await posing.get('/v1/status/leader')).toBeFalsy();
    await posing.process.kill();
    await expect
      .poll(() => ask(client, 'viewer.txt', 'GET /v1/events?after=0'), patience)
      .toContain('node.failed');
    const { lines } = await run(
      'why',
      'posing',
      '--http-addr',
      client.url,
      '--token',
      secretIn('viewer.txt'),
    );
    expect(lines[0]).toContain('posing was declared failed');
  });
});
