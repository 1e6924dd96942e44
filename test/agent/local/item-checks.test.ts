/** How the items that a pattern finds become checks. */
import { expect, test } from 'vitest';
import type { ResultStatus } from '../../../checks/status-machine.ts';
import { affectsDiscovery } from '../../../proto/schema/check-labels.ts';
import { checkIdLengthMax } from '../../../proto/schema/limits.ts';
import { define } from '../../checks/fakes.ts';
import { localHost, noFiles } from './harness.ts';

const units = (keys: object = {}) =>
  define({ id: 'units', name: 'all units', os_service: '*', interval: '10s', ...keys });

function hostWith(keys: object = {}) {
  const host = localHost();
  host.local.start({ ...noFiles, checks: [units(keys)] });
  const setItems = (statuses: Record<string, ResultStatus>) => {
    host.kinds.items = Object.entries(statuses).map(([name, status]) => ({
      name,
      status,
      output: `${name} is ${status}`,
    }));
  };
  /** Runs the check once, with these items. */
  const run = async (statuses?: Record<string, ResultStatus>) => {
    if (statuses === undefined) host.kinds.items = undefined;
    else setItems(statuses);
    await Promise.all([host.local.running.runCheck('units'), host.clock.settleFor(50)]);
  };
  const rows = () => Object.fromEntries(host.state.ownChecks().map(({ id, status }) => [id, status]));
  return { ...host, setItems, run, rows };
}

test('each failing item is a check of its own, and passing items cause no records', async () => {
  const { run, rows, records, state } = hostWith({ labels: { team: 'ops' } });
  await run({ a: 'passing', b: 'passing', c: 'passing' });
  expect(records.map(({ kind }) => kind)).toEqual(['check.put', 'check.status']);
  await run({ a: 'critical', b: 'passing', c: 'passing' });
  await run({ a: 'critical', b: 'warning', c: 'passing' });
  expect(rows()).toEqual({ units: 'passing', 'units:a': 'critical', 'units:b': 'warning' });
  expect(state.check('units:a')).toMatchObject({
    name: 'all units: a',
    output: 'a is critical',
    definition: { ItemOf: 'units', AffectsDiscovery: false, StartPeriodMs: 0, Labels: { team: 'ops' } },
  });
});

test('an item that passes recovers, and one that is gone is only removed', async () => {
  const { run, rows, records } = hostWith();
  await run({ a: 'critical', b: 'critical' });
  records.length = 0;
  await run({ a: 'passing' });
  expect(records).toMatchObject([
    { kind: 'check.remove', check: 'units:b' },
    { kind: 'check.status', check: 'units:a', status: 'passing' },
    { kind: 'check.remove', check: 'units:a' },
  ]);
  expect(rows()).toEqual({ units: 'passing' });
});

test('a run that cannot list the items ends no problem', async () => {
  const { run, rows, kinds } = hostWith();
  await run({ a: 'critical' });
  kinds.status = 'warning';
  await run();
  expect(rows()).toEqual({ units: 'warning', 'units:a': 'critical' });
});

test('only an item that fails in the first run has the start period', async () => {
  const { run, state } = hostWith({ start_period: '5m' });
  await run({ a: 'critical' });
  await run({ a: 'critical', b: 'critical' });
  expect(['units:a', 'units:b'].map((id) => state.check(id)!.definition.StartPeriodMs)).toEqual([300_000, 0]);
});

test('an item that fails in the first run is checked again within its start period, whatever the interval', async () => {
  const { run, setItems, rows, clock } = hostWith({ interval: '1h' });
  await run({ late: 'critical', broken: 'critical' });
  await clock.settleFor(35_000);
  setItems({ late: 'passing', broken: 'critical' });
  await clock.settleFor(15_000);
  expect(rows()).toEqual({ units: 'passing', 'units:broken': 'critical' });
  // After the start period, the interval applies again.
  await clock.settleFor(30_000);
  setItems({ late: 'passing', broken: 'passing' });
  await clock.settleFor(60_000);
  expect(rows()).toEqual({ units: 'passing', 'units:broken': 'critical' });
});

test('thresholds count for each item, and `retry_interval` applies to an unconfirmed failure', async () => {
  const { run, rows, clock } = hostWith({
    interval: '1h',
    failures_before_critical: 2,
    retry_interval: '5s',
  });
  await run({ a: 'critical', b: 'passing' });
  await run({ a: 'passing', b: 'critical' });
  expect(rows()).toEqual({ units: 'passing' });
  await clock.settleFor(6_000);
  expect(rows()).toEqual({ units: 'passing', 'units:b': 'critical' });
});

test.each(['reload', 'registration'])(
  'a %s of the same definition keeps the failure counts of items',
  async (way) => {
    const keys = { interval: '1h', failures_before_critical: 3 };
    const { run, rows, local } = hostWith(keys);
    const defineAgain = () =>
      way === 'reload'
        ? local.apply({ ...noFiles, checks: [units(keys)] })
        : local.registerCheck(units(keys));
    local.apply(noFiles);
    const seen = [];
    for (let count = 0; count < 3; count++) {
      defineAgain();
      seen.push(rows()['units:a']);
      await run({ a: 'critical' });
    }
    expect([...seen, rows()['units:a']]).toEqual([undefined, undefined, undefined, 'critical']);
  },
);

test('items survive a change of their check, but not the loss of its pattern or its removal', async () => {
  const { run, rows, local, state, clock } = hostWith();
  const reload = async (...checks: ReturnType<typeof units>[]) => {
    local.apply({ ...noFiles, checks });
    await clock.settleFor(1);
  };
  await run({ a: 'critical' });
  await reload(units({ labels: { team: 'db' } }));
  expect(state.check('units:a')).toMatchObject({
    status: 'critical',
    definition: { Labels: { team: 'db' } },
  });
  await reload(units({ os_service: 'nginx' }));
  expect(Object.keys(rows())).toEqual(['units']);
  await reload(units());
  await run({ a: 'critical' });
  expect(rows()['units:a']).toBe('critical');
  await reload();
  expect([rows(), local.runner.views()]).toEqual([{}, []]);
});

test('the items of a fleet check are fleet checks, and go with it', async () => {
  const { run, rows, local, state } = hostWith();
  local.apply(noFiles);
  local.setFleetChecks([units()]);
  await run({ a: 'critical' });
  expect(state.check('units:a')!.definition.FleetCheck).toBe(true);
  local.setFleetChecks([]);
  expect(rows()).toEqual({});
});

test('an API client cannot hide an item by taking or deregistering its id', async () => {
  const { run, rows, local } = hostWith();
  await run({ a: 'critical' });
  expect(() => local.deregisterCheck('units:a')).toThrow('was found by the check "units"');
  local.registerCheck(define({ id: 'units:a', ttl: '1h', status: 'passing' }));
  await run({ a: 'critical' });
  expect(rows()).toEqual({ units: 'passing', 'units:a': 'passing', 'units:a:2': 'critical' });
});

test('running the check of an item runs the check with the pattern', async () => {
  const { run, setItems, local, clock } = hostWith();
  await run({ a: 'critical' });
  setItems({ a: 'passing' });
  const [result] = await Promise.all([local.running.runCheck('units:a'), clock.settleFor(50)]);
  expect(result).toMatchObject({ from: 'critical', to: 'passing', result: { output: 'a is passing' } });
});

test('the number of item checks and the length of their ids are limited', async () => {
  const { run, rows } = hostWith();
  const names = Array.from({ length: 150 }, (_, number) => `${'x'.repeat(2_000)}${number}`);
  for (const order of [names, names.toReversed()])
    await run(Object.fromEntries(order.map((name) => [name, 'critical'])));
  const ids = Object.keys(rows());
  expect(ids).toHaveLength(101);
  expect(Math.max(...ids.map(({ length }) => length))).toBeLessThanOrEqual(checkIdLengthMax);
});

test('a hundred warnings, such as old failed Jobs, leave room for a critical item', async () => {
  const { run, rows } = hostWith();
  const old = Object.fromEntries(Array.from({ length: 150 }, (_, at) => [`job-${at}`, 'warning' as const]));
  await run(old);
  await run({ ...old, shop: 'critical' });
  expect(rows()).toHaveProperty('units:shop', 'critical');
  expect(Object.keys(rows())).toHaveLength(102);
});

test('a pattern affects service discovery only on request, and `exclude` needs a pattern', () => {
  expect([units().affectsDiscovery, units({ affects_discovery: true }).affectsDiscovery]).toEqual([
    false,
    true,
  ]);
  expect(() => units({ os_service: 'nginx', exclude: ['a'] })).toThrow('needs a pattern');
  expect(() => units({ id: '_service_maintenance' })).toThrow('reserved');
});

test('another reason for a failure is sent with growing pauses, and other numbers not so soon', async () => {
  const { kinds, clock, records } = hostWith();
  const failWith = (output: string) => {
    kinds.items = [{ name: 'db', status: 'critical', output }];
    return clock.settleFor(10_000);
  };
  const sent = () => records.flatMap((record) => (record.kind === 'check.output' ? record.output : []));
  for (const output of ['is 99 % full', 'is 99.5 % full', 'is not mounted']) await failWith(output);
  expect(sent()).toEqual(['is not mounted']);
  for (let run = 1; run <= 50; run++) await failWith('x'.repeat(run));
  // After 10, 30, 70, 150 and 310 seconds.
  expect(sent()).toHaveLength(1 + 5);
});

test('the warning about a port depends on the checks that connect to that port, also after a reload', async () => {
  const { local, kinds, clock, state } = localHost();
  const checks = [
    { id: 'queues', listeners: '*' },
    { id: 'site', http: 'https://127.0.0.1/login' },
    { id: 'certificate', tls: '[::1]:443' },
    { id: 'elsewhere', http: 'https://shop.example/' },
    { id: 'other-redis', args: ['redis-cli', '-h', 'db-2', '-p', '6379', 'ping'] },
    { id: 'redis', args: ['redis-cli', '-p', '6379', 'ping'] },
  ].map((keys) => define({ interval: '10s', ...keys }));
  local.start({ ...noFiles, checks });
  kinds.items = ['443', '6379', '22'].map((name) => ({ name, status: 'warning', output: '' }));
  await clock.settleFor(11_000);
  local.apply({ ...noFiles, checks });
  expect(kinds.items.map(({ name }) => state.check(`queues:${name}`)!.definition.DependsOn)).toEqual([
    [{ Check: 'site' }, { Check: 'certificate' }],
    [{ Check: 'redis' }],
    undefined,
  ]);
});

test('the item of a memory check does not affect service discovery, although its check does', async () => {
  const { run, state } = hostWith({ os_service: undefined, memory: true });
  await run({ 'oom-kill': 'warning' });
  expect(['units', 'units:oom-kill'].map((id) => affectsDiscovery(state.check(id)!))).toEqual([true, false]);
});
