/** Checks from `rollcall apply` on whole agents, in virtual time. */

import { expect, test } from 'vitest';
import { isExpected } from '../../../proto/errors.ts';
import { define } from '../../checks/fakes.ts';
import { withoutProblems } from '../../server/fsm-harness.ts';
import { sourcesOf } from '../../server/leader/applied/sources.ts';
import { apply, callLeader } from './applying.ts';
import { WholeSystem } from './cluster.ts';
import type { SystemHost } from './host.ts';

const gateway = { id: 'gateway', tcp: 'router:22', interval: '5s' };

async function started(prepare: (clients: SystemHost[]) => void = () => {}): Promise<WholeSystem> {
  const system = await WholeSystem.create({ seed: 'fleet checks', servers: 1, agents: 2 });
  system.devices.add('router');
  prepare(system.clients);
  system.start();
  await system.clock.settleFor(5_000);
  return system;
}

function withRole(host: SystemHost, role: string): SystemHost {
  host.configure = (config) => ({ ...config, nodeMeta: { role } });
  return host;
}

/** `NODE STATUS` of each row of this check in the catalog. */
async function rowsOf(system: WholeSystem, id: string): Promise<string[]> {
  const { rows } = await callLeader(system, 'catalog.query', {
    query: { of: 'all' },
    mode: 'default',
    maxStaleMs: null,
  });
  return rows.checks.filter((row) => row.id === id).map(({ node, status }) => `${node} ${status}`);
}

test('a fleet check runs on the selected hosts, also on one that joins later, until it is pruned', async () => {
  const system = await started(([first]) => withRole(first!, 'web'));
  const { changes } = await apply(system, {
    fleet_checks: [{ ...gateway, select: { meta: { role: 'web' } } }],
  });
  const selected = { count: 1, names: ['a1'] };
  expect(changes[0]!.hosts).toEqual({ ...selected, gaining: selected, losing: { count: 0, names: [] } });
  await system.clock.settleFor(3_000);
  expect(await rowsOf(system, 'gateway')).toEqual(['a1 passing']);
  withRole(system.addHost('a3', false), 'web').start();
  await system.clock.settleFor(5_000);
  expect(await rowsOf(system, 'gateway')).toEqual(['a1 passing', 'a3 passing']);
  await apply(system, { fleet_checks: [] }, true);
  await system.clock.settleFor(1_000);
  expect(await rowsOf(system, 'gateway')).toEqual([]);
});

test.each([
  ['pruned', [], []],
  ['limited to another host', [{ ...gateway, start_period: '0s', select: { node: 's1' } }], ['s1']],
])(
  'when a failing fleet check is %s, its problems end at once on hosts that are off, and do not return with them',
  async (_, fleet_checks, left) => {
    const system = await started();
    const [stopped, killed] = system.clients as [SystemHost, SystemHost];
    const nodesOf = (kind: string) =>
      system.referenceLog.events
        .flatMap(({ Kind, Check, Node }) => (Kind === kind && Check === 'gateway' ? Node : []))
        .sort();
    const all = ['a1', 'a2', 's1'];
    system.devices.set('router', false);
    await apply(system, { fleet_checks: [{ ...gateway, start_period: '0s' }] });
    await system.clock.settleFor(20_000);
    stopped.stop();
    killed.end('kill');
    await system.clock.settleFor(20_000);
    await apply(system, { fleet_checks }, true);
    await system.clock.settleFor(2_000);
    expect([...nodesOf('problem.resolved'), ...left]).toEqual(all);
    expect(await rowsOf(system, 'gateway')).toEqual(left.map((node) => `${node} critical`));
    // Without a server, the agents run their saved fleet checks and record a new failure.
    system.servers[0]!.host.pause();
    for (const host of system.clients) host.start();
    system.devices.set('router', true);
    await system.clock.settleFor(10_000);
    system.devices.set('router', false);
    await system.clock.settleFor(10_000);
    system.servers[0]!.host.resume();
    await system.clock.settleFor(40_000);
    expect(nodesOf('check.added')).toEqual(all);
    expect(nodesOf('problem.opened')).toEqual(all);
  },
);

test('an agent that restarts while no server runs goes on with its fleet checks, and their failure is logged later', async () => {
  const system = await started();
  const [host, server] = [system.clients[0]!, system.servers[0]!];
  await apply(system, { fleet_checks: [{ ...gateway, select: { node: 'a1' } }] });
  await system.clock.settleFor(5_000);
  server.end('kill');
  host.end('kill');
  host.start();
  system.devices.set('router', false);
  await system.clock.settleFor(10_000);
  system.devices.set('router', true);
  await system.clock.settleFor(10_000);
  server.start();
  await system.clock.settleFor(20_000);
  const events = withoutProblems(system.referenceLog.events).filter(({ Check }) => Check === 'gateway');
  expect(events.map(({ To }) => To)).toEqual(['pending', 'passing', 'critical', 'passing']);
});

test('a local check with the same id wins, and the fleet check runs when it is removed', async () => {
  const system = await started();
  const [host] = system.clients as [SystemHost];
  system.devices.set('router', false);
  await apply(system, { fleet_checks: [{ ...gateway, id: 'shop' }] });
  await system.clock.settleFor(10_000);
  expect(await rowsOf(system, 'shop')).toEqual(['a1 passing', 'a2 passing', 's1 passing']);
  host.programs = [];
  void host.reload();
  await system.clock.settleFor(5_000);
  expect(await rowsOf(system, 'shop')).toEqual(['a1 critical', 'a2 passing', 's1 passing']);
});

test('a host that refuses applied checks is named by apply, and has a warning in the place of the check', async () => {
  const system = await started(([first]) => {
    first!.configure = (config) => ({ ...config, appliedChecks: { enabled: false, allow: [] } });
  });
  const { warnings } = await apply(system, { fleet_checks: [gateway] });
  expect(warnings).toEqual([
    'fleet_checks gateway: will not run on a1, because the host has applied_checks.enabled: false',
  ]);
  await system.clock.settleFor(5_000);
  expect(await rowsOf(system, 'gateway')).toEqual(['a1 warning', 'a2 passing', 's1 passing']);
  expect(system.devices.checkers('router', system.hosts, 5_000).map(({ name }) => name)).toEqual([
    's1',
    'a2',
  ]);
});

test('a failure stays one problem while a fleet check replaces a default check, and when the default returns', async () => {
  const check = { ...gateway, start_period: '0s' };
  const system = await started(([first]) => {
    first!.configure = (config) => ({
      ...config,
      checks: [{ ...define({ ...check, name: 'default' }), isDefault: true }],
    });
  });
  const [host, server] = [system.clients[0]!, system.servers[0]!];
  const fleetCheck = { ...check, name: 'fleet', select: { node: 'a1' } };
  const runningAfter = async (...fleet_checks: object[]) => {
    await apply(system, { fleet_checks }, true);
    await system.clock.settleFor(10_000);
    const query = { query: { of: 'all' }, mode: 'default', maxStaleMs: null } as const;
    const { rows } = await callLeader(system, 'catalog.query', query);
    return rows.checks.flatMap(({ id, name, status }) =>
      id.startsWith('gateway') ? `${id} ${name} ${status}` : [],
    );
  };
  system.devices.set('router', false);
  await system.clock.settleFor(10_000);
  expect(await apply(system, { fleet_checks: [fleetCheck] })).toMatchObject({
    changes: [{ hosts: { names: ['a1'] } }],
    warnings: [],
  });
  expect(await runningAfter(fleetCheck)).toEqual(['gateway fleet critical']);
  server.end('kill');
  host.end('kill');
  host.start();
  await system.clock.settleFor(10_000);
  server.start();
  await system.clock.settleFor(20_000);
  expect(await runningAfter()).toEqual(['gateway default critical']);
  await runningAfter(fleetCheck);
  expect(await runningAfter({ ...fleetCheck, select: { node: 'other' } })).toEqual([
    'gateway default critical',
  ]);
  await runningAfter(fleetCheck);
  expect(await runningAfter({ ...fleetCheck, tcp: undefined, args: ['true'] })).toEqual([
    'gateway default critical',
    'gateway:refused fleet warning',
  ]);
  host.end('kill');
  expect(await runningAfter()).toEqual(['gateway default critical']);
  const kinds = system.referenceLog.events.flatMap(({ Check, Kind }) => (Check === 'gateway' ? Kind : []));
  expect(kinds.filter((kind) => /^(problem.(opened|resolved)|check.removed)/.test(kind))).toEqual([
    'problem.opened',
  ]);
});

test('of two applies at once, one is stored whole and the other is refused', async () => {
  const system = await started();
  const { rpc } = system.leader!.api!;
  const put = (id: string) => {
    const definitions = sourcesOf({ fleet_checks: [{ ...gateway, id }] });
    return rpc.call('fleet.put', { definitions, prune: true, dryRun: false, by: id });
  };
  const both = Promise.allSettled([put('first'), put('second')]);
  await system.clock.settleFor(5_000);
  const [first, second] = await both;
  expect(first.status).toBe('fulfilled');
  expect(second.status === 'rejected' && isExpected(second.reason, 'INDEX_CHANGED')).toBe(true);
  expect([await rowsOf(system, 'first'), await rowsOf(system, 'second')].map(({ length }) => length)).toEqual(
    [3, 0],
  );
});
