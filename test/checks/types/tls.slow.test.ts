/**
 * Certificates and handshakes of the `tls`, `tcp` and `http` checks, against real TLS servers in this
 * process.
 */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type http from 'node:http';
import type https from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { admitTarget } from '../../../agent/local/applied/admit.ts';
import { hostLookup } from '../../../checks/host/dns/lookup.ts';
import { hostDialer } from '../../../checks/host/network/dialer.ts';
import { hostHttp } from '../../../checks/host/network/http.ts';
import type { CheckType } from '../../../checks/types/check-type.ts';
import { httpCheck } from '../../../checks/types/http.ts';
import { tcpCheck } from '../../../checks/types/tcp.ts';
import { tlsCheck } from '../../../checks/types/tls.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { appliedRights } from '../../../proto/schema/applied-rights.ts';
import { parseAppliedDefinition } from '../../../proto/schema/definitions/applied.ts';
import type { CheckSpec } from '../../../proto/schema/definitions.ts';
import { HttpServer } from '../../http/server.ts';
import { define } from '../fakes.ts';
import { issue, rsaKeys, type TestCertificate } from '../host/certificate-authority.ts';
import { closeServers, listening, tcpServer } from '../host/servers.ts';
import { context, until } from '../real-host.ts';

const folder = mkdtempSync(join(tmpdir(), 'rollcall-tls-'));
afterAll(() => {
  closeServers();
  rmSync(folder, { recursive: true });
});

const dialer = hostDialer(hostLookup());
const types: Record<string, CheckType<CheckSpec>> = {
  tls: tlsCheck(dialer, hostClock()),
  tcp: tcpCheck(dialer, hostClock()),
  http: httpCheck(hostHttp(hostLookup()), hostClock()),
};

const authority = (
  name: string,
  lastDay: number,
  more: { issuer?: TestCertificate; keys?: TestCertificate['keys'] } = {},
) => issue({ name, days: [-3_000, lastDay], isAuthority: true, ...more });
const root = await authority('Root', 3_000);
const intermediate = await authority('Intermediate', 1_000, { issuer: root });
const own = (days: readonly [number, number], more: object = {}) =>
  issue({ name: 'web', days, issuer: root, ...more });
const good = await own([-1.5, 88.5]);
const belowIntermediate = await own([-1.5, 88.5], { issuer: intermediate });
const rsa = await rsaKeys();

/** Starts an HTTPS server that sends these certificates, its own first, and returns its address. */
async function serve(
  chain: readonly TestCertificate[],
  options: https.ServerOptions = {},
  handler: http.RequestListener = (_request, response) => response.end(),
): Promise<string> {
  const tls = { cert: chain.map(({ cert }) => cert).join(''), key: chain[0]!.key, ...options };
  return `localhost:${await listening(new HttpServer({ raw: handler }, tls).listener)}`;
}

/** Runs a check that trusts the given authorities, and returns `status: output`. */
async function run(keys: object, trusted: readonly TestCertificate[] = [root]): Promise<string> {
  const tls_ca_file = join(folder, 'ca.pem');
  writeFileSync(tls_ca_file, trusted.map(({ cert }) => cert).join(''));
  const { spec } = define({ interval: '1m', tls_ca_file, ...keys });
  const { status, output } = await types[spec.type]!.run(spec, context());
  return `${status}: ${output}`;
}

test.each([
  [6, 5.9, {}, /^passing: .* 5 more days/],
  [6, 1.4, {}, /^warning: .* 33 more hours/],
  [6, 0.55, {}, /^critical: .* 13 more hours/],
  [45, 15, {}, /^passing/],
  [45, 11, {}, /^warning/],
  [45, 4, {}, /^critical/],
  [365, 22, {}, /^passing/],
  [365, 20, {}, /^warning/],
  [365, 6.9, {}, /^critical/],
  [90, 29, { warning: '33%' }, /^warning/],
  [90, 31, { warning: '33%' }, /^passing/],
  [90, 3, { warning: '48h' }, /^passing/],
  [90, 1.5, { warning: '48h' }, /^warning/],
  [90, 0.9, { warning: '48h' }, /^critical/],
  [6, 5.9, { critical: 7 }, /^critical/],
  [90, -3.5, { tls_skip_verify: true }, /^critical: .* expired 3 days ago/],
])('a certificate for %d days with %d left and %j gives %s', async (lifetime, left, keys, expected) => {
  expect(await run({ tls: await serve([await own([left - lifetime, left])]), ...keys })).toMatch(expected);
});

const ownCertificateCounts = /^passing: .* of web is valid for 88 more days/;

test.each([4.5, -4.5])('a renewed authority counts, and not its old copy with %d days left', async (days) => {
  const oldRoot = await authority('Root', days, { keys: root.keys });
  const oldIntermediate = await authority('Intermediate', days, { keys: intermediate.keys, issuer: root });
  expect(await run({ tls: await serve([good]) }, [oldRoot, root])).toMatch(ownCertificateCounts);
  expect(await run({ tls: await serve([good, oldRoot]) })).toMatch(ownCertificateCounts);
  const tls = await serve([belowIntermediate, oldIntermediate, intermediate]);
  expect(await run({ tls })).toMatch(ownCertificateCounts);
  expect(await run({ tls, tls_skip_verify: true, tls_ca_file: '' })).toMatch(ownCertificateCounts);
});

test('a longer path does not count if it leads to a root that is not trusted, or is not valid yet', async () => {
  const oldRoot = await authority('Root', 4.5, { keys: root.keys });
  const futureRoot = await issue({ name: 'Root', days: [10, 3_000], isAuthority: true, keys: root.keys });
  const expected = /^critical: .* the authority Root is valid for 4 more days/;
  expect(await run({ tls: await serve([good, root]) }, [oldRoot])).toMatch(expected);
  expect(await run({ tls: await serve([good]) }, [oldRoot, futureRoot])).toMatch(expected);
});

test('a certificate without a subject is named by its first alternative name', async () => {
  const tls = await serve([await own([-1, 89], { name: '' })]);
  expect(await run({ tls })).toMatch(/^passing: .* the certificate of localhost is valid/);
});

test.each(['TLSv1.2', 'TLSv1.3'] as const)(
  'both an RSA and an ECDSA certificate are judged with %s',
  async (maxVersion) => {
    const both = async (...pair: TestCertificate[]) => {
      const [cert, key] = [pair.map((each) => each.cert), pair.map((each) => each.key)];
      return run({ tls: await serve(pair, { cert, key, maxVersion, honorCipherOrder: false }) });
    };
    expect(await both(good, await own([-90, -1], { keys: rsa }))).toMatch(/^critical: .*has expired/);
    expect(await both(good, await own([-80, 10.5], { keys: rsa }))).toMatch(/^warning: .* 10 more days/);
    expect(await both(await own([-80, 10.5]), await own([-1, 89], { keys: rsa }))).toMatch(
      /^warning: .* 10 more days/,
    );
  },
);

test('a server that refuses the second connection passes', async () => {
  const server = new HttpServer(undefined, good).listener.once('secureConnection', () => {
    server.on('connection', (socket) => socket.destroy());
  });
  expect(await run({ tls: `localhost:${await listening(server)}` })).toMatch(ownCertificateCounts);
});

test('the server sees only complete handshakes', async () => {
  const seen: string[] = [];
  const server = new HttpServer(undefined, good).listener;
  server
    .on('secureConnection', () => seen.push('complete'))
    .on('tlsClientError', ({ message }) => seen.push(message));
  const address = `localhost:${await listening(server)}`;
  await run({ tcp: address, tcp_use_tls: true });
  await run({ tls: address });
  await until(() => seen.length === 3);
  expect(seen).toEqual(['complete', 'complete', 'complete']);
});

test('an SMTP session ends with QUIT', async () => {
  const server = new HttpServer(undefined, good).listener;
  const lastText = once(server, 'secureConnection').then(([socket]) => once(socket, 'data'));
  const port = await tcpServer(async (socket) => {
    for (const reply of ['220 hello', '250 STARTTLS']) {
      socket.write(`${reply}\r\n`);
      await once(socket, 'data');
    }
    socket.write('220 go ahead\r\n');
    server.emit('connection', socket);
  });
  expect(await run({ tls: `localhost:${port}`, starttls: 'smtp' })).toMatch(ownCertificateCounts);
  expect(String(await lastText)).toBe('QUIT\r\n');
});

test.each<https.ServerOptions>([
  { minVersion: 'TLSv1', maxVersion: 'TLSv1' },
  { minVersion: 'TLSv1.1', maxVersion: 'TLSv1.1' },
  { maxVersion: 'TLSv1.2', sigalgs: 'ECDSA+SHA1' },
])('a server with %j needs tls_allow_legacy', async (options) => {
  const address = await serve([good], { ...options, ciphers: 'DEFAULT:@SECLEVEL=0' });
  for (const keys of [{ tls: address }, { http: `https://${address}` }]) {
    expect(await run(keys)).toMatch(/^critical: .*set tls_allow_legacy/);
    expect(await run({ ...keys, tls_allow_legacy: true })).toMatch(/^passing/);
  }
});

test.each(['TLSv1.2', 'TLSv1.3'] as const)(
  'a server that requires a client certificate with %s leads to tls_cert_file',
  async (maxVersion) => {
    const address = await serve([good], { maxVersion, requestCert: true, ca: root.cert });
    expect(await run({ http: `https://${address}` })).toMatch(/^critical: .*set tls_cert_file/);
    expect(await run({ tls: address })).toMatch(
      maxVersion === 'TLSv1.2' ? /^critical: .*set tls_cert_file/ : /^passing/,
    );
  },
);

test('a missing intermediate certificate is named as a possible cause', async () => {
  expect(await run({ tls: await serve([belowIntermediate]) })).toMatch(
    /^critical: .*the chain is incomplete/,
  );
});

test.each([0, 1, 2])(
  'the certificate of server %i in a row of redirects counts, and its host is named',
  async (position) => {
    const addresses: string[] = [];
    for (const index of [0, 1, 2]) {
      const certificate = index === position ? await own([-80, 2.5]) : good;
      addresses.push(
        await serve([certificate], {}, (_request, response) =>
          response.writeHead(index < 2 ? 302 : 200, { Location: `https://${addresses[index + 1]}` }).end(),
        ),
      );
    }
    expect(
      await run({ http: `https://${addresses[0]}`, assert: { certificate_days: { critical: 7 } } }),
    ).toContain(`critical: the certificate at ${addresses[position]} is valid for 2 more days`);
  },
);

test.each([
  ['https', 'http', 'none none'],
  ['http', 'https', 'secret a=b'],
  ['https', 'https', 'secret a=b'],
])('after a redirect from %s to %s on the same host, the credentials are: %s', async (from, to, expected) => {
  let seen = '';
  const handler: http.RequestListener = ({ url, headers }, response) => {
    seen = `${headers.authorization ?? 'none'} ${headers.cookie ?? 'none'}`;
    if (url === '/') response.writeHead(302, { Location: `${to}://${headers.host}/end` });
    response.end();
  };
  const [plain, secure] = [new HttpServer({ raw: handler }), new HttpServer({ raw: handler }, good)];
  // One port serves both protocols, as a host does with its default ports. A TLS handshake begins with the
  // byte 22.
  const port = await tcpServer((socket) =>
    socket.once('data', (first: Buffer) => {
      socket.pause().unshift(first);
      (first[0] === 22 ? secure : plain).listener.emit('connection', socket);
      process.nextTick(() => socket.resume());
    }),
  );
  const header = { Authorization: 'secret', Cookie: 'a=b' };
  expect(await run({ http: `${from}://localhost:${port}/`, header })).toContain('redirected to');
  expect(seen).toBe(expected);
});

/** Runs the first check of a target as an agent does, and returns `status: first line of the output`. */
async function runTarget(...checks: object[]): Promise<string> {
  const tls_ca_file = join(folder, 'ca.pem');
  writeFileSync(tls_ca_file, root.cert);
  const given = checks.map((keys, at) => ({ id: `c${at}`, interval: '1m', tls_ca_file, ...keys }));
  const parsed = parseAppliedDefinition('targets', { name: 'shop', checks: given });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  const [first] = await admitTarget(parsed.definition.checks, { enabled: true, allow: appliedRights });
  const { status, output } = await types.http!.run(first!.spec, context());
  return `${status}: ${output.split('\n')[0]}`;
}

const expiring = await own([-87.5, 2.5]);
const warned = /^warning: the certificate is valid for 2 more days$/;

test.each([
  [90, 21.5, /^passing/],
  [90, 20.5, /^warning: the certificate is valid for 20 more days$/],
  [45, 12, /^passing/],
  [45, 11, /^warning/],
  [6, 2, /^passing/],
  [6, 0.1, /^warning: the certificate is valid for 2 more hours$/],
])(
  'the website of a target with a certificate for %s days, of which %s are left',
  async (days, left, expected) => {
    expect(await runTarget({ http: `https://${await serve([await own([left - days, left])])}` })).toMatch(
      expected,
    );
  },
);

test.each([
  [{}, warned],
  [{ assert: { status: 200 } }, warned],
  [{ header: { 'X-Path': `\${env:PATH}` } }, warned],
  [{ tls_skip_verify: true }, /^passing/],
  [{ assert: { certificate_days: { warning: 0 } } }, /^passing/],
  [{ assert: { certificate_days: { warning: 2 } } }, /^passing/],
  [{ assert: { certificate_days: { critical: 1 } } }, /^passing/],
])('the automatic warning of a target with %j', async (keys, expected) => {
  expect(await runTarget({ http: `https://${await serve([expiring])}`, ...keys })).toMatch(expected);
});

test('only a target has the automatic warning, unless a tls check has the same host and port', async () => {
  const address = await serve([expiring]);
  const home = { http: `https://${address}` };
  expect(await run(home)).toMatch(/^passing/);
  expect(await runTarget(home, { tls: address.toUpperCase() })).toMatch(/^passing/);
  expect(await runTarget(home, { tls: 'localhost:443' })).toMatch(warned);
});

test('a website that is down, or has no TLS, says nothing about a certificate', async () => {
  const down = await serve([expiring], {}, (_request, response) => response.writeHead(404).end());
  expect(await runTarget({ http: `https://${down}` })).toMatch(/^critical: HTTP GET/);
  const plain = `http://localhost:${await listening(new HttpServer().listener)}`;
  for (const assert of [{}, { certificate_days: { warning: 0 } }])
    expect(await runTarget({ http: plain, assert })).toMatch(/^passing/);
});

test('the automatic warning judges the certificate of each redirect by its own lifetime', async () => {
  const overdue = await serve([await own([-79.5, 10.5])]);
  const first = await serve([await own([-2, 4])], {}, (_request, response) =>
    response.writeHead(302, { Location: `https://${overdue}` }).end(),
  );
  const home = { http: `https://${first}` };
  const expected = `warning: the certificate at ${overdue} is valid for 10 more days`;
  expect(await runTarget(home)).toBe(expected);
  expect(await runTarget(home, { tls: first })).toBe(expected);
  expect(await runTarget(home, { tls: overdue })).toMatch(/^passing/);
});
