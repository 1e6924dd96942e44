// biome-ignore-all lint/suspicious/noTemplateCurlyInString: definitions contain such references
import { expect, test } from 'vitest';
import { effectsOf } from '../../../../server/leader/applied/effects.ts';
import { planApply } from '../../../../server/leader/applied/plan.ts';
import { checkOf, FsmHarness, identityOf } from '../../fsm-harness.ts';
import { finish, sourcesOf } from './sources.ts';

/** The warnings in a cluster with the hosts `able` and `limited`. Only `able` has a default check. */
function warningsOf(definitions: Parameters<typeof sourcesOf>[0], failed: string[] = []): string[] {
  const harness = new FsmHarness();
  for (const [name, limits] of Object.entries({ able: [], limited: ['ping_socket', 'sudo', 'other_user'] })) {
    const settings = { limits, appliedChecks: { enabled: true, allow: ['programs', 'env'] } };
    const identity = { ...identityOf(name), settings };
    const checks = name === 'able' ? [checkOf('host-disks', { definition: { HasDefault: true } })] : [];
    harness.commit({ kind: 'sync', identity, journalId: 'j', revision: 0, services: [], checks });
  }
  for (const name of failed) harness.failed(name);
  const { state } = harness.fsm;
  return finish(effectsOf(state, finish(planApply(state, sourcesOf(definitions), false)))).warnings;
}

const check = (keys: object) => ({ id: 'a', interval: '1m', ...keys });
const target = (keys: object, node = '*') => ({
  name: 'nas',
  from: { select: { node } },
  checks: [check(keys)],
});

test.each([
  { http: 'http://user@LOCALHOST:8080/' },
  { http: 'http://127.1/' },
  { http: 'https://[::ffff:127.0.0.1]/' },
  { tcp: ':22' },
  { udp: '0.0.0.0:53', allow_silence: true },
  { grpc: '[::]:50051/shop' },
  { h2ping: 'shop.localhost:443' },
  { tls: 'localhost.' },
  { icmp: '::1' },
  { snmp: '127.0.1.1', snmp_community: 'public' },
  { dns: 'example.com', dns_server: '127.0.0.1' },
  { args: ['check_ssh', '-H', 'localhost'] },
  { args: ['sh', '-c', 'curl http://127.0.0.1/'] },
])('%j is a mistake in a target, unless one named agent checks it, and not in a fleet check', (keys) => {
  expect(warningsOf({ targets: [target(keys)] })).toEqual([
    expect.stringMatching(/its own host.*from.select.node/),
  ]);
  const fleet_checks = [check({ ...keys, select: { node: 'able' } })];
  expect(warningsOf({ targets: [target(keys, 'able')], fleet_checks })).toEqual([]);
});

test.each([
  { http: 'http://localhost.example.com/' },
  { http: 'http://localhost/', proxy: 'http://nas:3128' },
  { tcp: '${env:ADDRESS}' },
  { dns: 'example.com', dns_server: '127.0.0.53' },
  { icmp: '192.0.2.1' },
  { args: ['/plugins/check_by_ssh', '-H', 'nas', '-C', 'check_http -H localhost'] },
])('a target with %j gets no warning', (keys) => {
  expect(warningsOf({ targets: [target(keys)] })).toEqual([]);
});

test.each([
  [{ icmp: '192.0.2.1' }, /will fail on limited, because ping may not/],
  [{ args: ['/usr/bin/sudo', 'id'] }, /on limited, because .* forbids sudo/],
  [{ args: ['sh', '-c', 'cd /srv && sudo id'] }, /on limited, because .* forbids sudo/],
  [{ args: ['id'], user: 'nagios' }, /on limited, because .* as root/],
  [{ http: 'http://169.254.169.254/' }, /on able, limited, because .*--allow link_local/],
  [{ http: 'http://localhost:8500/' }, /on able, limited, because .*--allow agent_api/],
])('the warning about the fleet check %j names the hosts that cannot run it', (keys, warning) => {
  expect(warningsOf({ fleet_checks: [check(keys)] })).toEqual([expect.stringMatching(warning)]);
});

test('of two targets with the same agents, only the one that no agent can ping gets a warning', () => {
  const targets = [
    { ...target({ tcp: 'web:80' }, 'limited'), name: 'web' },
    target({ icmp: 'nas' }, 'limited'),
  ];
  expect(warningsOf({ targets })).toEqual([
    expect.stringMatching(/^targets nas: no agent will check, because ping/),
  ]);
});

test('a target gets a warning only if all agents that could check it have failed', () => {
  expect(warningsOf({ targets: [target({ tcp: 'nas:22' })] }, ['able'])).toEqual([]);
  expect(warningsOf({ targets: [target({ icmp: 'nas' })] }, ['able'])).toEqual([
    'targets nas: all agents that could check have failed: able',
  ]);
});

test.each([
  [{ disk: '/' }, true],
  [{ disk: '/srv/*' }, true],
  [{ os_service: '*' }, true],
  [{ disk: '*', exclude: ['/mnt'] }, false],
  [{ disk: '/', id: 'root-disk' }, false],
])('host-disks with %j leaves file systems unwatched: %s', (keys, isWarned) => {
  expect(warningsOf({ fleet_checks: [check({ id: 'host-disks', ...keys })] })).toEqual(
    isWarned ? [expect.stringContaining('replaces the default check of all file systems on able, but')] : [],
  );
});

const ofRole = { id: 'db', replaces_default: 'host-disks', select: { node: 'able' } };

test.each([
  [[{ id: 'host-disk' }], [/on able can be reported twice.*"id: host-disks"/]],
  [[ofRole], []],
  [[{ ...ofRole, disk: '/' }], [/remove replaces_default/]],
  [[ofRole, { id: 'host-disks', select: { node: '!able' } }], []],
  [
    [ofRole, { id: 'host-disks' }],
    [/on able can .* fleet check host-disks/, /on able can .* fleet check db/],
  ],
])('the checks of all disks %j get the warnings %s', (checks, warnings) => {
  const fleet_checks = checks.map((keys) => check({ disk: '*', ...keys }));
  expect(warningsOf({ fleet_checks })).toEqual(warnings.map((text) => expect.stringMatching(text)));
});
