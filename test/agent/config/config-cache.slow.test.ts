import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import type { HostNetwork } from '../../../agent/address/host-network.ts';
import { ConfigCache } from '../../../agent/config/cache/config-cache.ts';
import { recordInputs } from '../../../agent/config/cache/inputs.ts';
import { type LoadRequest, loadConfig } from '../../../agent/config/load.ts';
import type { HostFacts } from '../../../agent/config/sources/host-addresses.ts';

afterEach(() => {
  vi.restoreAllMocks();
});

/** A host with a configuration folder, a data directory and an installed program. */
class Host {
  readonly root = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'rollcall-cache-')));
  readonly data = join(this.root, 'data');
  readonly cache = join(this.data, '.config-cache');
  request: LoadRequest = { paths: [join(this.root, 'etc')], flags: {} };
  facts: HostFacts = {
    hostname: 'web-1',
    folder: this.root,
    addresses: [{ interface: 'eth0', address: '10.0.0.5', family: 4, loopback: false }],
    defaultInterface: 'eth0',
    env: { TOKEN: 'from-the-environment' },
  };
  address = '10.0.0.5';
  readonly network: HostNetwork = {
    addresses: async () => [
      { address: this.address, prefixLength: 24, interface: 'eth0', isShortLived: false },
    ],
    kindOf: async () => 'hardware',
    sourceFor: async () => this.address,
    resolve: async (host) => [host],
    interfaceOfSubnet: async () => '',
  };

  constructor(settings = '') {
    onTestFinished(() => fs.rmSync(this.root, { recursive: true }));
    for (const name of ['etc', 'data']) fs.mkdirSync(join(this.root, name), 0o700);
    this.write('loader.js', 'one');
    this.write('data/agent.token', 'first-secret');
    this.write('etc/checks.conf', '');
    this.write('etc/ttl.yaml', 'checks: [{ name: job, ttl: 1h }]');
    const tokens = `agent: "\${file:${this.data}/agent.token}", default: inline-secret`;
    this.write(
      'etc/agent.yaml',
      `data_dir: ${this.data}\nacl: { enabled: true, tokens: { ${tokens} } }\n${settings}`,
    );
  }

  /** All files get the same time, so that only their content tells a change. */
  write(path: string, text: string): void {
    fs.writeFileSync(join(this.root, path), text);
    fs.utimesSync(join(this.root, path), 1_000, 1_000);
  }

  /** Loads the configuration as the child process does, and stores it. */
  async load() {
    const loaded = await recordInputs(this.request, this.facts, (facts) =>
      loadConfig(this.request, facts, this.network),
    );
    expect(loaded.problems.filter(({ level }) => level === 'error')).toEqual([]);
    await new ConfigCache(join(this.root, 'loader.js')).write(this.data, loaded);
    return { config: loaded.config, problems: loaded.problems };
  }

  read() {
    return new ConfigCache(join(this.root, 'loader.js')).read(this.request, this.facts, this.network);
  }
}

async function cachedHost(settings = ''): Promise<Host> {
  const host = new Host(settings);
  const loaded = await host.load();
  expect(await host.read()).toEqual(loaded);
  return host;
}

test('the cache returns the frozen configuration and its warnings', async () => {
  const cached = await (await cachedHost()).read();
  expect(cached?.problems.map(({ message }) => message)).toContainEqual(
    expect.stringContaining('is skipped'),
  );
  expect(Object.isFrozen(cached?.config?.checks[0])).toBe(true);
});

test.each([
  ['a.json', (data: string) => JSON.stringify({ node_name: 'a', data_dir: data })],
  ['a.hcl', (data: string) => `data_dir = "${data}"\n# data_dir = "/old"`],
  ['a.yaml', () => 'data_dir: data # relative'],
])('the cache is found through the data_dir in %s', async (name, textOf) => {
  const host = new Host();
  host.write(name, textOf(host.data));
  host.request = { paths: [join(host.root, name)], flags: {} };
  const loaded = await host.load();
  expect(await host.read()).toEqual(loaded);
});

const changes: Record<string, (host: Host) => unknown> = {
  'a file with the same size and time': (host) =>
    host.write('etc/ttl.yaml', 'checks: [{ name: job, ttl: 2h }]'),
  'an added file': (host) => host.write('etc/more.yaml', 'log_level: debug'),
  'a removed file': (host) => fs.rmSync(join(host.root, 'etc/ttl.yaml')),
  'a skipped file': (host) => host.write('etc/more.conf', ''),
  'a referenced file': (host) => host.write('data/agent.token', 'other-secret'),
  'a missing referenced file': (host) => fs.rmSync(join(host.data, 'agent.token')),
  'a flag': (host) => Object.assign(host.request.flags, { node: 'web-2' }),
  'the host name': (host) => Object.assign(host.facts, { hostname: 'web-2' }),
  'the working directory': (host) => Object.assign(host.facts, { folder: '/' }),
  'the chosen address': (host) => Object.assign(host, { address: '10.0.0.6' }),
  'the saved address': (host) =>
    host.write('data/address.json', '{"address":"10.8.0.1","interface":"tun0","servers":[]}'),
  'the program': (host) => host.write('loader.js', 'three'),
};

test.each(Object.keys(changes))('the cache is stale after a change of %s', async (name) => {
  const host = await cachedHost();
  changes[name]!(host);
  expect(await host.read()).toBeNull();
});

test('the cache is stale after a change of the address of a template', async () => {
  const host = await cachedHost('bind_addr: "{{ GetPrivateIP }}"');
  Object.assign(host.facts.addresses[0]!, { address: '10.0.0.6' });
  expect(await host.read()).toBeNull();
});

test('the cache is stale after a change of the time zone of a status page', async () => {
  const host = await cachedHost('status_page: { title: Shop }');
  const real = new Intl.DateTimeFormat().resolvedOptions();
  vi.spyOn(Intl.DateTimeFormat.prototype, 'resolvedOptions').mockReturnValue({
    ...real,
    timeZone: 'Asia/Baku',
  });
  expect(await host.read()).toBeNull();
});

test('a missing or damaged cache is not used, and is replaced', async () => {
  const host = await cachedHost();
  const bytes = fs.readFileSync(host.cache);
  const flipped = [0, 3, 5, 30, bytes.length >> 1, bytes.length - 1].map((at) =>
    bytes.map((byte, index) => (index === at ? byte ^ 1 : byte)),
  );
  for (const damaged of [...flipped, bytes.subarray(0, -1), bytes.subarray(0, 2), '']) {
    fs.writeFileSync(host.cache, damaged);
    expect(await host.read()).toBeNull();
  }
  const loaded = await host.load();
  expect(await host.read()).toEqual(loaded);
  fs.rmSync(host.cache);
  expect(await host.read()).toBeNull();
});

test('a cache that cannot be written is no error', async () => {
  const host = new Host();
  fs.mkdirSync(host.cache);
  await host.load();
  expect(await host.read()).toBeNull();
});

test('pipes are not read', async () => {
  const host = await cachedHost();
  // Reading a pipe without a writer would never end.
  for (const path of [host.cache, join(host.root, 'etc/ttl.yaml')]) {
    fs.rmSync(path);
    execFileSync('mkfifo', ['-m', '600', path]);
    expect(await host.read()).toBeNull();
  }
});

test.each([
  ['cache', 0o620, 0o600],
  ['cache', 0o602, 0o600],
  ['data', 0o770, 0o700],
] as const)(
  'the cache is never read after others could write: %s with mode %i',
  async (what, open, closed) => {
    const host = await cachedHost();
    fs.chmodSync(host[what], open);
    expect(await host.read()).toBeNull();
    if (fs.existsSync(host[what])) fs.chmodSync(host[what], closed);
    expect(await host.read()).toBeNull();
  },
);

test('the cache of another user, or behind a link, is not read', async () => {
  const host = await cachedHost();
  const otherUser = vi.spyOn(process, 'geteuid').mockReturnValue(process.geteuid!() + 1);
  expect(await host.read()).toBeNull();
  otherUser.mockRestore();
  fs.renameSync(host.cache, `${host.cache}-moved`);
  fs.symlinkSync(`${host.cache}-moved`, host.cache);
  expect(await host.read()).toBeNull();
});

test('the cache is private, and shows no secret', async () => {
  const host = await cachedHost();
  expect(fs.statSync(host.cache).mode & 0o777).toBe(0o600);
  expect(fs.readFileSync(host.cache, 'latin1')).not.toMatch(/secret|agent\.token/);
});

test.each(['env:TOKEN', 'file:ROOT/outside.token', 'file:ROOT/data/link.token'])(
  'a configuration with a secret from %s is not stored, and the old cache is removed',
  async (reference) => {
    const host = await cachedHost();
    host.write('outside.token', 'from-a-credential');
    fs.symlinkSync(join(host.root, 'outside.token'), join(host.data, 'link.token'));
    host.write('etc/more.yaml', `acl: { tokens: { dns: "\${${reference.replace('ROOT', host.root)}}" } }`);
    await host.load();
    expect(fs.existsSync(host.cache)).toBe(false);
  },
);
