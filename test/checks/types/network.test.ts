import { createServer } from 'node:net';
import { afterAll, expect, test } from 'vitest';
import { hostLookup } from '../../../checks/host/dns/lookup.ts';
import { hostResolver } from '../../../checks/host/dns/resolver.ts';
import { hostDialer } from '../../../checks/host/network/dialer.ts';
import { hostHttp2 } from '../../../checks/host/network/http2.ts';
import { dnsCheck } from '../../../checks/types/dns.ts';
import { h2pingCheck } from '../../../checks/types/h2ping.ts';
import { tcpCheck } from '../../../checks/types/tcp.ts';
import { tlsCheck } from '../../../checks/types/tls.ts';
import { udpCheck } from '../../../checks/types/udp.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import type { CheckTypeName, SpecOf } from '../../../proto/schema/definitions.ts';
import { define } from '../fakes.ts';
import {
  closedPort,
  closeServers,
  dnsServer,
  http2Server,
  httpsServer,
  listening,
  tcpServer,
  tlsFile,
  udpServer,
} from '../host/servers.ts';
import { context } from '../real-host.ts';

const dialer = hostDialer(hostLookup());
afterAll(closeServers);

function spec<Name extends CheckTypeName>(keys: object): SpecOf<Name> {
  return define({ interval: '10s', ...keys }).spec as SpecOf<Name>;
}

test("tcp: an open port is passing and a closed one critical, with Consul's texts", async () => {
  const checkType = tcpCheck(dialer, hostClock());
  const open = await tcpServer();
  const closed = await closedPort();
  expect(await checkType.run(spec({ tcp: `127.0.0.1:${open}` }), context())).toMatchObject({
    status: 'passing',
    output: `TCP connect 127.0.0.1:${open}: Success`,
  });
  expect(await checkType.run(spec({ tcp: `127.0.0.1:${closed}` }), context())).toMatchObject({
    status: 'critical',
    output: `dial tcp 127.0.0.1:${closed}: connect: connection refused`,
  });
});

test('tcp with TLS is critical when the server does not speak TLS', async () => {
  const plain = await tcpServer();
  const result = await tcpCheck(dialer, hostClock()).run(
    spec({ tcp: `127.0.0.1:${plain}`, tcp_use_tls: true }),
    context({ timeoutMs: 80 }),
  );
  expect(result).toMatchObject({ status: 'critical', details: { error: 'ETIMEDOUT' } });
});

test('udp: a response and no response are passing, a closed port is critical', async () => {
  const checkType = udpCheck(dialer, hostClock());
  const echo = await udpServer((question) => question);
  const silent = await udpServer(null);
  const closed = await closedPort();
  const run = (port: number, timeoutMs = 10_000) =>
    checkType.run(spec({ udp: `127.0.0.1:${port}` }), context({ timeoutMs }));
  expect(await run(echo)).toMatchObject({
    status: 'passing',
    output: `UDP connect 127.0.0.1:${echo}: Success`,
  });
  expect(await run(silent, 60)).toMatchObject({ status: 'passing' });
  expect(await run(closed)).toMatchObject({ status: 'critical', output: expect.stringContaining('refused') });
});

test('tls: the status depends on the remaining days of the certificate', async () => {
  const port = await httpsServer('good', () => {});
  const end = Date.parse('2126-10-29');
  const run = (daysBefore: number, keys: object = {}) =>
    tlsCheck(dialer, { wallMs: () => end - daysBefore * 86_400_000 }).run(
      spec({ tls: `localhost:${port}`, tls_ca_file: tlsFile('ca.pem'), ...keys }),
      context(),
    );
  expect(await run(100)).toMatchObject({ status: 'passing', metrics: [{ name: 'days', unit: 'd' }] });
  expect(await run(15)).toMatchObject({
    status: 'warning',
    output: expect.stringContaining('certificate of localhost'),
  });
  expect(await run(3)).toMatchObject({ status: 'critical' });
  expect(await run(100, { warning: 365 })).toMatchObject({ status: 'warning' });
});

test('tls: an invalid certificate is critical', async () => {
  const port = await httpsServer('expired', () => {});
  const result = await tlsCheck(dialer, { wallMs: Date.now }).run(
    spec({ tls: `localhost:${port}`, tls_ca_file: tlsFile('ca.pem') }),
    context(),
  );
  expect(result).toMatchObject({ status: 'critical', output: expect.stringContaining('has expired') });
});

test('dns: missing records are critical', async () => {
  const checkType = dnsCheck(hostResolver());
  const dns_server = `127.0.0.1:${await dnsServer()}`;
  const run = (keys: object) => checkType.run(spec({ dns: 'web.test', dns_server, ...keys }), context());
  expect(await run({})).toEqual({ status: 'passing', output: 'DNS A web.test: 192.0.2.7' });
  expect(await run({ dns_expect: ['192.0.2.7'] })).toMatchObject({ status: 'passing' });
  expect(await run({ dns_expect: ['192.0.2.7', '192.0.2.8'] })).toEqual({
    status: 'critical',
    output: 'DNS A web.test: 192.0.2.7; missing: 192.0.2.8',
    resultCause: { kind: 'poor-answer' },
    hasAnswered: true,
  });
  expect(await run({ dns: 'nope.test' })).toMatchObject({
    status: 'critical',
    output: expect.stringMatching(/^DNS A nope.test: lookup nope.test on 127.0.0.1:\d+: no such host$/),
  });
});

test('h2ping: a server that responds is passing', async () => {
  const checkType = h2pingCheck(hostHttp2(hostLookup()));
  const run = (port: number) =>
    checkType.run(
      spec({ h2ping: `127.0.0.1:${port}`, h2ping_use_tls: false }),
      context({ timeoutMs: 10_000 }),
    );
  expect(await run(await http2Server(() => {}))).toMatchObject({ status: 'passing' });
  expect(await run(await closedPort())).toMatchObject({
    status: 'critical',
    output: expect.stringContaining('refused'),
  });
});

test.each([
  ['AAAA', '2001:db8::1', '2001:0DB8:0:0:0:0:0:1', 'passing'],
  ['AAAA', '::ffff:192.0.2.1', '::ffff:c000:201', 'passing'],
  ['AAAA', '2001:db8::1', '2001:db8::10', 'critical'],
  ['MX', '10 mail.example.test', '10  Mail.Example.test.', 'passing'],
  ['MX', '10 mail.example.test', '20 mail.example.test', 'critical'],
  ['CNAME', 'xn--bcher-kva.test', 'bücher.test', 'passing'],
  ['TXT', 'v=spf1 -all', '"v=spf1 " "-all"', 'passing'],
  ['TXT', 'key=AbC', 'key=abc', 'critical'],
])('dns: the %s record %s with dns_expect %s is %s', async (dns_type, record, expected, status) => {
  const checkType = dnsCheck({ resolve: async () => [record] });
  const keys = { dns: 'web.test', dns_type, dns_expect: [expected] };
  expect(await checkType.run(spec(keys), context())).toMatchObject({ status });
});

/** A server of MySQL's protocol, which sends these packets in turn, and records the lengths of the answers. */
async function mysqlServer(...packets: string[]) {
  const answers: number[] = [];
  const server = createServer((socket) => {
    let at = 0;
    const send = () =>
      socket.write(`${String.fromCharCode(packets[at]!.length, 0, 0, 2 * at)}${packets[at++]}`, 'latin1');
    socket.on('error', () => {});
    socket.on('data', (answer) => answers.push(answer.length - 4) && send());
    send();
  });
  return { tcp: `127.0.0.1:${await listening(server)}`, answers };
}

test('tcp: a check with expect finishes the login at MariaDB too', async () => {
  const { tcp, answers } = await mysqlServer('\n5.5.5-10.11-MariaDB\0', '\xff\x15\x04Access denied');
  const run = (text: string) => tcpCheck(dialer, hostClock()).run(spec({ tcp, expect: text }), context());
  expect([(await run('MariaDB')).status, (await run('denied')).status]).toEqual(['passing', 'critical']);
  expect(answers).toHaveLength(2);
});

test('tcp: each run finishes the login at MariaDB, on any port', async () => {
  const { tcp, answers } = await mysqlServer(
    '\n5.5.5-10.11\0',
    '\xfeclient_ed25519\0',
    '\xff\x15\x04Access denied',
  );
  const [checkType, own] = [tcpCheck(dialer, hostClock()), spec<'tcp'>({ tcp })];
  for (let run = 0; run < 2; run++)
    expect(await checkType.run(own, context())).toMatchObject({ status: 'passing' });
  expect(answers).toEqual([74, 64, 74, 64]);
});

test('tcp: a database works although it has no account for the checking host', async () => {
  const { tcp } = await mysqlServer("\xff\x6a\x04Host '10.0.0.9' is not allowed to connect");
  expect((await tcpCheck(dialer, hostClock()).run(spec({ tcp }), context())).status).toBe('passing');
});

test('tcp: a greeting that is an error is critical', async () => {
  const { tcp } = await mysqlServer('\xff\x10\x04Too many connections');
  expect(await tcpCheck(dialer, hostClock()).run(spec({ tcp }), context())).toMatchObject({
    status: 'critical',
    output: `TCP connect ${tcp}: the database refuses connections with error 1040: Too many connections`,
  });
});
