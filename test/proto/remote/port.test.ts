import { randomBytes, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import net from 'node:net';
import { text } from 'node:stream/consumers';
import tls from 'node:tls';
import { expect, test } from 'vitest';
import { fingerprintOf } from '../../../proto/enrollment/join-token.ts';
import { RemoteDialer } from '../../../proto/remote/dialer.ts';
import { ConnectionLimit } from '../../../proto/runtime/listeners/connection-limit.ts';
import { failureOf, forward, makeCluster, openPort, roundTrip, standIn } from './harness.ts';

const [cluster, other] = await Promise.all([makeCluster(), makeCluster()]);
const till = await cluster.host('till');
const dialer = new RemoteDialer(null);
const poll = { interval: 5 };

async function ask(port: number, path: string, ...headers: string[]): Promise<string> {
  const socket = net.connect(port, '127.0.0.1');
  socket.write([`GET ${path} HTTP/1.1`, 'Host: x', ...headers, '', ''].join('\r\n'));
  return text(socket);
}

test.each(['http', 'https'])('one port carries megabytes over %s, under any path', async (scheme) => {
  const { port, seen } = await openPort(cluster.certificates);
  const stream = await dialer.dial(`${scheme}://127.0.0.1:${port}/some/prefix`, till);
  const bytes = randomBytes(2 * 1024 * 1024);
  expect((await roundTrip(stream, bytes)).equals(bytes)).toBe(true);
  const [accepted] = seen.streams;
  expect([stream.isRemote, accepted!.isRemote, accepted!.mayBeServer!()]).toEqual([true, true, false]);
  expect(accepted!.certificate!()).toMatchObject({ enrolledAs: 'till', isVerified: true });
});

test('an expired certificate of the CA gets through, marked as such', async () => {
  const { url, seen } = await openPort(cluster.certificates);
  await roundTrip(await dialer.dial(url, await cluster.host('old', -60_000)));
  const { isVerified, validUntilWallMs } = seen.streams[0]!.certificate!()!;
  expect([isVerified, validUntilWallMs! < Date.now()]).toEqual([false, true]);
});

test.each([
  ['no certificate', async () => ({})],
  ['a certificate of another CA with the same name', () => other.host('till')],
  ['an expired certificate of that CA', () => other.host('till', -60_000)],
])('a caller with %s may only enroll', async (_, credentials) => {
  const { url, seen } = await openPort(cluster.certificates);
  const own = { ...(await credentials()), ca: cluster.ca };
  await expect(dialer.dial(url, own).then(roundTrip)).rejects.toThrow('closed');
  expect(seen).toMatchObject({
    streams: [],
    rejected: [expect.stringContaining('no certificate that the CA')],
  });
  await roundTrip(await dialer.dialEnrollment(url, { ...own, caFingerprint: fingerprintOf(cluster.ca) }));
  const shown = seen.enrollments[0]!.certificate!();
  expect([shown?.isVerified ?? false, shown?.validUntilWallMs]).toEqual([false, undefined]);
});

test('a stranger gets no WebSocket, and no answer or certificate has a name', async () => {
  const { url, port, seen } = await openPort(cluster.certificates);
  const key = `Sec-WebSocket-Key: ${randomBytes(16).toString('base64')}`;
  const answers = [
    await ask(port, '/v1/agent/self'),
    await ask(port, '/', key, 'Connection: Upgrade', 'Upgrade: websocket', 'Sec-WebSocket-Version: 13'),
    await ask(port, '/', key),
    await ask(port, '/', key, 'Upgrade: websocket'),
    await ask(port, '/', 'no header'),
  ];
  expect(answers.map((answer) => answer.split(' ')[1])).toEqual(['404', '403', '426', '426', '400']);
  expect(answers[2]).toContain('"Upgrade: websocket" is missing');
  expect(answers[3]).toContain('"Connection: Upgrade" is missing');
  const secured = tls.connect({ port, host: '127.0.0.1', rejectUnauthorized: false });
  await once(secured, 'secureConnect');
  answers.push(secured.getPeerCertificate().raw.toString('latin1'));
  secured.destroy();
  expect(answers.join()).not.toMatch(/rollcall|dc1|node/i);
  expect((await failureOf(dialer.dial(url, await other.host('till')))).step).toBe('cluster');
  expect([...seen.streams, ...seen.enrollments]).toEqual([]);
  const { subject, subjectAltName } = new X509Certificate(cluster.certificates.inner.cert);
  expect([subject, subjectAltName]).toEqual(['CN=remote-port.invalid', 'DNS:remote-port.invalid']);
});

test('a full port closes new connections and says why, until a connection has closed', async () => {
  const limit = new ConnectionLimit(1_024);
  while (limit.hasRoom('remote')) limit.add('remote');
  limit.remove('remote');
  const { url, seen } = await openPort(cluster.certificates, limit);
  const first = await dialer.dial(url, till);
  expect((await failureOf(dialer.dial(url, till))).code).toBe('CONNECTION_LOST');
  expect(seen.rejected).toEqual(['the port has reached its limit of 512 connections']);
  first.destroy();
  await expect.poll(() => limit.hasRoom('remote'), poll).toBe(true);
  await roundTrip(await dialer.dial(url, till));
});

test('a server that is still loading closes connections before any handshake, and logs nothing', async () => {
  const { url, seen } = await openPort(cluster.certificates);
  seen.isLoading = true;
  expect(await failureOf(dialer.dial(url, till))).toMatchObject({ step: 'websocket' });
  expect(seen.rejected).toEqual([]);
  seen.isLoading = false;
  await roundTrip(await dialer.dial(url, till));
});

test('a health check that offers HTTP/2 is answered', async () => {
  const { port, seen } = await openPort(cluster.certificates);
  expect(await ask(port, '/health', 'Connection: Upgrade', 'Upgrade: h2c')).toContain(' 200 ');
  expect(seen.rejected).toEqual([]);
});

test('the health check fails without a leader', async () => {
  const { port, seen } = await openPort(cluster.certificates);
  expect(await ask(port, '/health')).toContain(' 200 ');
  seen.hasLeader = false;
  expect(await ask(port, '/prefix/health?x')).toContain(' 503 ');
  expect(seen.rejected).toEqual([]);
});

test.each([
  ['a frame without a mask, as Caddy 2.6 sends when it reloads', Buffer.of(0x88, 2, 3, 0xe9)],
  ['the header of a frame of 1 MiB', Buffer.of(0x82, 0xff, 0, 0, 0, 0, 0, 0x10, 0, 0, 0, 0, 0, 0)],
  [
    'an invalid TLS record',
    Buffer.concat([Buffer.of(0x82, 0x80 + 37, 0, 0, 0, 0, 0x17, 3, 3, 0, 32), Buffer.alloc(32)]),
  ],
])('%s ends that connection and nothing else', async (_, frame) => {
  const { port, url, seen } = await openPort(cluster.certificates);
  let upstream: net.Socket | undefined;
  const proxy = await standIn((socket, request) => {
    upstream = forward(socket, port, request);
  });
  const bystander = await dialer.dial(url, till);
  await roundTrip(await dialer.dial(`http://127.0.0.1:${proxy}`, till));
  upstream!.unpipe().resume().write(frame);
  await expect.poll(() => upstream!.destroyed, poll).toBe(true);
  await roundTrip(bystander);
  expect(seen.rejected).toEqual([]);
});

test.each([
  ['::ffff:127.0.0.1', '127.0.0.1', '127.0.0.1'],
  ['::1', '::1', '[::1]'],
])('a port at %s knows its caller as %s', async (host, caller, urlHost) => {
  const { port, seen } = await openPort(cluster.certificates, undefined, host);
  await roundTrip(await dialer.dial(`https://${urlHost}:${port}`, till));
  expect(seen.streams[0]!.remote.host).toBe(caller);
});
