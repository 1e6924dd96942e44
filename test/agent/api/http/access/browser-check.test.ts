import { createPrivateKey, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { expect, test } from 'vitest';
import { createCa, issueCertificate } from '../../../../../agent/link/enrollment/x509.ts';
import { freePort } from '../../../../ports.ts';
import { AgentHarness } from '../../../agent-harness.ts';
import { startApi } from '../harness.ts';

interface Options {
  readonly method?: string;
  readonly target?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly tls?: boolean;
}

/** The beginning of the response. `fetch` cannot set `Host`. Without `host`, the request has HTTP/1.0. */
async function send(
  port: number,
  host: string | null,
  { method = 'GET', target = '/v1/catalog/datacenters', headers = {}, tls = false }: Options = {},
): Promise<string> {
  const address = { host: '127.0.0.1', port };
  const socket = tls ? connectTls({ ...address, rejectUnauthorized: false }) : connect(address);
  const version = host === null ? 'HTTP/1.0' : `HTTP/1.1\r\nHost: ${host}`;
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
  socket.write(`${method} ${target} ${version}\r\n${lines.join('')}\r\n`);
  const [data] = await once(socket, 'data');
  socket.destroy();
  return String(data);
}

/** The hosts whose request succeeds. The others must be refused with the name of the key. */
async function accepted(port: number, hosts: readonly string[], options?: Options): Promise<string[]> {
  const found: string[] = [];
  for (const host of hosts) {
    const response = await send(port, host, options);
    if (/^HTTP\/1.1 (200|101)/.test(response)) found.push(host);
    else expect(response).toMatch(/^HTTP\/1.1 403 .*http_config\.allowed_hosts$/s);
  }
  return found;
}

function webSocket(headers: Options['headers'] = {}): Options {
  const upgrade = {
    Connection: 'Upgrade',
    Upgrade: 'websocket',
    'Sec-WebSocket-Version': '13',
    'Sec-WebSocket-Key': Buffer.alloc(16).toString('base64'),
  };
  return { target: '/v1/events/stream', headers: { ...upgrade, ...headers } };
}

const config = { pageHost: 'page.example', allowedHosts: ['Proxy.example.', '*.corp.example'] };
const own = [
  '127.0.0.1',
  '192.0.2.7:80',
  '[::1]',
  '[2001:DB8::1]:8500',
  '::1',
  'localhost',
  'LocalHost.:1',
  'CLIENT1:8500',
  'consul',
  'consul.service.consul.:8500',
  'page.example:443',
  'proxy.example',
  'a.b.corp.example',
];
const foreign = [
  'other.example',
  'OTHER.example.:8500',
  '127.0.0.1.other.example',
  'localhost.other.example',
  'client1.other.example',
  'notconsul',
  'consul.other.example',
  'a.page.example',
  'notcorp.example',
  '[other.example]',
  'other.example/.consul',
  'localhost:1@other.example',
  ':8500',
];

test.each([
  ['HTTP', {}, {}],
  ['a WebSocket', {}, webSocket()],
  ['the read-only port', { readOnly: true }, {}],
  ['a WebSocket on the read-only port', { readOnly: true }, webSocket()],
])('%s accepts only addresses and the names of the agent as Host', async (_, listener, options) => {
  const { http } = await startApi({ config }, undefined, listener);
  expect(await accepted(http.address.port, [...own, ...foreign], options)).toEqual(own);
});

test('a request for another host changes nothing, whatever X-Forwarded-Host says', async () => {
  const { http, logged } = await startApi();
  const leave = { method: 'PUT', target: '/v1/agent/leave', headers: { 'X-Forwarded-Host': 'localhost' } };
  expect(await send(http.address.port, 'other.example:8500', leave)).toContain('Host "other.example" is not');
  expect(logged).toEqual([]);
});

test('the host of an absolute request target is checked too, and a request without a host is served', async () => {
  const { port } = (await startApi()).http.address;
  const hosts = ['localhost', 'other.example'];
  expect(await accepted(port, hosts, { target: 'http://other.example/' })).toEqual([]);
  expect(await accepted(port, hosts, { target: 'HTTP://[::1]:8500/' })).toEqual(['localhost']);
  expect(await send(port, null)).toMatch(/^HTTP\/1.1 200/);
});

test('the names of the current certificate are accepted with and without TLS, a wildcard for one label', async () => {
  const { cert, key } = await createCa('CA', 1);
  const ca = { cert: new X509Certificate(cert), key: createPrivateKey(key) };
  const issue = (dnsNames: string[]) =>
    issueCertificate(ca, { commonName: 'agent', days: 1, dnsNames, ipAddresses: [], usages: ['server'] });
  let current = await issue(['api.example', '*.dc.example']);
  const https = await startApi({}, undefined, {
    https: { certificates: () => current, verifyIncoming: false },
  });
  const plain = await startApi({ httpsCertificates: () => current });
  const named = ['API.example.:8501', 'a.dc.example'];
  const hosts = [...named, 'a.b.dc.example', 'dc.example', '.example', 'new.example'];
  expect(await accepted(https.http.address.port, hosts, { tls: true })).toEqual(named);
  expect(await accepted(plain.http.address.port, hosts)).toEqual(named);
  current = await issue(['new.example']);
  expect(await accepted(https.http.address.port, hosts, { tls: true })).toEqual(['new.example']);
});

test('the status page accepts any host, on its own port and on the others', async () => {
  const config = {
    statusPage: { title: 'Status', timezone: 'UTC', takesCronReports: false, groups: [], notices: [] },
  };
  for (const statusPage of [true, false]) {
    const { port } = (await startApi({ config }, undefined, { statusPage })).http.address;
    const get = (target: string) => send(port, 'other.example', { target });
    expect(await get('/v1/status/page')).toMatch(/^HTTP\/1.1 200/);
    // Status 404 if the page was not built.
    expect(await get('/status')).toMatch(/^HTTP\/1.1 (200|404)/);
    expect(await get('/ui/assets/none.js')).toContain('no such file');
    expect(await get('/ui')).toContain(`HTTP/1.1 ${statusPage ? 404 : 403}`);
  }
});

test('the port of the status page takes the reports of cron jobs only with cron_reports, and nothing else', async () => {
  for (const takesCronReports of [true, false]) {
    const config = {
      statusPage: { title: '', timezone: 'UTC', takesCronReports, groups: [], notices: [] },
    };
    const cronReports = { submit: async () => 'kept' as const };
    const { port } = (
      await startApi({ config, cronReports }, undefined, { statusPage: true, readOnly: true })
    ).http.address;
    const status = async (method: string, path: string) =>
      (await fetch(`http://127.0.0.1:${port}${path}`, { method })).status;
    const reports = [await status('GET', '/v1/ping/abc'), await status('POST', '/v1/ping/abc/fail')];
    expect(reports).toEqual(takesCronReports ? [202, 202] : [404, 404]);
    // Without access control, the name of a job would otherwise be enough.
    expect(await status('POST', '/v1/cron-jobs/report/backup')).toBe(takesCronReports ? 403 : 404);
    const withoutVersion = await fetch(`http://127.0.0.1:${port}/ping/abc`, { method: 'POST' });
    expect([withoutVersion.status, await withoutVersion.text()]).toEqual([
      404,
      expect.stringContaining('/v1/ping/SECRET'),
    ]);
    expect([await status('GET', '/v1/cron-jobs/paths'), await status('PUT', '/v1/kv/a')]).toEqual([404, 403]);
  }
});

/** A real agent with a known port. */
async function startAgent(settings: string) {
  const harness = new AgentHarness();
  const port = await freePort();
  const write = (text: string) => harness.write(`ports: {read_only: ${port}}\n${text}`);
  write(settings);
  await harness.start();
  return { harness, port, write };
}

test('a reload applies allowed_hosts and page_url', async () => {
  const { harness, port, write } = await startAgent('http_config: {allowed_hosts: [old.example]}');
  const hosts = ['web-1', 'old.example', 'new.example', 'page.example'];
  expect(await accepted(port, hosts)).toEqual(['web-1', 'old.example']);
  write('http_config: {allowed_hosts: [new.example]}\nnotify: {page_url: "https://Page.example:8443/x"}');
  await harness.agent.reload();
  expect(await accepted(port, hosts)).toEqual(['web-1', 'new.example', 'page.example']);
  write('http_config: {allowed_hosts: ["*"]}');
  await harness.agent.reload();
  expect(await accepted(port, hosts)).toEqual(hosts);
});

const token = '11111111-2222-3333-4444-555555555555';

test.each([
  ['default_policy: deny', ['', 'anonymous', token]],
  ['default_policy: allow', [token]],
  [`default_policy: deny, tokens: {default: ${token}}`, [token]],
])(
  'with access control (%s), the host is checked only for requests that have rights without a token',
  async (acl, expected) => {
    const { port } = await startAgent(`acl: {enabled: true, ${acl}}`);
    for (const secret of ['', 'anonymous', token]) {
      const found = await accepted(port, ['other.example'], { headers: { 'X-Consul-Token': secret } });
      expect(found.length === 1, secret).toBe(expected.includes(secret));
    }
  },
);

test.each([
  ['a page of another site', { 'Sec-Fetch-Site': 'cross-site' }, 403],
  ['a page of another site without TLS', { Origin: 'http://evil.example' }, 403],
  ['a page without a site', { Origin: 'null' }, 403],
  ['the own page', { 'Sec-Fetch-Site': 'same-origin', Origin: 'https://behind-a-proxy.example' }, 500],
  ['a client that is not a browser', {}, 500],
])('a POST from %s', async (_, headers: Record<string, string>, status) => {
  const api = await startApi();
  const body = JSON.stringify({ Key: 'x' });
  // Status 500 is the response to an invalid key.
  expect((await api.request('/v1/operator/keyring', { method: 'POST', headers, body })).status).toBe(status);
});

test.each([
  [{ Origin: 'http://client1' }, true],
  [{ Origin: 'https://proxy.example', 'X-Forwarded-Host': 'Proxy.example:443' }, true],
  [{ Origin: 'http://client1:3000' }, false],
  [{ Origin: 'http://undefined' }, false],
  [{ Origin: 'null' }, false],
  [{ 'Sec-Fetch-Site': 'same-site' }, false],
])('a POST and a WebSocket with %j get the same decision', async (headers, isAccepted) => {
  const { port } = (await startApi()).http.address;
  const post = { method: 'POST', target: '/v1/agent/query-members/load', headers };
  for (const options of [post, webSocket(headers)]) {
    expect(await send(port, 'client1', options)).toMatch(
      isAccepted ? /^HTTP\/1.1 (200|101)/ : /^HTTP\/1.1 403 .*other sites/s,
    );
  }
});
