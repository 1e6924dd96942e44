/** The rules for proposals. Each file is loaded as the agent would load it. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { afterAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { readAgentChecks } from '../../../../agent/cli/discover/agent-checks.ts';
import { type Probes, realProbes } from '../../../../agent/cli/discover/probes.ts';
import { ProposalFile } from '../../../../agent/cli/discover/proposals.ts';
import { proposeChecks } from '../../../../agent/cli/discover/propose.ts';
import type { WebServer } from '../../../../agent/cli/discover/read-sites.ts';
import type { Server } from '../../../../agent/cli/discover/servers.ts';
import { targetsOf } from '../../../../agent/cli/discover/site-visits.ts';
import { critical, passing } from '../../../../checks/types/check-type.ts';

const real = realProbes();
afterAll(real.stop);
let folder = '';
let runs = 0;
beforeEach(() => {
  folder = mkdtempSync(`${tmpdir()}/discover-`);
  return () => rmSync(folder, { recursive: true });
});

const serverOf = (name: string, port: number, more: Partial<Server> = {}): Server => ({
  ...{ name, pid: 2, uid: 0, gid: 0, executable: '', commandLine: name, unit: '', isInContainer: false },
  ...{ listeners: [{ host: '0.0.0.0', port }], unixSockets: [], ...more },
});

/** Saves the proposals in a new file of the folder, and returns its text and its checks. */
async function discover(servers: (Server | WebServer)[], probes: Probes) {
  const before = await readAgentChecks(folder, null, { env: {} });
  const file = new ProposalFile(before.existing);
  await proposeChecks({ ...before, probes, file }, servers);
  const text = file.text([]);
  writeFileSync(`${folder}/discovered-${runs++}.yaml`, text);
  const { existing, warnings } = await readAgentChecks(folder, null, { env: {} });
  expect(warnings).toEqual([]);
  const checks = existing.filter(({ id }) => !before.existing.some((old) => old.id === id));
  return { text, checks, ids: checks.map(({ id }) => id) };
}

/** Starts a web server with these answers for `NAME/PATH`. `asked` gets the names that were sent. */
async function webServer(answers: Record<string, [status: number, location?: string]>) {
  const asked = new Set<string>();
  const http = createServer(({ headers: { host = '' }, url }, response) => {
    asked.add(host);
    const [status, location] = answers[host + url] ?? [404];
    response.writeHead(status, location ? { location } : {}).end(host === 'empty' ? '' : 'page');
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void http.close());
  await once(http, 'listening');
  const { port } = http.address() as AddressInfo;
  const withNames = (...names: string[]): WebServer => ({
    ...serverOf('nginx', port),
    program: 'nginx',
    sites: names.map((name) => ({ host: '0.0.0.0', port, name })),
  });
  return { port, asked, withNames };
}

/** Every check passes, and each port has the certificate that `fingerprintAt` names. */
const healthy = (fingerprintAt: (port: number) => string = () => ''): Probes => ({
  run: async () => passing('', { metrics: [{ name: 'days', value: 50 } as never] }),
  certificate: async ({ port }) =>
    fingerprintAt(port) ? { fingerprint: fingerprintAt(port), names: [], hasExpired: false } : undefined,
  get: async () => ({ status: 200, headers: {}, body: Buffer.from('page') }),
});

test('sites that work get a check behind that of the web server, and the others a reason', async () => {
  const { port, withNames } = await webServer({
    'shop/': [302, '/login?session=1'],
    'shop/login': [200],
    'www/': [301, 'http://shop/'],
    'admin/': [401],
    'sso/': [302, 'https://login.example/'],
    'broken/': [502],
    'empty/': [200],
  });
  const server = withNames('shop', 'www', 'admin', 'sso', 'broken', 'empty');
  const { text, checks, ids } = await discover([server], real);
  expect(ids).toEqual(['nginx', `http-shop-${port}`, `http-admin-${port}`, `http-sso-${port}`]);
  expect(checks[1]).toMatchObject({
    spec: { url: `http://127.0.0.1:${port}/login` },
    dependsOn: [{ check: 'nginx' }],
  });
  for (const check of checks) expect(check.failuresBeforeCritical).toBeGreaterThan(1);
  expect(text.match(/affects_discovery: false/g)).toHaveLength(4);
  expect(text).toMatch(
    /www:\d+: only redirects.*broken:\d+: fails now.*502.*empty:\d+: answers with an empty/s,
  );
  expect(text).not.toContain('enable_local_script_checks');
});

test('a later run proposes only new sites, behind the same check of the web server', async () => {
  const { port, withNames } = await webServer({ 'a/': [200], 'b/': [200] });
  writeFileSync(`${folder}/own.yaml`, 'checks: [{id: nginx, tcp: "127.0.0.1:80", interval: 1m}]');
  expect((await discover([withNames('a')], real)).ids).toEqual(['nginx-2', `http-a-${port}`]);
  expect((await discover([withNames('a')], real)).text).toContain('No new check');
  const { checks } = await discover([withNames('b', 'a')], real);
  expect(checks).toMatchObject([{ id: `http-b-${port}`, dependsOn: [{ check: 'nginx-2' }] }]);
});

test('patterns are not sent, and no text of a server becomes a reference or a key', async () => {
  const reference = `\${env:HOME}`;
  const { port, asked, withNames } = await webServer({
    'a/': [302, `/?${reference}`],
    'a/?%24{env:HOME}': [200],
  });
  const { text, ids } = await discover([withNames('a', '*.a', reference, 'x\nserver: true')], real);
  expect(ids).toEqual(['nginx', `http-a-${port}`]);
  expect([...asked].filter((name) => name !== 'a')).toEqual([`127.0.0.1:${port}`]);
  expect(text).not.toMatch(/\$\{|^server/m);
});

test('a site whose trusted certificate is for other names keeps only its check without TLS', async () => {
  const base = healthy((port) => (port === 443 ? 'A' : ''));
  const wrongName = critical('', { details: { error: 'ERR_TLS_CERT_ALTNAME_INVALID' } });
  const run: Probes['run'] = async (keys) =>
    String(keys.http).startsWith('https:') && !keys.tls_skip_verify ? wrongName : base.run(keys);
  const listeners = [80, 443].map((port) => ({ host: '0.0.0.0', port }));
  const sites = listeners.map((address) => ({ ...address, name: 'a' }));
  const server = { ...serverOf('nginx', 80, { listeners }), program: 'nginx', sites };
  const { text, ids } = await discover([server], { ...base, run });
  expect(ids).toEqual(['nginx', 'http-a', 'nginx-certificate-a']);
  expect(text).toContain('https://a: fails now: its certificate is for other names');
});

test('a site is asked at its own address, and not at one that another site has taken', () => {
  const sites = ['0.0.0.0', '127.0.0.1', '192.0.2.5', '::'].map((host) => ({ host, port: 80, name: 'a' }));
  const hosts = sites.map((site) => targetsOf(site, sites, serverOf('nginx', 80))[0]?.host);
  expect(hosts).toEqual(['127.0.0.2', '127.0.0.1', '192.0.2.5', '::1']);
  expect(targetsOf({ host: '*', port: 81, name: 'a' }, [], serverOf('nginx', 80))).toEqual([]);
});

test('each program gets one check for each of its certificates', async () => {
  const listeners = [25, 465, 587].map((port) => ({ host: '0.0.0.0', port }));
  const postfix = serverOf('master', 25, { commandLine: '/usr/lib/postfix/sbin/master -w', listeners });
  const probes = healthy((port) => (port === 587 ? 'other' : 'shared'));
  const { checks } = await discover([postfix, serverOf('dovecot', 993)], probes);
  expect(checks.map(({ spec }) => spec.type === 'tls' && spec.target.port)).toEqual([25, 587, 993]);
  expect((await discover([postfix], probes)).ids).toEqual([]);
});

test.each([
  [3, 1],
  [-3, 0],
])('a critical certificate with %i days left gets %i checks', async (value, count) => {
  const run = async () => critical('soon', { metrics: [{ name: 'days', value } as never] });
  const { checks } = await discover([serverOf('dovecot', 993)], { ...healthy(() => 'one'), run });
  expect(checks).toHaveLength(count);
});

test('unknown programs, forwarded ports and the TCP port of MariaDB are not asked', async () => {
  const refuse = () => expect.unreachable();
  const servers = [
    serverOf('mosquitto', 1883),
    serverOf('docker-proxy', 5432),
    serverOf('sshd', 6010, { commandLine: 'sshd: admin@pts/0' }),
    serverOf('mariadbd', 3306),
  ];
  const { text } = await discover(servers, { run: refuse, certificate: refuse, get: refuse });
  expect(text).toMatch(/No new check.*1883.*not know.*5432.*container.*6010.*not know.*3306.*no socket/s);
});

test('a script counts as a check of the server that it asks, and of no other', async () => {
  const scripts = ['psql, "postgresql://u@localhost:5433/db"', 'redis-cli, -h, cache-2, ping'];
  const own = scripts.map((args, at) => `{id: own-${at}, args: [${args}], interval: 1m}`);
  writeFileSync(`${folder}/own.yaml`, `enable_local_script_checks: true\nchecks: [${own}]`);
  const servers = [
    ...[5432, 5433].map((port) => serverOf('postgres', port)),
    serverOf('redis-server', 6379),
    serverOf('memcached', 11_212),
    serverOf('ssh.socket', 2222),
    serverOf('mariadbd', 3306, { unixSockets: ['/run/mysqld/mysqld.sock'] }),
  ];
  const { text, ids } = await discover(servers, healthy());
  expect(ids).toEqual(['postgresql', 'redis', 'memcached', 'sshd', 'mariadb']);
  expect(text).toMatch(/^enable_local_script_checks: true$.*already checked by own-0/ms);
  expect((await discover(servers, healthy())).ids).toEqual([]);
});

test('scripts stay off if the configuration forbids them', async () => {
  writeFileSync(`${folder}/agent.yaml`, 'enable_local_script_checks: false');
  expect((await discover([serverOf('redis-server', 6379)], healthy())).ids).toEqual([]);
});
