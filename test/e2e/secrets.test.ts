/**
 * Secrets on an enrolled server and client agent, whose data directories existed before and whose umask
 * allows everything.
 */
import { chmodSync, lstatSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { until } from './agents.ts';
import { type EnrolledHost, EnrolledHosts } from './enrolled-hosts.ts';

const hosts = new EnrolledHosts();
const [server, client] = [await hosts.add('s1'), await hosts.add('web-1')];
const umask = process.umask(0);

const pathsOf = ({ home }: EnrolledHost) =>
  ['', ...readdirSync(join(home, 'data'), { recursive: true })].map((path) => join(home, 'data', `${path}`));

/** The files that do not have mode 0600, and the folders that do not have 0700. */
const notPrivate = (host: EnrolledHost) =>
  pathsOf(host).filter((path) => {
    const stats = lstatSync(path, { throwIfNoEntry: false });
    return stats !== undefined && (stats.mode & 0o777) !== (stats.isDirectory() ? 0o700 : 0o600);
  });

async function send(host: EnrolledHost, method: string, path: string, body?: string): Promise<string> {
  const headers = { 'X-Consul-Token': server.read('etc/operator.token') };
  const response = await fetch(`http://127.0.0.1:${host.ports.http}${path}`, {
    method,
    headers,
    body: body ?? null,
  });
  const text = await response.text();
  expect(response.status, text).toBe(200);
  return text;
}

let joinToken = '';

beforeAll(async () => {
  for (const { home } of [server, client]) mkdirSync(join(home, 'data'), { recursive: true });
  joinToken = /rollcall1-client-\S+/.exec(await server.run('init', ...server.flags))![0];
  expect(notPrivate(server)).toEqual([]);
  server.start();
  expect(await client.run('enroll', joinToken, ...client.flags, '--wait', '60s')).toMatch(/^0 /);
  // As after a restore from a backup that has no modes.
  for (const path of pathsOf(client)) chmodSync(path, 0o777);
  const script = { id: 'script', args: ['/bin/sh', '-c', `umask; cat ${client.home}/log`], interval: '1h' };
  const settings = { enable_local_script_checks: true, checks: [script, { id: 'ttl', ttl: '1h' }] };
  writeFileSync(join(client.home, 'etc/checks.json'), JSON.stringify(settings), { mode: 0o644 });
  client.start();
  await until('the client agent has a server', () => client.log().includes('connected to server'));
});
afterAll(async () => {
  process.umask(umask);
  await hosts.stop();
});

test('the secrets that rollcall has made are hidden in the outputs of cron jobs, scripts and TTL checks', async () => {
  writeFileSync(join(server.home, 'job.yaml'), 'cron_jobs: [{name: backup, every: 1h}]');
  expect(await server.run('apply', join(server.home, 'job.yaml'))).toMatch(/^0 /);
  const { backup: path } = JSON.parse(await send(server, 'GET', '/v1/cron-jobs/paths'));
  const { SecretID } = JSON.parse(await send(server, 'PUT', '/v1/acl/token', '{}'));
  const made = [path.split('/').at(-1), SecretID, server.read('etc/operator.token'), joinToken];
  const gossipKey = Buffer.alloc(32, 'new key').toString('base64');
  await send(server, 'POST', '/v1/operator/keyring', JSON.stringify({ Key: gossipKey }));
  const chosenToken = 'a-token-that-a-person-chose';
  await send(client, 'PUT', '/v1/agent/token/dns', JSON.stringify({ Token: chosenToken }));
  const log = [...made, gossipKey, chosenToken].join(' ');
  const hidden = (count: number) => Array(count).fill('(hidden)').join(' ');

  // The report keeps the last 2,000 bytes, which begin in the first secret.
  await send(client, 'POST', `${path}/1`, `${'x\n'.repeat(20_000)}${log} `.padEnd(42_010, '.'));
  expect(await send(server, 'GET', '/v1/health/node/backup')).toContain(`\\n${hidden(6)} ...`);

  writeFileSync(join(client.home, 'log'), log);
  // Scripts keep the umask with which the agent was started.
  expect(await send(client, 'PUT', '/v1/agent/check/run/script')).toContain(`0000\\n${hidden(6)}`);

  await send(client, 'PUT', '/v1/agent/check/update/ttl', JSON.stringify({ Output: made.join(' ') }));
  expect(JSON.parse(await send(client, 'GET', '/v1/agent/checks')).ttl.Output).toBe(hidden(4));

  const events = await server.run('events', '--format', 'json');
  expect(events).toContain(hidden(6));
  for (const secret of log.split(' ')) expect(events + server.log() + client.log()).not.toContain(secret);
});

test('in the data directories of a used server and client agent, files have mode 0600 and folders 0700', async () => {
  const snapshot = join(server.home, 'saved.snap');
  expect(await server.run('snapshot', 'save', snapshot)).toMatch(/^0 /);
  expect(await server.run('snapshot', 'restore', snapshot)).toMatch(/^0 /);
  for (const folder of ['events', 'raft']) expect(pathsOf(server).join()).toContain(`/${folder}/`);
  for (const folder of ['journal', 'local']) expect(pathsOf(client).join()).toContain(`/${folder}/`);
  expect([...notPrivate(server), ...notPrivate(client)]).toEqual([]);
});
