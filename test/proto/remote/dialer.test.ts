import tls from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import { issueCertificate } from '../../../agent/link/enrollment/x509.ts';
import { RemoteDialer } from '../../../proto/remote/dialer.ts';
import { failureOfError } from '../../../proto/remote/failures.ts';
import { remotePortName } from '../../../proto/remote/inner-tls.ts';
import { Names } from '../../../proto/remote/names.ts';
import { skipWithOneLoopbackAddress } from '../../linux.ts';
import { failureOf, forward, makeCluster, openPort, roundTrip, standIn } from './harness.ts';

const [cluster, other] = await Promise.all([makeCluster(), makeCluster()]);
const till = await cluster.host('till');
const direct = new RemoteDialer(null);

const answering = (head: string) => standIn((socket) => socket.end(`HTTP/1.1 ${head}\r\n\r\n`));

/** A name service with one answer for all names. Without addresses, it fails. */
function nameService(...addresses: string[]) {
  const dns = { addresses };
  const names = new Names(async () => {
    if (dns.addresses.length === 0) throw Object.assign(new Error('lookup'), { code: 'EAI_AGAIN' });
    return dns.addresses.map((address) => ({ address, family: 4 }));
  });
  return { dns, names };
}

function expiredPortCertificate({ authority }: typeof cluster) {
  const names = { commonName: remotePortName, dnsNames: [remotePortName], ipAddresses: [] };
  return issueCertificate(authority, { ...names, days: -0.001, usages: ['server'] });
}

test('the dates of a server certificate do not count', async () => {
  const { url } = await openPort({ ...cluster.certificates, inner: await expiredPortCertificate(cluster) });
  await roundTrip(await direct.dial(url, till));
});

test.each([
  ['another CA has signed', async () => other.certificates.inner],
  ['another CA has signed and that has expired', () => expiredPortCertificate(other)],
  ['belongs to a host with the name of the port', () => cluster.host(remotePortName)],
])('a server certificate that %s is refused', async (_, certificate) => {
  const { cert, key } = await certificate();
  const { url } = await openPort({ ...cluster.certificates, inner: { cert, key } });
  expect((await failureOf(direct.dial(url, till))).step).toBe('cluster');
});

test('the name is resolved for each connection, and the last good address outlasts a failure of DNS', async (t) => {
  await skipWithOneLoopbackAddress(t);
  const { port } = await openPort(cluster.certificates);
  const { dns, names } = nameService();
  const dial = () => new RemoteDialer(null, names).dial(`https://servers.test:${port}`, till);
  expect((await failureOf(dial())).message).toContain(
    'the DNS lookup failed: servers.test: no name server answered',
  );
  dns.addresses = ['127.0.0.1'];
  await roundTrip(await dial());
  dns.addresses = ['127.0.0.2'];
  expect((await failureOf(dial())).message).toMatch(/the TCP connection failed: .*connection refused/);
  dns.addresses = [];
  await roundTrip(await dial());
});

test('each attempt begins with another address of the name', async () => {
  const { names } = nameService('127.0.0.1', '127.0.0.2');
  const first = async () => (await names.resolve('servers.test'))[0]!.address;
  expect([await first(), await first(), await first()]).toEqual(['127.0.0.1', '127.0.0.2', '127.0.0.1']);
});

test('a proxy gets CONNECT with the password, and the last good address if it cannot resolve the name', async () => {
  const { port } = await openPort(cluster.certificates);
  const targets: string[] = [];
  let canResolve = true;
  const proxy = await standIn((socket, request) => {
    const target = /^CONNECT (\S+):\d+ /.exec(request)![1]!;
    targets.push(target);
    if (!request.includes(`Basic ${btoa('me:p@ss')}`)) socket.end('HTTP/1.1 407 No\r\n\r\n');
    else if (target === 'servers.test' && !canResolve) socket.end('HTTP/1.1 503 No\r\n\r\n');
    else socket.write('HTTP/1.0 200 OK\r\n\r\n', () => forward(socket, port));
  });
  const { dns, names } = nameService('127.0.0.1');
  const dialer = new RemoteDialer(`me:p%40ss@127.0.0.1:${proxy}`, names);
  await roundTrip(await dialer.dial(`http://servers.test:${port}`, till));
  [canResolve, dns.addresses] = [false, []];
  await roundTrip(await dialer.dial(`https://servers.test:${port}`, till));
  expect(targets).toEqual(['servers.test', 'servers.test', '127.0.0.1']);
});

test.each([
  ['407 Proxy Authentication Required', 'user and password'],
  ['401 Unauthorized', 'user and password'],
  ['403 Forbidden', 'port 443'],
  ['500 Unable to connect', 'can resolve and reach'],
  ['503 Service Unavailable\r\nX-Squid-Error: ERR_DNS_FAIL 0', 'X-Squid-Error: ERR_DNS_FAIL'],
])('CONNECT is answered with %j', async (head, expected) => {
  const proxy = `127.0.0.1:${await answering(head)}`;
  const dialer = new RemoteDialer(`http://me:hunter2@${proxy}`, nameService('127.0.0.1').names);
  const { step, answeredBy, message } = await failureOf(dialer.dial('https://servers.test:8443', till));
  expect([step, answeredBy]).toEqual(['proxy', `the proxy ${proxy}`]);
  expect(message).toContain(head.slice(0, 3));
  expect(message).toContain(expected);
  expect(message).not.toContain('hunter2');
});

test.each([
  [
    '302 Found\r\nLocation: https://sso.test/login?session=1',
    'a redirect to https://sso.test/login; if a login is',
  ],
  ['200 OK\r\nContent-Type: text/html', 'perhaps a login page'],
  ['404 Not Found\r\nServer: nginx', 'nginx at 127.0.0.1'],
  ['407 Proxy Authentication Required', 'a proxy on the way answered 407'],
  ['502 Bad Gateway', 'check that the reverse proxy reaches'],
  ['503 No\r\nX-Squid-Error: ERR_SECURE_CONNECT_FAIL 71', 'a certificate that the proxy trusts'],
])('the upgrade is answered with %j', async (head, expected) => {
  const failure = await failureOf(direct.dial(`http://127.0.0.1:${await answering(head)}`, till));
  expect([failure.step, failure.isRetryableAtOnce]).toEqual(['websocket', head.startsWith('502')]);
  expect(failure.message).toContain(expected);
});

test.each(['Upgrade', 'Connection', 'Sec-WebSocket-Protocol'])(
  'a proxy drops the header %s',
  async (header) => {
    const { port } = await openPort(cluster.certificates);
    const proxy = await standIn((socket, request) =>
      forward(socket, port, request.replace(new RegExp(`^${header}: .*\r\n`, 'm'), '')),
    );
    const { message } = await failureOf(direct.dial(`http://127.0.0.1:${proxy}`, till));
    expect(message).toMatch(new RegExp(`the remote port at .* a proxy has dropped the header ${header};`));
  },
);

test.each([
  ['http', null, 'the WebSocket upgrade'],
  ['https', null, 'the HTTPS handshake'],
  ['https', 'proxy', 'the CONNECT request'],
])(
  'a cancelled attempt (%s, %s) names the step that hung, and closes its socket',
  async (scheme, proxy, step) => {
    const abort = new AbortController();
    let isClosed = false;
    const port = await standIn((socket) => {
      socket.once('close', () => (isClosed = true));
      abort.abort();
    });
    const dialer = new RemoteDialer(proxy && `127.0.0.1:${port}`);
    const { message } = await failureOf(dialer.dial(`${scheme}://127.0.0.1:${port}`, till, abort.signal));
    expect(message).toMatch(new RegExp(`${step} failed: .*no answer in time`));
    // A proxy that does not answer the small CONNECT request is no sign of a wrong MTU.
    expect(message.includes('MTU')).toBe(proxy === null);
    await expect.poll(() => isClosed, { interval: 5 }).toBe(true);
  },
);

test('an https:// URL leads to a port that speaks HTTP', async () => {
  const { message } = await failureOf(
    direct.dial(`https://127.0.0.1:${await answering('400 Bad Request')}`, till),
  );
  expect(message).toMatch(/the HTTPS handshake failed: .*the answer is not TLS/);
});

test.each([
  [20_000, /opened, and then carried no answer for 20 s; the link may lose large packets because its MTU/],
  [100, /the connection was closed; check that the servers run(?!.*MTU).*a firewall/],
])('the other side closes a handshake after %i ms', async (afterMs, expected) => {
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => now.mockRestore());
  const port = await standIn((socket) => {
    now.mockReturnValue(afterMs);
    socket.destroy();
  });
  expect((await failureOf(direct.dial(`https://127.0.0.1:${port}`, till))).message).toMatch(expected);
});

test('the answer of a proxy that inspects TLS comes with the issuer of its certificate', async () => {
  const proxy = await standIn((socket) =>
    socket.write('HTTP/1.1 200 OK\r\n\r\n', () => {
      const secured = new tls.TLSSocket(socket, { isServer: true, ...other.certificates.inner });
      secured.on('error', () => {}).once('data', () => secured.end('HTTP/1.1 502 Bad Gateway\r\n\r\n'));
    }),
  );
  const { message, advice } = await failureOf(
    new RemoteDialer(`127.0.0.1:${proxy}`).dial('https://192.0.2.1', till),
  );
  expect(message).toContain('(certificate issued by "rollcall cluster CA") answered 502');
  expect(advice).toMatch(/^[^;]*the proxy 127.* inspects TLS: .* a certificate that the proxy trusts/);
});

test('a host with only IPv6 is told what happened at the IPv6 address', () => {
  const errors = [
    { code: 'ENETUNREACH', address: '192.0.2.1' },
    { code: 'ECONNREFUSED', address: '2001:db8::1' },
  ];
  const route = { url: new URL('https://servers.test'), proxy: null };
  const { detail, advice } = failureOfError('tcp', { code: 'ENETUNREACH', errors }, route);
  expect(detail).toBe('servers.test: connection refused');
  expect(advice).toContain('listens on IPv6');
});

test.each([
  ['http://portal.test/login', /^if a login is demanded/],
  ['/agents/', /^agents follow no redirect: use the final URL/],
])('the first advice for a redirect to %s is %s', async (location, expected) => {
  const port = await answering(`302 Found\r\nLocation: ${location}\r\nContent-Length: 0`);
  const { advice } = await failureOf(direct.dial(`http://127.0.0.1:${port}`, till));
  expect(advice).toMatch(expected);
});
