import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { loadConfig } from '../../../../agent/config/load.ts';
import { formatProblem } from '../../../../agent/config/problems.ts';
import { keysAt } from '../../../../agent/config/schema.ts';
import { consulKeysOf, isConsulKey } from '../../../../agent/config/settings/consul-keys.ts';

const folder = mkdtempSync(join(tmpdir(), 'consul-keys-'));
afterAll(() => rmSync(folder, { recursive: true }));

/** Loads these files. Returns the configuration and all errors and warnings. */
async function load(files: Record<string, string | object>, partial = false) {
  const paths = Object.entries(files).map(([name, content]) => {
    const path = join(folder, name);
    writeFileSync(path, typeof content === 'string' ? content : JSON.stringify(content));
    return path;
  });
  const { config, problems } = await loadConfig({ paths, flags: { dev: true, node: 'n' }, partial });
  return { config, messages: problems.map((one) => formatProblem(one).replaceAll(`${folder}/`, '')) };
}

test('no supported key is in the list of unsupported keys', () => {
  const blocks = [
    '',
    'acl',
    'acl.tokens',
    'ports',
    'performance',
    'addresses',
    'limits',
    'http_config',
    'tls',
    'tls.defaults',
  ];
  for (const block of [...blocks, 'tls.internal_rpc']) {
    for (const key of keysAt(block === '' ? [] : block.split('.'))!)
      expect(isConsulKey(block, key), key).toBe(false);
    expect(consulKeysOf(block).length).toBeGreaterThan(0);
  }
  expect(isConsulKey('', 'telemetry')).toBe(true);
  expect(isConsulKey('', 'https')).toBe(false);
  expect(isConsulKey('node_meta', 'x')).toBe(false);
});

test.each(['acl_datacenter', 'acl_default_policy', 'acl_master_token', 'acl_token', 'token'])(
  'the old key %s for access control is an error that names the new one',
  async (key) => {
    const { config, messages } = await load({ 'a.json': { [key]: 'deny' } });
    expect(config).toBeNull();
    expect(messages).toEqual([
      `a.json:1:2: error: ${key}: is an old key of Consul for access control: use \`acl\` with enabled, default_policy and tokens`,
    ]);
  },
);

test('acl_ignored does not exist any more, and the error says what to check', async () => {
  const { config, messages } = await load({ 'a.yaml': 'acl_ignored: true\nacl: {enabled: true}' });
  expect(config).toBeNull();
  expect(messages).toEqual([expect.stringMatching(/^a\.yaml:1:1: error: acl_ignored: no longer exists/)]);
});

test.each([
  [{ audit: { enabled: true } }, 'audit.enabled'],
  [{ Audit: [{ Enabled: true }] }, 'audit.enabled'],
  [{ auto_config: { enabled: true } }, 'auto_config.enabled'],
  [{ auto_config: { authorization: { enabled: true } } }, 'auto_config.authorization.enabled'],
  [{ auto_encrypt: { tls: true } }, 'auto_encrypt.tls'],
  [{ auto_encrypt: { allow_tls: true } }, 'auto_encrypt.allow_tls'],
  [{ limits: { request_limits: { mode: 'enforcing' } } }, 'limits.request_limits.mode'],
  [{ limits: { rpc_rate: 100 } }, 'limits.rpc_rate'],
  [{ limits: { rpc_max_conns_per_client: 100 } }, 'limits.rpc_max_conns_per_client'],
  [{ partition: 'team' }, 'partition'],
  [{ segment: 'a' }, 'segment'],
  [{ segments: [{ name: 'a' }] }, 'segments'],
  [{ serf_lan: '10.0.0.1' }, 'serf_lan'],
  [{ enable_agent_tls_for_checks: true }, 'enable_agent_tls_for_checks'],
  [{ serf_lan_allowed_cidrs: ['10.0.0.0/8'] }, 'serf_lan_allowed_cidrs'],
  [{ tls: { grpc: { verify_incoming: true } } }, 'tls.grpc.verify_incoming'],
])('an unsupported protection is an error: %j', async (file, key) => {
  const { config, messages } = await load({ 'a.json': file });
  expect(config).toBeNull();
  expect(messages).toEqual([expect.stringMatching(new RegExp(`^a\\.json:1:\\d+: error: ${key}: \\w+`))]);
});

test.each([
  [{ ports: { grpc: -1 } }, 'ports.grpc'],
  [{ auto_encrypt: { tls: false } }, 'auto_encrypt'],
  [{ partition: 'default' }, 'partition'],
  [{ limits: { kv_max_value_size: 1 } }, 'limits.kv_max_value_size'],
  [{ telemetry: { statsd_address: 'x' } }, 'telemetry'],
  [{ encrypt_verify_incoming: false }, 'encrypt_verify_incoming'],
])('an unsupported key that protects nothing is a warning: %j', async (file, key) => {
  const { config, messages } = await load({ 'a.json': file });
  expect(config).not.toBeNull();
  expect(messages).toEqual([expect.stringContaining(`: warning: ${key}: is a key of Consul that`)]);
});

test('the error for auto_encrypt names enrollment', async () => {
  const { messages } = await load({ 'a.json': { auto_encrypt: { tls: true } } });
  expect(messages).toEqual([expect.stringMatching(/error: .*`rollcall init`.*`rollcall enroll TOKEN`/)]);
});

test('a protection that is always on causes no warning', async () => {
  const file = { encrypt_verify_incoming: true, encrypt_verify_outgoing: true, disable_remote_exec: true };
  expect((await load({ 'a.json': file })).messages).toEqual([]);
});

test('a later file overrides an unsupported key', async () => {
  const { config, messages } = await load({
    'a.yaml': 'partition: team',
    'b.yaml': 'partition: default',
  });
  expect(config).not.toBeNull();
  expect(messages).toEqual([
    'b.yaml:1:1: warning: partition: is a key of Consul that rollcall does not support; it has no effect',
  ]);
});

test('top-level TLS keys configure server RPC', async () => {
  const yaml = `
verify_incoming: true
verify_server_hostname: true
ca_file: /ca.pem
cert_file: /own.pem
key_file: /own-key.pem
tls_min_version: tls13
domain: Example.
`;
  const { config, messages } = await load({ 'a.yaml': yaml });
  expect(messages).toEqual([]);
  expect(config?.tls).toEqual({
    caFile: '/ca.pem',
    caPath: '',
    certFile: '/own.pem',
    keyFile: '/own-key.pem',
    verifyIncoming: true,
    verifyOutgoing: true,
    verifyServerHostname: true,
    minVersion: 'TLSv1.3',
    ciphers: '',
    domain: 'example',
  });
});

test('problems with top-level TLS keys name the key in the file', async () => {
  const { messages } = await load({
    'a.yaml': 'verify_incoming: true\ntls_min_version: tls9\n',
    'b.json': {},
  });
  expect(messages).toEqual([
    'a.yaml:1:18: error: verify_incoming: needs ca_file',
    'a.yaml:2:18: error: tls_min_version: must be TLSv1_2 or TLSv1_3, not "tls9"',
  ]);
});

test('a file with the keys of Consul 1.22 to 2.1 loads', async () => {
  const curves = { tls_ecdh_curves: 'X25519MLKEM768' };
  const timeouts = {
    read_timeout: '30s',
    read_header_timeout: '10s',
    write_timeout: '30s',
    idle_timeout: '2m',
  };
  const file = {
    disable_kv_key_validation: true,
    enable_xds_load_balancing: true,
    feature_gates: { x: true },
    global_registry: {},
    http_config: timeouts,
    performance: { enable_xds_load_balancing: true },
    tls: { defaults: curves, internal_rpc: curves },
  };
  const { config, messages } = await load({ 'a.json': file });
  expect(config).not.toBeNull();
  expect(messages.filter((text) => !text.includes('it has no effect'))).toEqual([]);
});

test.each([{ tokens: { config_file_service_registration: 'example' } }, { disabled_ttl: '30s' }])(
  'acl: %j causes only a warning',
  async (acl) => {
    const { messages } = await load({ 'a.json': { acl } });
    expect(messages).toEqual([expect.stringMatching(/warning: acl\..* is a key of Consul/)]);
  },
);
