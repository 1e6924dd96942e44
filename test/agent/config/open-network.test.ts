import { expect, test } from 'vitest';
import { loadConfig } from '../../../agent/config/load.ts';
import { openingsOf, openNetworkProblem, refuseOpenNetwork } from '../../../agent/config/open-network.ts';
import { fromPlain, placeOfSource, type SourceObject } from '../../../agent/config/sources/source-tree.ts';
import type { Meta } from '../../../proto/runtime/store/data-dir.ts';

async function configOf(keys: object, dev = false) {
  const base = dev ? {} : { data_dir: '/data', advertise_addr: '127.0.0.1' };
  const extra = fromPlain({ ...base, ...keys }, placeOfSource('test')) as SourceObject;
  const { config, problems } = await loadConfig({ paths: [], flags: { dev, node: 'n' }, extra });
  expect(problems.filter(({ level }) => level === 'error')).toEqual([]);
  return config!;
}

const encrypt = 'MDEyMzQ1Njc4OWFiY2RlZg==';
const server = { server: true, bootstrap_expect: 1 };
const files = { ca_file: '/ca', cert_file: '/cert', key_file: '/key' };
const local = { bind_addr: '127.0.0.1' };
const deny = { enabled: true, default_policy: 'deny' };
const https = { ...local, ports: { https: 8501 }, addresses: { https: '::' } };
const readOnly = { ...local, ports: { read_only: 8502 }, addresses: { read_only: '10.0.0.5' } };

test.each<[object, string[]]>([
  [{}, ['join on 0.0.0.0:8301']],
  [{ encrypt }, []],
  [server, ['join on 0.0.0.0:8301', 'act as a server on 0.0.0.0:8300']],
  [{ ...server, encrypt, acl: deny, tls: { defaults: files } }, ['act as a server on 0.0.0.0:8300']],
  [{ ...server, encrypt, tls: { defaults: { ...files, verify_incoming: true } } }, []],
  [{ ...server, ...local }, []],
  [{ ...local, client_addr: '127.0.0.1 10.0.0.5' }, ['use the API on 10.0.0.5:8500']],
  [{ ...local, client_addr: '0.0.0.0', acl: { enabled: true } }, ['use the API on 0.0.0.0:8500']],
  [{ ...local, client_addr: '0.0.0.0', acl: { ...deny, enabled: false } }, ['use the API on 0.0.0.0:8500']],
  [{ ...local, client_addr: '0.0.0.0', acl: deny }, []],
  [{ ...local, client_addr: '0.0.0.0', ports: { http: -1, status_page: 8503 } }, []],
  [{ ...https, tls: { https: files } }, ['use the API on [::]:8501']],
  [{ ...https, tls: { https: { ...files, verify_incoming: true } } }, []],
  [readOnly, ['read the API on 10.0.0.5:8502']],
  [{ ...readOnly, acl: deny }, []],
])('with %j, a stranger can %j', async (keys, expected) => {
  const openings = openingsOf(await configOf(keys));
  expect(openings.map((text) => text.split(' without ')[0])).toEqual(expected);
});

test('--dev is closed, unless it gets an address of the network', async () => {
  expect(openingsOf(await configOf({}, true))).toEqual([]);
  expect(openingsOf(await configOf({ client_addr: '0.0.0.0' }, true))).toHaveLength(1);
});

test('only an agent with data of the previous release may stay open without trust_network', async () => {
  const [open, trusting] = [await configOf({}), await configOf({ trust_network: true })];
  const old = { clusterId: null } as Meta;
  for (const meta of [undefined, { ...old, refusesOpenNetwork: true }]) {
    expect(() => refuseOpenNetwork(open, meta)).toThrow(/rollcall init.*trust_network: true/);
    refuseOpenNetwork(trusting, meta);
  }
  refuseOpenNetwork(open, old);
  expect(openNetworkProblem(open)).toMatch(/rollcall init.*trust_network: true/);
  expect(openNetworkProblem(trusting)).toBeNull();
});
