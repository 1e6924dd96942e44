/** `send`, `expect`, `ip_version` and the assertions with expressions, against real servers. */
import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { createServer } from 'node:tls';
import { afterAll, expect, test } from 'vitest';
import { matchesExpression } from '../../../checks/expression-matcher.ts';
import { realCheckHost } from '../../../checks/host/real-check-host.ts';
import { type CheckHost, checkTypes } from '../../../checks/types/index.ts';
import { define } from '../fakes.ts';
import {
  certificate,
  closedPort,
  closeServers,
  dnsServer,
  httpServer,
  listening,
  tcpServer,
  udpServer,
} from '../host/servers.ts';
import { context } from '../real-host.ts';

const types = checkTypes(realCheckHost('answers') as CheckHost);
afterAll(closeServers);

async function run(keys: object, timeoutMs = 60_000) {
  const { spec } = define({ interval: '10s', ...keys });
  return (await types.load(spec.type)).run(spec, context({ timeoutMs }));
}

const at = async (port: Promise<number>) => `127.0.0.1:${await port}`;

/** Sends the pieces as latin1, and then closes. */
const inPieces = (pieces: readonly string[]) => async (socket: Socket) => {
  socket
    .on('error', () => {})
    .setNoDelay()
    .resume();
  for (const piece of pieces) await sleep(10, socket.write(piece, 'latin1'));
  socket.end();
};

test.each<[string, string[], string]>([
  ['^220', ['220 mail\r\n'], 'the answer matches "^220"'],
  ['^220', ['421 busy, 220 waiting\r\n'], 'the answer is "421 busy, 220 waiting\\r\\n", expected "^220"'],
  ['^220 ', ['22', '0-mail\r\n22', '0 ready\r\n'], 'matches'],
  ['\\A220', ['554 no\r\n220 ready\r\n'], 'the answer is'],
  ['^\\+PONG$', ['+PONG\r', '\n'], 'matches'],
  ['^\\+PONG\\r\\n', ['+PONG\r\n'], 'matches'],
  ['^imok$', ['imok'], 'matches'],
  ['^OK$', ['OK', ' not\r\n'], 'the answer is "OK not'],
  ['grün', ['gr\xc3', '\xbcn'], 'matches'],
  ['^\\xff\\xfd', ['\xff\xfd\x18'], 'matches'],
  ['\\A\\xc3\\xbc', ['\xc3\xbc'], 'matches'],
  ['\\A\\x24.{3}', ['\x24\0\n\x01'], 'matches'],
  ['^220.*ESMTP', ['220 mail\nESMTP'], 'the answer is'],
  ['\\A\\x24', ['\xe4\0RATE'], 'the answer is "\\xe4\\x00RATE"'],
  ['.*', [], 'the connection was closed without an answer'],
  ['ok', ['\x1b[2J\xe2\x80\xae\n'], '"\\u001b[2J\\u202e\\n"'],
  ['ok', ['a'.repeat(70_000), 'ok'], '…", expected "ok" in its first 64 KiB'],
])('tcp: expect %s, case %#', async (pattern, pieces, text) => {
  const result = await run({ tcp: await at(tcpServer(inPieces(pieces))), expect: pattern });
  expect(result).toMatchObject({
    status: text.includes('matches') ? 'passing' : 'critical',
    output: expect.stringContaining(text),
  });
});

test('tcp: the answer is read over TLS, from a server that keeps the connection', async () => {
  const server = createServer(certificate('good'), (socket) =>
    socket.on('data', () => socket.write('+PONG\r\n')),
  );
  const keys = { tcp: await at(listening(server)), tcp_use_tls: true, tls_skip_verify: true };
  expect(await run({ ...keys, send: 'PING\r\n', expect: 'PONG' })).toMatchObject({ status: 'passing' });
});

test('tcp: silence and a closed port are critical', async () => {
  expect(await run({ tcp: await at(tcpServer()), expect: '.' }, 200)).toMatchObject({
    status: 'critical',
    resultCause: { kind: 'no-answer' },
  });
  expect((await run({ tcp: await at(closedPort()), expect: '.' })).output).toContain('connection refused');
});

test('tcp: the output has no word of what was sent', async () => {
  const tcp = await at(tcpServer(inPieces(["-ERR unknown command, with args 'tulip garden'\r\n"])));
  const { output } = await run({ tcp, send: 'AUTH "tulip garden"\r\n', expect: 'OK' });
  expect(output).toContain("with args '(hidden) (hidden)'");
});

test('send has the bytes of its escapes, and other characters in UTF-8', async () => {
  const keys = { send: '\\xe3\0ü\\x5cx00', expect: '^e300c3bc5c783030\\n' };
  const inHex = (bytes: Buffer) => Buffer.from(`${bytes.toString('hex')}\n`);
  const tcp = await at(tcpServer((socket) => socket.on('data', (bytes: Buffer) => socket.end(inHex(bytes)))));
  expect(await run({ tcp, ...keys })).toMatchObject({ status: 'passing' });
  expect(await run({ udp: await at(udpServer(inHex)), ...keys })).toMatchObject({ status: 'passing' });
});

test('tcp: a binary answer shows no word of what was sent either', async () => {
  const tcp = await at(tcpServer((socket) => socket.on('data', (bytes) => socket.end(bytes))));
  const { output } = await run({ tcp, send: '\\x00admin\\x00grünkohl\\x00', expect: 'OK' });
  expect(output).toContain('(hidden)');
  expect(output).not.toMatch(/admin|kohl/);
});

test('tcp: the output says if a text without a line break gets no answer', async () => {
  const { output } = await run({ tcp: await at(tcpServer()), send: 'PING', expect: 'PONG' }, 200);
  expect(output).toContain('no line break');
});

test.each([
  ['220 mail ESMTP Postfix\r\n', 'QUIT\r\n'],
  ['220-mail ESMTP\r\n220 ready\r\n', 'QUIT\r\n'],
  ['220-mail ESMTP\r\n', ''],
  ['220 mail\r\n', 'QUIT\r\n'],
  ['2200 sheets\r\n', ''],
])('tcp: after the greeting %j, the check sends %j', async (greeting, sent) => {
  const received = Promise.withResolvers<string>();
  const server = tcpServer((socket) => {
    socket.write(greeting);
    received.resolve(socket.toArray().then((pieces) => pieces.join('')));
  });
  expect(await run({ tcp: await at(server), expect: '^220' })).toMatchObject({ status: 'passing' });
  expect(await received.promise).toBe(sent);
});

test('udp: the answer has to match, and a lost request is repeated', async () => {
  let count = 0;
  const udp = await at(udpServer((question) => (++count === 1 ? null : Buffer.from(`pong ${question}`))));
  expect(await run({ udp, send: 'tulip', expect: '^pong' }, 1_500)).toMatchObject({ status: 'passing' });
  expect(await run({ udp, send: 'tulip', expect: '^ok' }, 500)).toMatchObject({
    status: 'critical',
    output: `UDP connect ${udp}: the answer is "pong (hidden)", expected "^ok"`,
    resultCause: { kind: 'wrong-answer' },
  });
});

test('udp: with expect, silence is critical whatever allow_silence says', async () => {
  const udp = await at(udpServer(null));
  expect(await run({ udp, expect: '.', allow_silence: true }, 200)).toMatchObject({ status: 'critical' });
  expect((await run({ udp: await at(closedPort()), expect: '.' })).output).toContain('connection refused');
});

const page = async (body: string) =>
  `http://${await at(httpServer((_, response) => void response.end(body)))}/`;
const long = (end: string, length = 900_000) => `${'a'.repeat(length)}${end}`;

test.each<[object, string, string]>([
  [{ body_regex: 'orders=\\d+' }, 'orders=12', 'passing'],
  [{ body_regex: ['orders', 'orders=\\d+'] }, 'orders=NaN', 'critical'],
  [{ body_not_regex: 'orders=(NaN|null)' }, 'orders=NaN', 'critical'],
  [{ body_not_regex: 'orders=(NaN|null)' }, 'orders=12', 'passing'],
  [{ body_not_regex: '^orders=NaN$' }, 'up=1\norders=NaN\n', 'critical'],
  [{ body_not_regex: '^orders=NaN$' }, 'up=1\r\norders=NaN\r\n', 'critical'],
  [{ body_regex: '^status: ok$' }, 'status: ok\n', 'passing'],
  [{ body_regex: '^orders=.+$' }, 'orders=\r\n', 'critical'],
  [{ body_regex: 'ok\\r\\n' }, 'ok\r\n', 'passing'],
  [{ body_regex: '\\Aok\\s*\\z' }, 'ok\r\n', 'passing'],
  [{ body_regex: '\\Aok\\s*\\z' }, 'failed\nok\n', 'critical'],
  [{ body_regex: '^(a+)+$' }, long('!'), 'critical'],
  [{ body_not_regex: 'a+ error' }, long(' error'), 'critical'],
  [{ body_not_regex: 'error' }, long('error', 1_100_000), 'warning'],
])('http: %j, case %#', async (assert, body, status) => {
  expect(await run({ http: await page(body), assert })).toMatchObject({ status });
});

test.each([
  ['/', 'http://localhost:*/', 'passing'],
  ['/old', '*/new', 'passing'],
  ['/old', '/new$', 'passing'],
  ['/', 'http://localhost:PORT', 'passing'],
  ['/old', 'http://localhost:PORT/', 'critical'],
  ['/old', 'http://LOCALHOST:PORT/new', 'passing'],
  ['/old', 'http://', 'passing'],
  ['/old', 'http://localhost:\\d+/(new|old)', 'passing'],
  ['/old', 'http://localhost:PORT/n.*', 'passing'],
  ['/old', 'http://localhost:PORT/new/?', 'passing'],
  ['/old', 'http://localhost:PORT/$', 'critical'],
  ['/old', '^/new$', 'passing'],
  ['/old', '/local', 'critical'],
  ['/private', '/login', 'passing'],
  ['/private', '/login$', 'critical'],
  ['/private', '/login\\?next', 'passing'],
  ['/private', '*/login?*', 'passing'],
  ['/private', '/private', 'critical'],
  ['/private', '.*/private$', 'critical'],
  ['/private', '*/private', 'critical'],
  ['/private', 'http://shop/.*', 'critical'],
  ['/private', 'http://shop/*', 'critical'],
  ['/old', '^https://', 'critical'],
])('http: after %s, assert.url %s is %s', async (path, pattern, status) => {
  const to: Record<string, string> = { '/old': '/new', '/private': '/login?next=http://shop/private' };
  const port = await httpServer((request, response) => {
    const location = to[request.url!.split('?')[0]!];
    response.writeHead(location ? 302 : 200, location ? { location } : {}).end();
  });
  const url = pattern.replace('PORT', String(port));
  const result = await run({ http: `http://localhost:${port}${path}`, cache_bust: true, assert: { url } });
  expect(result.status).toBe(status);
  expect(result.output).not.toContain('next=');
});

test('a match that takes too long ends at the timeout, and the next one works', async () => {
  const text = Array.from({ length: 50_000 }, (_, n) => (n * 7_919).toString(2)).join('');
  await expect(matchesExpression('1[01]{400}\\D', text, 1)).rejects.toMatchObject({ isLocal: true });
  expect(await matchesExpression('1[01]{3}$|0$|1$', text, 60_000)).toBe(true);
});

test('ip_version keeps each type of check from the other version', async () => {
  const web = await httpServer((_, response) => void response.end());
  const [echo, names] = [await udpServer((question) => question), await dnsServer()];
  const reachable = [
    { http: `http://localhost:${web}/` },
    { tcp: `localhost:${web}` },
    { tcp: `localhost:${web}`, send: 'GET / HTTP/1.0\r\n\r\n', expect: ' 200 ' },
    { udp: `localhost:${echo}`, send: 'hi', expect: 'hi' },
    { udp: `localhost:${echo}`, allow_silence: true },
    { dns: 'web.test', dns_server: `localhost:${names}` },
  ];
  for (const keys of reachable) {
    const statuses = [
      (await run({ ...keys, ip_version: 4 })).status,
      (await run({ ...keys, ip_version: 6 })).status,
    ];
    expect(statuses, JSON.stringify(keys)).toEqual(['passing', 'critical']);
  }
  let contacts = 0;
  const stream = `localhost:${await tcpServer((socket) => ++contacts && socket.destroy())}`;
  const snmp = `localhost:${await udpServer((question) => (++contacts > 0 ? question : null))}`;
  for (const keys of [{ tls: stream }, { grpc: stream }, { h2ping: stream }, { snmp, snmp_community: 'c' }]) {
    await run({ ...keys, ip_version: 6 }, 1_000);
    expect(contacts, JSON.stringify(keys)).toBe(0);
  }
});
