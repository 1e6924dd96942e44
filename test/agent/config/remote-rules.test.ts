import { expect, test } from 'vitest';
import { loadConfig } from '../../../agent/config/load.ts';
import { formatProblem, Problems } from '../../../agent/config/problems.ts';
import { parseConfigText } from '../../../agent/config/sources/parse.ts';

const urls = 'remote:\n  urls: [https://rollcall.example.com]\n';

/** Loads the text on a host that has no network. */
async function load(text: string) {
  const host = { hostname: 'till-1', folder: '/', addresses: [], defaultInterface: '', env: {} };
  const extra = parseConfigText('a.yaml', text, new Problems());
  const { config, problems } = await loadConfig({ paths: [], flags: { dataDir: '/data' }, extra }, host);
  return { config, problems: problems.map(formatProblem) };
}

test('a remote agent needs no address, and serves no DNS', async () => {
  const { config, problems } = await load(urls);
  expect(problems).toEqual([]);
  expect(config).toMatchObject({
    remote: { urls: ['https://rollcall.example.com'], proxy: null, failedAfterMs: 60_000, sleeps: false },
    addressChoice: null,
    ports: { dns: -1, http: 8500 },
  });
});

test.each([
  ['server: true', /a\.yaml:3:1: error: server: .*cannot be a server/],
  ['retry_join: [10.0.0.1]', /a\.yaml:3:1: error: retry_join: .*does not gossip/],
  [`encrypt: ${btoa('x'.repeat(32))}`, /a\.yaml:3:1: error: encrypt: .*does not gossip/],
  ['gossip_lan: { probe_interval: 2s }', /a\.yaml:3:1: error: gossip_lan: .*does not gossip/],
  ['ports: { dns: 53 }', /a\.yaml:3:10: error: ports\.dns: .*serves no DNS/],
  ['  failed_after: 14s', /failed_after: must be at least 15s/],
  ['  failed_after: 2h', /failed_after: must be at most 1h/],
])('a remote agent refuses %s', async (line, message) => {
  expect((await load(urls + line)).problems).toContainEqual(expect.stringMatching(message));
});

test('a remote agent accepts keys that turn off what it lacks', async () => {
  expect((await load(`${urls}server: false\nretry_join: []\nports: { dns: -1 }`)).problems).toEqual([]);
});

test('another agent refuses the keys of a remote agent', async () => {
  const { problems } = await load('bind_addr: 127.0.0.1\nremote: { sleeps: true }');
  expect(problems).toEqual([expect.stringContaining('remote.sleeps: has no effect without remote.urls')]);
});

test('the password of the proxy is a secret, and no error repeats it', async () => {
  const { config } = await load(`${urls}  proxy: http://ada:s3%2Fcret@proxy:3128`);
  expect(config!.secrets).toEqual(expect.arrayContaining(['s3%2Fcret', 's3/cret']));
  const { problems } = await load(`${urls}  proxy: socks5://ada:s3cret@proxy:3128`);
  expect(problems).toEqual([expect.stringContaining('must be an HTTP proxy')]);
  expect(problems[0]).not.toContain('s3cret');
});

test.each([
  ['', ['::']],
  ['bind_addr: 0.0.0.0', ['::']],
  ['bind_addr: 127.0.0.1', ['127.0.0.1']],
  ['addresses: { remote: 0.0.0.0 }\nports: { remote: -1 }', ['0.0.0.0']],
])('with %j, the addresses of the remote port are %j', async (line, hosts) => {
  expect((await load(`advertise_addr: 127.0.0.1\n${line}`)).config?.remoteHosts).toEqual(hosts);
});
