/** When maintenance ends, only a new result may page or count as down time. */
import { expect, test } from 'vitest';
import { apply, callLeader, targetOf } from './applying.ts';
import { hourMs } from './clock-scenario.ts';
import { checkOf, started } from './planned-work.ts';

const rarely = { interval: '3m', timeout: '4s' };

/**
 * The service `db` on `a1` and the target `shop` have failed in their maintenance, and run every 3 minutes.
 */
async function failedInMaintenance(keys: object = {}) {
  const run = await started({
    a1: { services: [{ name: 'db', checks: [checkOf('db', { ...rarely, ...keys })] }] },
    a2: {},
  });
  const { system, clock, devices, host, maintain } = run;
  const setUp = (isUp: boolean) => {
    for (const name of ['db', 'shop']) devices.set(name, isUp);
  };
  const target = targetOf(system, 'shop', {}, { ...rarely, ...keys });
  setUp(false);
  await apply(system, { targets: [target] });
  for (const node of ['shop', 'a1']) await maintain(node, '', hourMs);
  // Saves the wait for the next regular run.
  host.api!.local.runner.recheck('db', 0);
  await clock.settleFor(20_000);
  const { problems } = await callLeader(system, 'problems.list', {});
  expect(problems.map(({ key }) => key)).toEqual(expect.arrayContaining(['a1/db', 'shop/port']));
  const end = async () => {
    for (const node of ['a1', 'shop'])
      await callLeader(system, 'agent.maintenance', { node, service: '', enable: false, reason: '' });
  };
  return { ...run, setUp, end };
}

test.each([1, 3])(
  'what was repaired is neither told nor down, with `success_before_passing: %i`',
  async (success_before_passing) => {
    const { system, clock, setUp, end, told } = await failedInMaintenance({ success_before_passing });
    setUp(true);
    await end();
    await clock.settleFor(40_000);
    expect(told()).toEqual({});
    for (const [kind, name] of [
      ['service', 'db'],
      ['node', 'shop'],
    ] as const) {
      const query = { kind, name, sinceWallMs: clock.wallMs() - 55_000, dayStartsWallMs: [] };
      const { figures } = await callLeader(system, 'availability.read', query);
      expect([figures.downMs, figures.upMs > 0]).toEqual([0, true]);
    }
  },
);

test('one lost request of each agent at the end does not page for a target', async () => {
  const { clock, setUp, end, told } = await failedInMaintenance();
  await end();
  await clock.settleFor(2_000);
  setUp(true);
  await clock.settleFor(40_000);
  expect(told()).not.toHaveProperty('shop port');
});

test('a check that works again 12 s after its parent is not told', async () => {
  const app = checkOf('app', { ...rarely, depends_on: [{ service: 'db' }] });
  const { system, clock, devices, told } = await started({ a2: { checks: [app] } });
  for (const name of ['db', 'app']) devices.set(name, false);
  await clock.settleFor(10_000);
  system.clients[1]!.api!.local.runner.recheck('app', 0);
  await clock.settleFor(50_000);
  const { problems } = await callLeader(system, 'problems.list', {});
  expect(problems.map(({ key }) => key)).toContain('a2/app');
  devices.set('db', true);
  await clock.settleFor(12_000);
  devices.set('app', true);
  await clock.settleFor(60_000);
  expect(Object.keys(told()).sort()).toEqual(['a1 db', 'service db']);
});

test('a target whose only host fails is notified once, also if it starts later than that host', async () => {
  const { system, clock, devices, host, told } = await started({ a1: {}, a2: {} });
  await apply(system, {
    targets: [
      targetOf(system, 'grafana', { from: { select: { node: 'a1' } } }, { ...rarely, start_period: '1m' }),
    ],
  });
  await clock.settleFor(20_000);
  host.end('power');
  devices.set('grafana', false);
  await clock.settleFor(120_000);
  const first = told();
  expect(Object.keys(first)).toEqual(['a1', 'grafana port']);
  const { problems } = await callLeader(system, 'problems.list', {});
  expect(problems.map(({ key, status }) => `${key} ${status}`)).toContain('grafana/port stale');
  host.start();
  await clock.settleFor(20_000);
  devices.set('grafana', true);
  await clock.settleFor(60_000);
  expect(told()).toEqual(first);
});

test('what still fails is told within five seconds', async () => {
  const { clock, end, told } = await failedInMaintenance();
  await end();
  await clock.settleFor(5_000);
  expect(Object.keys(told()).sort()).toEqual(['a1 db', 'service db', 'shop port']);
});

test('the old result is told if none has come after 15 s plus the timeout', async () => {
  const { clock, host, setUp, end, told } = await failedInMaintenance();
  setUp(true);
  // The agent answers, but its run never ends.
  const { runner } = host.api!.local;
  runner.recheck = () => ({ isRunning: true, status: 'critical', timeoutMs: 4_000 });
  await end();
  await clock.settleFor(18_000);
  expect(told()).toEqual({});
  await clock.settleFor(3_000);
  expect(Object.keys(told()).sort()).toEqual(['a1 db', 'service db']);
});

/** The only server checks `wiki`, which has the default start period. */
async function onOnlyServer() {
  const run = await started({ a1: {}, a2: {} });
  const keys = { interval: '30s', start_period: '1m' };
  const wiki = targetOf(run.system, 'wiki', { from: { select: { node: 's1' } } }, keys);
  await apply(run.system, { targets: [wiki] });
  await run.clock.settleFor(10_000);
  const restart = async (seconds: number) => {
    const server = run.system.servers[0]!;
    server.end('kill');
    run.devices.set('wiki', false);
    await run.clock.settleFor(2_000);
    server.start();
    await run.clock.settleFor(seconds * 1_000);
  };
  return { ...run, restart };
}

test('a program that starts 50 s after the only server is not told', async () => {
  const { clock, devices, restart, told } = await onOnlyServer();
  await restart(50);
  devices.set('wiki', true);
  await clock.settleFor(60_000);
  expect(told()).toEqual({});
});

test('a target that stays down is told although the only server restarts every 20 s', async () => {
  const { restart, told } = await onOnlyServer();
  for (let count = 0; count < 8; count++) await restart(20);
  expect(told()).toHaveProperty('wiki port');
});
