/** The proposals for web servers and their sites. */
import { writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { expect, test } from 'vitest';
import type { Probes } from '../../../../agent/cli/discover/probes.ts';
import type { WebServer } from '../../../../agent/cli/discover/read-sites.ts';
import { targetsOf } from '../../../../agent/cli/discover/site-visits.ts';
import { critical } from '../../../../checks/types/check-type.ts';
import { serve } from '../../../http/serve.ts';
import { healthy, serverOf, useDiscovery } from './harness.ts';

const { real, folder, discover } = useDiscovery();

/** The end of the pages that nginx 1.22 makes by itself. */
const ownPage = '<hr><center>nginx/1.22.1</center>\r\n</body>\r\n</html>';
type Answers = Record<string, [status: number, location?: string | undefined, body?: string]>;

/** Starts a web server with these answers for `NAME/PATH`. `asked` gets the names that were sent. */
async function webServer(answers: Answers) {
  const asked = new Set<string>();
  const { port } = await serve({
    raw: ({ headers: { host = '' }, url }, response) => {
      asked.add(host);
      if (host === 'closed') return void response.destroy();
      const [status, location, body = 'page'] = answers[host + url] ?? [404];
      response.writeHead(status, location ? { location } : {}).end(body);
    },
  });
  const withNames = (...names: string[]): WebServer => ({
    ...serverOf('nginx', port),
    program: 'nginx',
    sites: names.map((name) => ({ host: '0.0.0.0', port, name })),
  });
  return { port, asked, withNames };
}

test('a site gets a check if its application answers below 500, and the others a reason', async () => {
  const { port, withNames } = await webServer({
    'shop/': [200],
    'www/': [301, 'http://shop/', ownPage],
    'admin/': [401, undefined, ownPage],
    'wiki/': [302, 'http://shop/sign-in'],
    'api/': [404],
    'broken/': [502, undefined, ownPage],
    'files/': [404, undefined, ownPage],
  });
  const server = withNames('shop', 'www', 'admin', 'wiki', 'api', 'broken', 'files', 'closed');
  const { text, checks, ids, summary } = await discover([server], real);
  expect(ids).toEqual(['nginx', ...['shop', 'admin', 'wiki', 'api'].map((name) => `http-${name}-${port}`)]);
  expect(checks.map(({ labels }) => labels?.covers).filter(Boolean)).toEqual([`${port}`]);
  expect(checks[1]).toMatchObject({ dependsOn: [{ check: 'nginx' }] });
  for (const check of checks) expect(check.failuresBeforeCritical).toBeGreaterThan(1);
  expect(checks.map(({ affectsDiscovery }) => affectsDiscovery)).toEqual(Array(5).fill(false));
  expect(text).toMatch(/www:\d+: only redirects.*broken:\d+: fails now.*502.*nginx itself.*on purpose/s);
  expect(text).not.toContain('enable_local_script_checks');
  expect(summary[1]).toBe(`Not checked (the comments say why): http://broken:${port}, http://files:${port}`);
});

test('the redirects of a site are followed at each run, and it fails only with its application', async () => {
  const answers: Answers = { 'a/': [302, 'http://a/v1/'], 'a/v1/': [200], 'api/': [404] };
  const { port, withNames } = await webServer(answers);
  const { runAgain } = await discover([withNames('a', 'api')], real);
  const statusAfter = async (name: string, change: Answers) => {
    Object.assign(answers, change);
    return (await runAgain(`http-${name}-${port}`)).status;
  };
  const release: Answers = { 'a/': [302, `http://a:${port}/v2/`], 'a/v1/': [404], 'a/v2/': [200] };
  expect(await statusAfter('a', release)).toBe('passing');
  expect(await statusAfter('a', { 'a/v2/': [502] })).toBe('critical');
  expect(await statusAfter('a', { 'a/v2/': [302, 'https://sign-in.invalid/'] })).toBe('passing');
  expect(await statusAfter('api', { 'api/': [200] })).toBe('passing');
  expect(await statusAfter('api', { 'api/': [502] })).toBe('critical');
});

test('a site depends on the check of the program behind it, which the summary says', async () => {
  const { withNames } = await webServer({ 'git/': [200], 'graphs/': [401, undefined, ownPage] });
  const nginx = withNames('git', 'graphs');
  const sites = nginx.sites.map((site, at) => ({ ...site, backendPort: [3001, 9090][at] }));
  const service = (name: string, port: number) =>
    serverOf(name, port, { unit: `${name}.service`, isEnabled: true });
  const servers = [{ ...nginx, sites }, service('gitea', 3001), service('prometheus', 9090)];
  const { checks, summary } = await discover(servers, real);
  const parents = checks.slice(-2).map(({ dependsOn }) => dependsOn);
  expect(parents).toMatchObject([[{ check: 'nginx' }, { check: 'gitea' }], [{ check: 'nginx' }]]);
  expect(summary.slice(1)).toEqual([
    'Checked through a site: gitea at port 3001',
    'Checked only for an open port: prometheus at port 9090',
    'Certificates of unknown programs are not watched: gitea at port 3001, prometheus at port 9090',
  ]);
  expect(await discover(servers, real)).toMatchObject({ ids: [], summary });
});

const own = Object.values(networkInterfaces())
  .flat()
  .find((its) => its?.family === 'IPv4' && !its.internal);
test.skipIf(!own)('a site that refuses the loopback address is asked at that of the host', async () => {
  const base = healthy();
  const get: Probes['get'] = async (url, name) =>
    url.includes('127.0.0.1')
      ? { status: 403, headers: {}, body: Buffer.from(ownPage) }
      : base.get(url, name);
  const server = { ...serverOf('nginx', 80), program: 'nginx', sites: [{ host: '*', port: 80, name: 'a' }] };
  const { checks } = await discover([server], { ...base, get });
  const urls = ['http://127.0.0.1:80/', `http://${own!.address}/`];
  expect(checks).toMatchObject(urls.map((url) => ({ spec: { url } })));
  expect((await discover([server], { ...base, get })).ids).toEqual([]);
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
    [`a/?${reference}`]: [200],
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
