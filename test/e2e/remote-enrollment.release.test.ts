/** Remote hosts enroll through the remote port of a real server. The tests build on each other. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync, statSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { validityOf } from '../../agent/link/enrollment/renewal.ts';
import { issueNodeCertificate } from '../../agent/link/enrollment/x509.ts';
import { publicKeyOf } from '../../agent/run/daemon/own-certificate.ts';
import { formatJoinToken, parseJoinToken } from '../../proto/enrollment/join-token.ts';
import { RemoteDialer } from '../../proto/remote/dialer.ts';
import { makeRpcHost } from '../../proto/rpc/client.ts';
import { handshake } from '../../proto/rpc/handshake/handshake.ts';
import { tlsNetwork } from '../../proto/rpc/tls.ts';
import { hostClock } from '../../proto/runtime/host-clock.ts';
import { documentedBlock } from '../hosts/documents.ts';
import { serveForFile } from '../http/serve.ts';
import { libfaketime } from '../peers.ts';
import { SeededRandom } from '../sim/machine/random.ts';
import { freePorts } from './agents.ts';
import { type EnrolledHost, EnrolledHosts } from './enrolled-hosts.ts';

const dayMs = 86_400_000;
const hosts = new EnrolledHosts();
const [server, till, web] = [await hosts.add('s1'), await hosts.add('till-1'), await hosts.add('web-1')];
const remotePort = (await freePorts()).http;
const url = `http://127.0.0.1:${remotePort}`;
const patiently = { timeout: 30_000, interval: 250 };

/** An HTTP proxy that wants the password `s3cret`. */
const proxy = await serveForFile();
proxy.listener.on('connect', ({ headers }, socket) => {
  socket.on('error', () => {});
  if (headers['proxy-authorization'] !== `Basic ${btoa('ada:s3cret')}`)
    return void socket.end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n');
  const upstream = connect(remotePort, '127.0.0.1', () => socket.write('HTTP/1.1 200 OK\r\n\r\n'));
  socket.pipe(upstream.on('error', () => socket.destroy())).pipe(socket);
});
const proxyWith = (password: string) => `http://ada:${password}@${proxy.address}`;

async function remoteToken(...options: string[]): Promise<string> {
  return /rollcall1-\S+/.exec(
    await server.runInProcess('join-token', 'create', '--role', 'remote', ...options),
  )![0];
}

/** Sends a request to the HTTP API of `host`, with the token in `file` on `owner`. */
async function get(host: EnrolledHost, path: string, owner = server, file = 'etc/operator.token') {
  const headers = { 'X-Consul-Token': owner.read(file) };
  const answer = await fetch(`http://127.0.0.1:${host.ports.http}${path}`, { headers });
  return JSON.parse(await answer.text());
}

async function rowOf(node: string) {
  const [{ Node }, checks] = await Promise.all([
    get(server, `/v1/catalog/node/${node}`).then((found) => found ?? {}),
    get(server, `/v1/health/node/${node}`),
  ]);
  const alive = checks.find(({ CheckID }: { CheckID: string }) => CheckID === 'serfHealth');
  return { id: Node?.ID, site: Node?.Meta?.site, status: alive?.Status };
}

async function startServer(): Promise<void> {
  server.start();
  await expect
    .poll(() => server.runInProcess('operator', 'raft', 'list-peers'), patiently)
    .toContain('leader');
}

beforeAll(async () => {
  await server.runInProcess('init', ...server.flags);
});
afterAll(() => hosts.stop());

test('a join token for remote hosts needs a server with a URL', async () => {
  await startServer();
  expect(await server.runInProcess('join-token', 'create', '--role', 'remote')).toContain('advertise_url');
  await server.agent!.stop();
  const settings = `ports: { remote: ${remotePort} }\naddresses: { remote: 127.0.0.1 }\nremote: { advertise_url: "${url}" }\n`;
  writeFileSync(join(server.home, 'etc/remote.yaml'), settings);
  await startServer();
  expect(parseJoinToken(await remoteToken()).servers).toEqual([url]);
  expect(await server.runInProcess('join-token', 'create', '--role', 'remote', '--site', 'S1')).toContain(
    'there is a node s1',
  );
  expect(await server.runInProcess('backup', join(server.home, 'before.backup'))).toMatch(/^0 /);
});

test('a join token works only for its own role, whatever its text says', async () => {
  const [ofServer, ofRemote] = [
    parseJoinToken(await server.joinToken('server')),
    parseJoinToken(await remoteToken()),
  ];
  const enroll = (token: typeof ofServer) =>
    till.runInProcess('enroll', formatJoinToken(token), ...till.flags);
  expect(await enroll({ ...ofRemote, secret: ofServer.secret })).toContain(
    'this join token is for the role server',
  );
  expect(await enroll({ ...ofServer, role: 'client', secret: ofRemote.secret })).toContain(
    'this join token is for the role remote',
  );
});

test('a host enrolls through a proxy, whose password stays private', async () => {
  const token = await remoteToken('--site', 'lisbon');
  const enroll = (...options: string[]) => till.runInProcess('enroll', token, ...till.flags, ...options);
  const refused = await enroll('--proxy', proxyWith('s3cre'), '--wait', '1s');
  expect(refused).toMatch(/^1 .*CONNECT.*407/s);
  const enrolled = await enroll('--proxy', proxyWith('s3cret'), '--meta', 'floor=2');
  expect(enrolled).toMatch(/^0 till-1 is enrolled as a remote agent of the site lisbon/);
  expect(await enroll()).toContain('Nothing was changed');
  expect(await till.runInProcess('enroll', '--config', `${till.home}/etc`, '--meta', 'floor=3')).toMatch(
    /^0 /,
  );
  till.start();
  await expect.poll(() => rowOf('till-1'), patiently).toMatchObject({ site: 'lisbon', status: 'passing' });
  const config = till.read('etc/enrollment.yaml');
  expect([refused, enrolled, config, till.log()].join()).not.toContain('s3cre');
  expect(config).not.toMatch(/encrypt|retry_join|bind_addr/);
  expect(statSync(join(till.home, 'data/enrollment/proxy')).mode & 0o077).toBe(0);
  for (const name of ['gossip.key', 'ca-key.pem', 'servers'])
    expect(existsSync(join(till.home, 'data/enrollment', name))).toBe(false);
});

test('the site closes by the guide', async () => {
  const outputs: string[] = [];
  for (const heading of ['Set the closing hours', 'Close once']) {
    const block = documentedBlock('docs/how-to/close-a-site-for-the-night.md', heading, 'sh');
    for (const line of block.trim().split('\n')) {
      const words = line.match(/'[^']*'|\S+/g)!.map((word) => word.replaceAll("'", ''));
      outputs.push(await server.runInProcess(...words.slice(2)));
    }
  }
  expect(outputs).toEqual([
    expect.stringMatching(/^0 Silence .* applies to 2 nodes/),
    expect.stringMatching(/^0 Maintenance mode of the site lisbon is on/),
    expect.stringContaining('till-1'),
  ]);
  expect(outputs[2]).not.toContain('s1');
  expect(await server.runInProcess('maint', '--node', 'till-1')).toContain('site lisbon is in maintenance');
  expect(await server.runInProcess('checks', '--site', 'lisbon')).toMatch(/^0 (?!.*\bs1\b).*till-1/s);
  for (const command of ['problems', 'targets', 'cron-jobs'])
    expect(await server.runInProcess(command, '--site', 'lisbn')).toMatch(/^1 .*"lisbon"/);
  expect(await server.runInProcess('silence', 'remove', outputs[0]!.split(' ')[2]!)).toMatch(/^0 /);
  expect(await server.runInProcess('maint', '--disable', '--site', 'lisbon')).toMatch(/^0 /);
});

test('after a restart without a server, its own token and a token that it has verified still work', async () => {
  const operator = server.read('etc/operator.token');
  const put = async (path: string, token: string, body = '') => {
    const request = { method: 'PUT', headers: { 'X-Consul-Token': token }, body };
    return (await fetch(`http://127.0.0.1:${till.ports.http}/v1/agent/check/${path}`, request)).status;
  };
  expect(await put('register', operator, '{"Name":"backup","TTL":"1h"}')).toBe(200);
  await server.agent!.stop();
  await till.agent!.stop();
  till.start();
  await expect.poll(() => put('pass/backup', operator), patiently).toBe(200);
  expect(await put('pass/backup', till.read('etc/admin.token'))).toBe(200);
  expect(await put('pass/backup', 'stranger')).toBe(500);
  expect(await till.runInProcess('maint', '--enable')).toMatch(/^0 /);
  expect(await till.runInProcess('maint', '--disable')).toMatch(/^0 /);
  expect(await put('deregister/backup', operator)).toBe(200);
  await startServer();
  await expect.poll(() => put('pass/backup', 'stranger'), patiently).toBe(403);
});

test('its own token reads only its node, and a better token reads all', async () => {
  const nodes = async (...token: [EnrolledHost?, string?]) =>
    (await get(till, '/v1/catalog/nodes', ...token)).map(({ Node }: { Node: string }) => Node);
  expect(await nodes(till, 'etc/admin.token')).toEqual(['till-1']);
  expect(await nodes()).toEqual(['lisbon', 's1', 'till-1']);
  for (const command of [
    ['why', 'till-1'],
    ['problems'],
    ['status'],
    ['maint', '--enable'],
    ['maint', '--disable'],
  ])
    expect(await till.runInProcess(...command), command.join(' ')).not.toMatch(/denied/);
  expect(
    await till.runInProcess('silence', 'add', '--node', 'till-1', '--for', '1m', '--reason', 'x'),
  ).toMatch(/^0 /);
});

test('a host whose certificate expired months ago connects and renews it', async () => {
  await till.agent!.stop();
  const cert = new X509Certificate(server.read('data/enrollment/ca.pem'));
  const key = createPrivateKey(server.read('data/enrollment/ca-key.pem'));
  const subject = { node: 'till-1', role: 'remote', site: 'lisbon', datacenter: 'dc1' } as const;
  const publicKey = publicKeyOf(till.read('data/enrollment/key.pem'));
  const now = vi.spyOn(Date, 'now').mockReturnValue(Date.now() - 200 * dayMs);
  const old = await issueNodeCertificate({ cert, key }, { ...subject, publicKey, ttlMs: 90 * dayMs });
  now.mockRestore();
  writeFileSync(join(till.home, 'data/enrollment/cert.pem'), old);
  till.start();
  await expect
    .poll(() => validityOf(till.read('data/enrollment/cert.pem')).untilWallMs, patiently)
    .toBeGreaterThan(Date.now());
});

test('a host that boots with its clock in 1970 connects', async () => {
  await till.agent!.stop();
  await expect.poll(() => rowOf('till-1'), patiently).not.toMatchObject({ status: 'passing' });
  till.start(undefined, {
    LD_PRELOAD: libfaketime,
    FAKETIME: '@1970-01-02 00:00:00',
    FAKETIME_DONT_FAKE_MONOTONIC: '1',
    FAKETIME_FORCE_MONOTONIC_FIX: '0',
  });
  await expect.poll(() => rowOf('till-1'), patiently).toMatchObject({ status: 'passing' });
  expect(till.log()).toMatch(/1970-01-0.*connected to server s1/);
  await till.agent!.stop();
  till.start();
  await expect.poll(till.log, patiently).toContain('connected to server s1');
});

test('the remote port refuses the certificate of a server', async () => {
  const [ca = '', cert, key] = ['ca', 'cert', 'key'].map((name) =>
    server.read(`data/enrollment/${name}.pem`),
  );
  const stream = await new RemoteDialer(null).dial(url, { ca: `${ca}\n`, cert, key });
  const host = makeRpcHost({
    clock: hostClock(),
    random: new SeededRandom('stranger'),
    network: tlsNetwork(() => null),
    identity: () => ({ kind: 'server', node: 's1', nodeId: crypto.randomUUID(), clusterId: '' }),
    onBug: (error) => expect.unreachable(String(error)),
  });
  await expect(handshake(stream, 'caller', host)).rejects.toThrow('only the certificates of remote agents');
});

test('a client agent becomes a remote agent and a client agent again, and keeps its node', async () => {
  await web.enroll(server);
  web.start();
  await expect.poll(() => rowOf('web-1'), patiently).toMatchObject({ status: 'passing' });
  await expect.poll(web.log, patiently).toContain('connected to server');
  const { id } = await rowOf('web-1');
  await web.agent!.stop();
  const token = await remoteToken('--site', 'porto');
  expect(await web.runInProcess('enroll', token, '--config', `${web.home}/etc`)).toMatch(
    /^0 .*keyring rotate/s,
  );
  web.start();
  await expect.poll(() => rowOf('web-1'), patiently).toEqual({ id, site: 'porto', status: 'passing' });
  expect(await server.runInProcess('keyring', 'rotate')).toMatch(/^0 /);
  expect(existsSync(join(web.home, 'data/local/gossip.keyring'))).toBe(false);
  await web.agent!.stop();
  expect(await web.enroll(server)).toMatch(/^0 web-1 is enrolled as a client/);
  web.start();
  await expect.poll(() => rowOf('web-1'), patiently).toEqual({ id, site: undefined, status: 'passing' });
  await web.agent!.stop();
});

test('after a restore from a backup that lacks it, a remote agent returns by itself with its site', async () => {
  await server.agent!.kill();
  const restored = await hosts.add('s1', server.ports);
  const backup = join(server.home, 'before.backup');
  expect(await restored.runInProcess('restore', backup, ...restored.flags)).toMatch(/^0 /);
  restored.start();
  const siteOf = () =>
    get(restored, '/v1/catalog/node/till-1', restored).then(
      (found) => found?.Node.Meta.site,
      () => '',
    );
  await expect.poll(siteOf, { ...patiently, timeout: 60_000 }).toBe('lisbon');
  expect(await restored.runInProcess('allowed-services', 'list')).toMatch(/till-1 +no services/);
  expect(await restored.runInProcess('force-leave', '--revoke', 'till-1')).toMatch(/^0 /);
  await expect.poll(till.log, patiently).toContain('was removed from the cluster');
});
