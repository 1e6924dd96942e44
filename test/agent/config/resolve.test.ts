import { expect, test } from 'vitest';
import { defaultLayer } from '../../../agent/config/defaults.ts';
import { resolveConfig } from '../../../agent/config/resolve.ts';
import { mergeLayers } from '../../../agent/config/sources/merge.ts';
import { fromPlain, type SourceObject } from '../../../agent/config/sources/source-tree.ts';
import { notifyConfigOf } from '../../../proto/schema/notify/config-of.ts';
import { digestsOf } from '../../../server/leader/self-monitoring/config-differences.ts';
import { NotifyRules } from '../../../server/notify/rules.ts';

function resolve(value: object, dev = false) {
  const least = { node_name: 'n', advertise_addr: '10.0.0.5', data_dir: 'state' };
  const layer = fromPlain({ ...least, ...value }, { file: 'f', line: 0, column: 0 }) as SourceObject;
  const options = { dev, folder: '/srv', configPaths: ['a'] };
  return resolveConfig(mergeLayers([defaultLayer(), layer]), { checks: [], services: [] }, options);
}

test('durations become milliseconds, and paths become absolute', () => {
  expect(
    resolve({
      retry_interval: '1m30s',
      event_log: { max_age: '24h' },
      client_addr: ' localhost  ::1 127.0.0.1',
      datacenter: 'DC1',
      log_level: 'Warn',
    }),
  ).toMatchObject({
    retryIntervalMs: 90_000,
    eventsKeptMs: 86_400_000,
    clientHosts: ['127.0.0.1', '::1'],
    datacenter: 'dc1',
    logLevel: 'warn',
    dataDir: '/srv/state',
    configPaths: ['a'],
  });
});

test('response headers are read', () => {
  const response_headers = { 'Access-Control-Allow-Origin': '*', 'X-Team': 'shop' };
  expect(resolve({ http_config: { response_headers } }).responseHeaders).toEqual(response_headers);
  expect(resolve({}).responseHeaders).toEqual({});
});

test('addresses.http overrides client_addr', () => {
  expect(resolve({ client_addr: '0.0.0.0', addresses: { http: '127.0.0.1' } }).clientHosts).toEqual([
    '127.0.0.1',
  ]);
});

test('dns_config, domains and recursors are read; TTLs are in seconds', () => {
  const config = resolve({
    addresses: { dns: '127.0.0.1 ::1' },
    domain: 'Example.Test.',
    alt_domain: 'consul',
    recursors: ['10.0.0.2', '[2001:db8::1]:5353'],
    dns_config: { node_ttl: '1m', service_ttl: { '*': '5s', 'Web*': '1500ms' }, soa: { min_ttl: 7 } },
  });
  expect(config).toMatchObject({
    dnsHosts: ['127.0.0.1', '::1'],
    dnsDomains: ['example.test', 'consul'],
    recursors: [
      { host: '10.0.0.2', port: 53 },
      { host: '2001:db8::1', port: 5353 },
    ],
    dns: { nodeTtl: 60, serviceTtl: { '*': 5, 'web*': 1 }, soa: { minTtl: 7, refresh: 3600 } },
  });
  expect(resolve({ client_addr: '10.0.0.5' }).dnsHosts).toEqual(['10.0.0.5']);
});

test('--dev has no data directory', () => {
  expect(resolve({}, true).dataDir).toBeNull();
});

test('the configuration is frozen', () => {
  const config = resolve({ retry_join: ['a'] });
  expect(() => (config.retryJoin as string[]).push('b')).toThrow(TypeError);
  expect(() => Object.assign(config.ports, { http: 1 })).toThrow(TypeError);
});

test('resolving an invalid tree throws', () => {
  expect(() => resolve({ server: 'yes' })).toThrow(
    'invariant broken: the configuration has no usable server',
  );
});

test("a route in a server's file follows the cluster, and compares as in 1.6", () => {
  const routes = [
    { receiver: 'ops', hours: '08:00-17:00' },
    { receiver: 'ops', hours: '08:00-17:00', timezone: 'UTC' },
  ];
  const notify = { receivers: [{ name: 'ops', type: 'slack', url: 'https://chat.example/hook' }], routes };
  const config = resolve({ server: true, notify }).notify;
  const rules = new NotifyRules({ own: { config: () => config }, timezone: 'Europe/Berlin' } as never);
  expect(
    rules
      .config()!
      .routes.slice(0, 2)
      .map(({ hours }) => hours!.timezone),
  ).toEqual(['Europe/Berlin', 'UTC']);
  expect(digestsOf(config, true)).toEqual(digestsOf(notifyConfigOf(notify as never), true));
});
