/** Definitions as Consul's users have them, in all the forms that its documentation shows. */
import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { loadConfig } from '../../../agent/config/load.ts';
import { formatProblem } from '../../../agent/config/problems.ts';
import { allChecks } from '../../../agent/config/reload/config-diff.ts';

const folder = fileURLToPath(new URL('../../fixtures/consul-files/', import.meta.url));
const flags = { dev: true, node: 'n' };

async function load(name: string) {
  const { definitions, problems } = await loadConfig({
    paths: [`${folder}${name}.json`],
    flags,
    partial: true,
  });
  // Without the warning about disabled script checks, which every file causes.
  const messages = problems.map(formatProblem).filter((text) => !text.includes('enable_local_script_checks'));
  const checks = allChecks(definitions).map(({ id, spec }) => `${id}: ${spec.type}`);
  return { definitions, checks, messages: messages.map((text) => text.slice(text.indexOf(': ') + 2)) };
}

const meant: Readonly<Record<string, readonly string[]>> = {
  alias: ['till-too: alias'],
  docker: ['queue-in-box: docker'],
  flapping: ['door: tcp'],
  grpc: ['ledger: grpc', 'ledger-write: grpc'],
  h2ping: ['h2: h2ping', 'h2c: h2ping'],
  http: ['stock: http'],
  'nested-lists': ['service:cache: script'],
  'os-service': ['spooler: os_service'],
  script: ['room: script', 'older-key: script'],
  service: ['service:cache-1:1: tcp', 'service:cache-1:2: ttl'],
  services: ['service:kv-a: script', 'service:kv-b: script'],
  spelling: ['scale-up: http'],
  tcp: ['gate: tcp', 'gate-tls: tcp'],
  ttl: ['night-job: ttl'],
  udp: ['clock: udp'],
};

test('every fixture has an expected result', () => {
  expect(readdirSync(folder).sort()).toEqual(Object.keys(meant).map((name) => `${name}.json`));
});

test.each(Object.entries(meant))('%s loads as it is', async (name, kinds) => {
  const { checks, messages } = await load(name);
  expect(checks).toEqual(kinds);
  if (name !== 'service') expect(messages).toEqual([]);
});

test('service mesh and enterprise keys cause warnings', async () => {
  const { definitions, messages } = await load('service');
  const keys = messages.map((text) => text.replace(/^warning: service\.(.*): has no meaning here$/, '$1'));
  const mesh = ['connect', 'locality', 'namespace', 'partition', 'proxy', 'proxy_destination', 'socket_path'];
  expect(keys.sort()).toEqual([...mesh, 'weights.critical']);
  expect(definitions.services[0]).toMatchObject({
    weights: { passing: 5, warning: 2 },
    taggedAddresses: { lan_ipv6: { address: '2001:db8::7', port: 6380 } },
    checks: [{ deregisterServiceAfterMs: 5_400_000 }, { spec: { ttlMs: 30_000 } }],
  });
});

test('blocks converted from HCL are read', async () => {
  const { definitions } = await load('nested-lists');
  expect(definitions.services[0]).toMatchObject({
    meta: { shelf: 'left' },
    taggedAddresses: { wan: { address: '192.0.2.7', port: 16380 } },
    checks: [{ initialStatus: 'passing', spec: { args: ['/opt/cache-check', '--deep'] } }],
  });
});
