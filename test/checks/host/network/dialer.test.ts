import { createServer } from 'node:tls';
import { afterAll, expect, test } from 'vitest';
import { hostLookup } from '../../../../checks/host/dns/lookup.ts';
import { connectTcp, startTls } from '../../../../checks/host/network/connect.ts';
import { hostDialer } from '../../../../checks/host/network/dialer.ts';
import {
  certificate,
  closedPort,
  closeServers,
  httpsServer,
  listening,
  tcpServer,
  trustTestCa,
  udpServer,
} from '../servers.ts';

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

test('an IP address as server name is compared with the certificate, and is not sent', async () => {
  const names: string[] = [];
  const server = createServer({
    ...certificate('good'),
    SNICallback: (name, done) => {
      names.push(name);
      done(null);
    },
  });
  const port = await listening(server);
  const dial = (serverName: string, skipVerify = false) =>
    dialer.tcp({ ...at(port, 'localhost'), tls: { ...trustTestCa, serverName, skipVerify } });
  for (const name of ['127.0.0.1', '::1', '[::1]', 'good.test.']) await dial(name);
  await expect(dial('192.0.2.1')).rejects.toMatchObject({ code: 'ERR_TLS_CERT_ALTNAME_INVALID' });
  await dial('192.0.2.1', true);
  expect(names).toEqual(['good.test']);
});

test('the connection is closed if Node.js refuses the options of TLS', async () => {
  const { signal } = new AbortController();
  const socket = await connectTcp(at(await tcpServer()).target, hostLookup(), signal);
  await expect(startTls(socket, { minDHSize: 0 }, signal)).rejects.toThrow('minDHSize');
  expect(socket.destroyed).toBe(true);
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
