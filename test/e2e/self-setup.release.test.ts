/** `rollcall agent --init` and `--enroll-token-file` with real agents. The tests build on each other. */
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import { formatJoinToken, parseJoinToken } from '../../proto/enrollment/join-token.ts';
import { freePorts } from './agents.ts';
import { type EnrolledHost, EnrolledHosts } from './enrolled-hosts.ts';

const hosts = new EnrolledHosts();
const name = 'ip-10-0-1-5.eu-west-1.compute.internal';
const [server, web] = [await hosts.add('s1'), await hosts.add('web-1')];
const [node, rebuilt] = [await hosts.add(name), await hosts.add(name)];
const remotePort = (await freePorts()).http;
const patiently = { timeout: 60_000, interval: 200 };
let token = '';

afterAll(() => hosts.stop());

function start(host: EnrolledHost, args: string[], settings: object = { log_level: 'info' }) {
  host.configure(settings, 'agent.json');
  return host.start(args);
}

function startServer(flags = server.flags) {
  const remote = { advertise_url: `http://127.0.0.1:${remotePort}` };
  return start(server, ['--init', ...flags], { ports: { remote: remotePort }, remote });
}

function tokenOption(host: EnrolledHost, text: string | null): string[] {
  mkdirSync(host.home, { recursive: true });
  if (text !== null) writeFileSync(`${host.home}/token`, text);
  return ['--enroll-token-file', `${host.home}/${text === null ? 'missing' : 'token'}`];
}

function startRemote(host: EnrolledHost, text: string | null = token) {
  const flags = ['--config', `${host.home}/etc`, '--node', name, '--http-port', `${host.ports.http}`];
  const settings = { data_dir: `${host.home}/data`, remote: { failed_after: '5m' } };
  return start(host, [...tokenOption(host, text), ...flags], settings);
}

async function expectAlive(host: EnrolledHost) {
  await expect.poll(host.log, patiently).toContain(`agent ${host.name} started`);
  const state = async () => `${await server.runInProcess('members')}\n${host.log()}`;
  return expect.poll(state, patiently).toMatch(new RegExp(`^${host.name} .* alive `, 'm'));
}

async function stop(host: EnrolledHost): Promise<void> {
  const leaves = async () =>
    (await server.runInProcess('events', '--node', host.name)).split('node.left').length;
  const before = await leaves();
  await host.agent!.stop();
  await expect.poll(leaves, patiently).toBe(before + 1);
}

test('--init creates a cluster in the data directory, and logs where the token is', async () => {
  startServer();
  await expectAlive(server);
  expect(server.log()).toContain(`cat ${server.home}/data/operator.token`);
  expect(server.log()).not.toContain(server.read('data/operator.token'));
  expect(readdirSync(`${server.home}/etc`)).toEqual(['agent.json']);
  const create = 'join-token create --role remote --site k8s --replace --ttl never'.split(' ');
  token = /rollcall1-\S+/.exec(await server.runInProcess(...create))![0];
  expect(await server.runInProcess('join-token', 'list')).toMatch(/replaces hosts +valid +0 +never/);
  expect(await server.runInProcess('join-token', 'create', '--ttl', '367d')).toContain('366 days');
});

test('an agent waits for its servers, and SIGTERM ends the wait', async () => {
  await server.agent!.stop();
  const waiting = startRemote(node);
  await expect.poll(node.log, patiently).toContain('keeps trying');
  waiting.signal('SIGTERM');
  expect(await waiting.ended).toBe(0);
  startRemote(node);
  expect(await start(server, server.flags).ended).toBe(1);
  expect(server.log()).toContain('keep that option');
  startServer(server.flags.filter((word) => !['--node', 's1'].includes(word)));
  await expectAlive(node);
  expect(server.log()).toContain('agent s1 started');
});

test('later starts keep the key: without a token, with a foreign one, and after an unfinished setup', async () => {
  const key = node.read('data/enrollment/key.pem');
  const foreign = formatJoinToken({ ...parseJoinToken(token), caFingerprint: '0'.repeat(64) });
  for (const text of [null, foreign, token]) {
    await stop(node);
    if (text === token) rmSync(`${node.home}/data/config/enrollment.yaml`);
    startRemote(node, text);
    await expectAlive(node);
    expect(node.log().includes('another cluster')).toBe(text === foreign);
  }
  expect(node.read('data/enrollment/key.pem')).toBe(key);
});

test('a rebuilt host waits for its name, and the replaced host does not take it back', async () => {
  startRemote(rebuilt);
  await expect.poll(rebuilt.log, patiently).toMatch(/keeps trying: .* is running/);
  await stop(node);
  await expectAlive(rebuilt);
  await stop(rebuilt);
  expect(await startRemote(node).ended).toBe(1);
  expect(node.log()).toContain('revoked or replaced');
});

test('a removed host enrolls again only with a token that is newer than its removal', async () => {
  await server.runInProcess('force-leave', name);
  const agent = startRemote(rebuilt, await server.joinToken('remote'));
  await expectAlive(rebuilt);
  expect(rebuilt.log()).toContain('tries to enroll again');
  await server.runInProcess('force-leave', '--revoke', name);
  expect(await agent.ended).toBe(1);
  expect(rebuilt.log()).toContain('revoked or replaced');
});

test('a client agent stops for a revoked token, enrolls with a new one, and returns after its removal', async () => {
  const startWeb = (text: string) => start(web, [...tokenOption(web, text), ...web.flags]);
  const [revoked, valid] = [await server.joinToken(), await server.joinToken()];
  await server.runInProcess('join-token', 'revoke', revoked);
  expect(await startWeb(revoked).ended).toBe(1);
  expect(web.log()).toContain('the join token was revoked');
  expect(existsSync(`${web.home}/data/enrollment/key.pem`)).toBe(false);
  startWeb(valid);
  const checks = () => web.runInProcess('checks', '--node', 'web-1');
  await expect.poll(checks, patiently).toContain('passing');
  await stop(web);
  await server.runInProcess('force-leave', 'web-1');
  startWeb(await server.joinToken());
  await expect.poll(web.log, patiently).toMatch(/tries to enroll again.*agent web-1 started/s);
  await expectAlive(web);
});
