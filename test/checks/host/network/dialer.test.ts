import { afterAll, expect, test } from 'vitest';
import { hostLookup } from '../../../../checks/host/dns/lookup.ts';
import { hostDialer } from '../../../../checks/host/network/dialer.ts';
import { closedPort, closeServers, httpsServer, tcpServer, trustTestCa, udpServer } from '../servers.ts';

const dialer = hostDialer(hostLookup());
afterAll(closeServers);

const at = (port: number, host = '127.0.0.1') => ({ target: { host, port }, timeoutMs: 3_000, tls: null });

test('connects to an open port by address and by name', async () => {
  const port = await tcpServer();
  expect(await dialer.tcp(at(port))).toEqual({ certificate: null });
  expect(await dialer.tcp(at(port, 'localhost'))).toEqual({ certificate: null });
});

test('a closed port refuses the connection', async () => {
  const port = await closedPort();
  await expect(dialer.tcp(at(port))).rejects.toMatchObject({
    message: `dial tcp 127.0.0.1:${port}: connect: connection refused`,
  });
});

test('with TLS, the certificate is verified and returned', async () => {
  const port = await httpsServer('good', () => {});
  const answer = await dialer.tcp({ ...at(port, 'localhost'), tls: trustTestCa, needsCertificate: true });
  expect(answer.certificate).toMatchObject({ subject: 'localhost' });
  const expired = await httpsServer('expired', () => {});
  await expect(dialer.tcp({ ...at(expired, 'localhost'), tls: trustTestCa })).rejects.toMatchObject({
    code: 'CERT_HAS_EXPIRED',
  });
  await expect(
    dialer.tcp({ ...at(port, 'localhost'), tls: { ...trustTestCa, caFile: '/no/such/file' } }),
  ).rejects.toMatchObject({ name: 'NetworkError', code: 'ENOENT' });
});

test('a server that never completes the TLS handshake causes a timeout', async () => {
  const port = await tcpServer();
  await expect(dialer.tcp({ ...at(port), tls: trustTestCa, timeoutMs: 80 })).rejects.toMatchObject({
    code: 'ETIMEDOUT',
  });
});

test('a server that closes the connection during the handshake causes EOF', async () => {
  const port = await tcpServer((socket) => socket.once('data', () => socket.end()));
  await expect(dialer.tcp({ ...at(port), tls: trustTestCa })).rejects.toMatchObject({ name: 'NetworkError' });
});

test('an abort ends a connection attempt at once', async () => {
  const port = await tcpServer();
  await expect(
    dialer.tcp({ ...at(port), tls: trustTestCa, signal: AbortSignal.abort() }),
  ).rejects.toMatchObject({ code: 'ABORTED' });
});

test.each(['127.0.0.1', '::1'])('UDP: a response from %s differs from no response', async (host) => {
  const echo = await udpServer((question) => question, { host });
  const silent = await udpServer(null, { host });
  expect(await dialer.udp(at(echo, host))).toBe(true);
  expect(await dialer.udp({ ...at(silent, host), timeoutMs: 60 })).toBe(false);
});

test('UDP: one address that responds is sufficient for a name', async () => {
  const echo = await udpServer((question) => question);
  expect(await dialer.udp(at(echo, 'localhost'))).toBe(true);
  await expect(dialer.udp(at(await closedPort(), 'localhost'))).rejects.toMatchObject({
    code: 'ECONNREFUSED',
    message: expect.stringMatching(/^dial udp .*:\d+: connect: connection refused$/),
  });
});
