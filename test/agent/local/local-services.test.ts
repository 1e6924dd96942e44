import { expect, test, vi } from 'vitest';
import type { LocalSettings } from '../../../agent/local/local-services.ts';
import { parseServiceDefinition, type ServiceDefinition } from '../../../proto/schema/definitions.ts';
import { define, every10s } from '../../checks/fakes.ts';
import { localHost, noFiles } from './harness.ts';

function files(settings: Partial<LocalSettings>): LocalSettings {
  return { ...noFiles, ...settings };
}

function service(keys: object): ServiceDefinition {
  const parsed = parseServiceDefinition({ name: 'shop', ...keys });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  return parsed.definition;
}

test('a check from a file runs, and its status changes are recorded', async () => {
  const { clock, kinds, local, records, status } = localHost();
  local.start(files({ services: [], checks: [every10s({ id: 'door' })] }));
  expect(status('door')).toBe('pending');
  await clock.settleFor(3_000);
  expect(status('door')).toBe('passing');
  kinds.status = 'critical';
  await clock.settleFor(20_000);
  expect(records.map(({ kind }) => kind)).toEqual(['check.put', 'check.status', 'check.status']);
});

test.each([
  ['a script', { args: ['check_fans'] }, 'fan 1 has failed', 'RAID is degraded', 15 * 60],
  ['a new number', { http: 'http://shop/' }, 'the response took 900 ms', 'the response took 950 ms', 15 * 60],
  ['a new finding', { http: 'http://shop/' }, 'the response took 900 ms', 'the certificate expires', 30],
  ['a new number of a disk', { disk: '/' }, '85 % of the inodes', '86 % of the inodes', 15 * 60],
  ['a new finding in the same words', { disk: '/' }, '7 % of the inodes', '86 % of the inodes', 30],
])('the servers get the new output of a warning from %s', async (_, keys, first, second, seconds) => {
  const { local, kinds, clock, records } = localHost();
  const sent = () => records.flatMap((record) => (record.kind === 'check.output' ? record.output : []));
  const resultOf = (output: string) => ({
    output,
    resultCause: { kind: 'other', findings: [output.replaceAll(/\d/g, '0')] },
  });
  Object.assign(kinds, { status: 'warning' }, resultOf(first));
  local.start({ ...noFiles, checks: [define({ ...keys, interval: '10s' })] });
  await clock.settleFor(15_000);
  Object.assign(kinds, resultOf(second));
  await clock.settleFor((seconds - 30) * 1_000);
  expect(sent()).toEqual([]);
  await clock.settleFor(40_000);
  expect(sent()).toEqual([second]);
  expect(records.at(-1)).toMatchObject(resultOf(second));
});

test('a check that is deleted from the files is removed, and one from an API client stays', () => {
  const { local, status } = localHost();
  local.start(
    files({ services: [service({ check: { ttl: '1m' } })], checks: [define({ id: 'door', ttl: '1m' })] }),
  );
  local.registerCheck(define({ id: 'mine', ttl: '1m' }));
  local.apply(noFiles);
  expect(local.services()).toEqual([]);
  expect(status('door')).toBeUndefined();
  expect(status('service:shop')).toBeUndefined();
  expect(status('mine')).toBe('pending');
});

test('a restart keeps API registrations and maintenance, and drops definitions of old files', () => {
  const first = localHost();
  first.local.start(files({ services: [], checks: [define({ id: 'door', ttl: '1m' })] }));
  first.local.registerService(service({ check: { ttl: '1m' } }), { replaceChecks: false });
  first.local.setMaintenance('shop', true, 'new shelves');
  const second = localHost({ kept: first.kept });
  second.local.start(noFiles);
  expect(second.local.checks().map(({ id }) => id)).toEqual(['service:shop', '_service_maintenance:shop']);
  expect(second.local.checks()[1]).toMatchObject({
    notes: 'new shelves',
    status: 'critical',
    serviceName: 'shop',
  });
});

test('a reload reports checks that it restores, and those of API clients that it replaces', () => {
  const { local } = localHost();
  const checks = [define({ id: 'door', ttl: '1m' }), define({ id: 'job', ttl: '1m' })];
  local.start(files({ services: [], checks }));
  expect(local.apply(files({ services: [], checks }))).toEqual([]);
  local.deregisterCheck('door');
  local.registerCheck(define({ id: 'job', ttl: '2m' }));
  expect(local.apply(files({ services: [], checks }))).toEqual([
    { item: 'check', id: 'job', change: 'changed' },
    { item: 'check', id: 'door', change: 'added' },
  ]);
});

test('a reload of the same files touches only the services and checks that API clients have changed', () => {
  const { local, state } = localHost();
  const services = ['shop', 'cart', 'mail', 'wiki'].map((name) => service({ name, check: { ttl: '1m' } }));
  const settings = files({ services, checks: [every10s()] });
  local.start(settings);
  local.deregisterCheck('service:shop');
  local.deregisterService('cart');
  local.registerService(service({ name: 'mail', port: 25 }), { replaceChecks: false });
  const put = vi.spyOn(local.running, 'put');
  local.apply(settings);
  expect(put.mock.calls.map(([{ id }]) => id)).toEqual(['service:shop', 'service:cart', 'service:mail']);
  expect(state.service('mail')?.port).toBe(0);
  expect(local.checks()).toHaveLength(5);
});

test('500 checks of the files have their first run in each two seconds, but each within its interval', async () => {
  const { local, kinds, clock } = localHost();
  const many = (keys: object, name: string, length: number) =>
    Array.from({ length }, (_, at) => define({ id: `${name}-${at}`, ...keys }));
  const hourly = many({ tcp: 'db:1', interval: '1h' }, 'db', 1_400);
  const checks = [...many({ ttl: '1h' }, 'job', 600), ...hourly, every10s({ interval: '2s' })];
  local.start(files({ checks }));
  local.registerCheck(every10s({ id: 'of-api' }));
  const started = () => hourly.filter(({ id }) => kinds.startsOf(id).length > 0).length;
  await clock.settleFor(1_999.99);
  expect([started(), kinds.startsOf('web').length, kinds.startsOf('of-api').length]).toEqual([500, 1, 1]);
  await clock.settleFor(4_000);
  expect(started()).toBe(1_400);
});

test('a postponed first run leaves half of the start period for its repeats', async () => {
  const { local, kinds, clock } = localHost();
  const keys = { tcp: 'db:1', interval: '1h', start_period: '8s' };
  const checks = Array.from({ length: 1_100 }, (_, at) => define({ id: `db-${at}`, ...keys }));
  local.start(files({ checks }));
  await clock.settleFor(4_000);
  expect(checks.filter(({ id }) => kinds.startsOf(id).length === 0).length).toBe(0);
});

test('a service that was critical before a restart is not removed before its postponed first run', async () => {
  const check = { tcp: 'shop:1', interval: '1h', timeout: '1s', deregister_critical_service_after: '1m' };
  const others = Array.from({ length: 1_000 }, (_, at) =>
    service({ name: `db-${at}`, check: { tcp: 'db:1', interval: '1h' } }),
  );
  const shop = service({ check });
  const first = localHost();
  first.local.start(files({ services: [shop] }));
  await first.clock.settleFor(3_000);
  first.local.runner.setStatus('service:shop', 'critical', '', 'check');
  const states = first.local.runner.save().map((saved) => ({ ...saved, statusForMs: 59_000 }));
  const second = localHost({ kept: { ...first.kept, states } });
  second.local.start(files({ services: [...others, shop] }));
  await second.clock.settleFor(10_000);
  expect([second.removed, second.status('service:shop')]).toEqual([[], 'passing']);
});

test('API clients can only update TTL checks', () => {
  const { local, status } = localHost();
  local.start(files({ services: [], checks: [define({ id: 'job', ttl: '1m' }), every10s({ id: 'door' })] }));
  expect(local.running.updateTtl('job', 'passing', 'done')).toBe('updated');
  expect(status('job')).toBe('passing');
  expect(local.running.updateTtl('door', 'passing', '')).toBe('not a TTL check');
  expect(local.running.updateTtl('nope', 'passing', '')).toBe('unknown');
});

test('an alias has the worst status of its service and its node', () => {
  const { local, status } = localHost();
  const alias = define({ id: 'all', alias_service: 'shop' });
  local.start(files({ services: [service({ check: { ttl: '1m' } })], checks: [alias] }));
  local.running.updateTtl('service:shop', 'passing', '');
  expect(status('all')).toBe('passing');
  local.running.updateTtl('service:shop', 'warning', 'slow');
  expect(status('all')).toBe('warning');
  local.setMaintenance(null, true, '');
  local.running.updateTtl('service:shop', 'passing', '');
  expect(status('all')).toBe('critical');
});

test('aliases of two services follow their own service, when it fails and when it recovers', () => {
  const { local, status } = localHost();
  const till = service({ name: 'till', check: { ttl: '1m' } });
  const checks = ['shop', 'till'].map((name) => define({ id: name, alias_service: name }));
  local.start(files({ services: [service({ check: { ttl: '1m' } }), till], checks }));
  for (const expected of ['passing', 'critical', 'passing'] as const) {
    local.running.updateTtl('service:shop', expected, '');
    local.running.updateTtl('service:till', 'passing', '');
    expect([status('shop'), status('till')]).toEqual([expected, 'passing']);
  }
});

test('an alias recovers when the critical check is removed, in each possible way', () => {
  const { local, status } = localHost();
  const checks = [define({ id: 'all', alias_service: 'shop' })];
  const shop = service({ check: { ttl: '1m', status: 'critical' } });
  const removals = [
    () => local.deregisterService('shop'),
    () => local.deregisterCheck('service:shop'),
    () => local.apply(files({ services: [service({})], checks })),
    () => local.registerService(service({}), { replaceChecks: true }),
  ];
  for (const remove of removals) {
    local.apply(files({ services: [shop], checks }));
    expect(status('all')).toBe('critical');
    remove();
    expect(status('all')).toBe('passing');
  }
});

test('an alias does not change while its service is registered again', () => {
  const { local, records } = localHost();
  const shop = service({ checks: [{ ttl: '1m', status: 'critical' }] });
  local.start(files({ services: [], checks: [define({ id: 'all', alias_service: 'shop' })] }));
  local.registerService(shop, { replaceChecks: true });
  const before = records.length;
  const next = service({ checks: [{ checkid: 'new', ttl: '1m', status: 'critical' }] });
  local.registerService(next, { replaceChecks: true });
  expect(records.slice(before).map(({ kind }) => kind)).toEqual(['check.remove', 'check.put']);
});

test('deregister_critical_service_after removes a service, but not when its check recovers', async () => {
  const { clock, local } = localHost();
  const check = { ttl: '10m', deregister_critical_service_after: '1m' };
  local.start(files({ services: [service({ check }), service({ name: 'till', check })], checks: [] }));
  local.running.updateTtl('service:shop', 'critical', '');
  local.running.updateTtl('service:till', 'critical', '');
  await clock.settleFor(30_000);
  local.running.updateTtl('service:till', 'passing', '');
  await clock.settleFor(40_000);
  expect(local.services().map(({ id }) => id)).toEqual(['till']);
});

test('no service is removed automatically while an outage lasts', async () => {
  const { clock, local, removed, outage } = localHost();
  const check = { ttl: '10m', deregister_critical_service_after: '1m' };
  local.start(files({ services: [service({ check }), service({ name: 'till', check })], checks: [] }));
  outage.lasts = true;
  for (const id of ['service:shop', 'service:till']) local.running.updateTtl(id, 'critical', '');
  await clock.settleFor(300_000);
  expect(removed).toEqual([]);
  local.running.updateTtl('service:till', 'passing', '');
  outage.lasts = false;
  await clock.settleFor(61_000);
  expect(removed).toEqual(['shop: service:shop: 60000']);
});

const removedAfter = (time: string) => ({ ttl: '10m', deregister_critical_service_after: time });

test('a new deregister_critical_service_after counts from the time when the check became critical', async () => {
  const { clock, local, removed } = localHost();
  local.start(noFiles);
  for (const name of ['shop', 'till']) {
    local.registerService(service({ name, check: removedAfter('1h') }), { replaceChecks: false });
    local.running.updateTtl(`service:${name}`, 'critical', '');
  }
  await clock.settleFor(30_000);
  local.registerService(service({ name: 'shop', check: removedAfter('1m') }), { replaceChecks: false });
  local.registerService(service({ name: 'till', check: { ttl: '10m' } }), { replaceChecks: false });
  await clock.settleFor(29_000);
  expect(removed).toEqual([]);
  await clock.settleFor(2_000);
  expect(removed).toEqual(['shop: service:shop: 60000']);
  await clock.settleFor(3_600_000);
  expect(local.services().map(({ id }) => id)).toEqual(['till']);
});

test('the time for deregister_critical_service_after continues after a restart', async () => {
  const first = localHost();
  first.local.start(noFiles);
  first.local.registerService(service({ check: removedAfter('1m') }), { replaceChecks: false });
  first.local.running.updateTtl('service:shop', 'critical', '');
  await first.clock.settleFor(40_000);
  const restart = () => {
    const second = localHost({ kept: { ...first.kept, states: first.local.runner.save() } });
    second.local.start(noFiles);
    return second;
  };
  const still = restart();
  await still.clock.settleFor(19_000);
  expect(still.removed).toEqual([]);
  await still.clock.settleFor(2_000);
  expect(still.removed).toHaveLength(1);

  await first.clock.settleFor(19_000);
  const recovered = restart();
  await recovered.clock.settleFor(5_000);
  recovered.local.running.updateTtl('service:shop', 'passing', '');
  await recovered.clock.settleFor(3_600_000);
  expect(recovered.removed).toEqual([]);
});

test('a service that recovered while the agent was suspended is not removed', async () => {
  const { clock, process, local, removed } = localHost();
  local.start(noFiles);
  local.registerService(service({ check: removedAfter('1m') }), { replaceChecks: false });
  local.running.updateTtl('service:shop', 'critical', '');
  await clock.settleFor(30_000);
  process.pause();
  await clock.settleFor(3_600_000);
  process.deliver(() => local.running.updateTtl('service:shop', 'passing', ''));
  process.resume();
  await clock.settleFor(300_000);
  expect(removed).toEqual([]);
});

test('a service cannot register a check with the id of a check of another service', () => {
  const { local, state } = localHost();
  local.start(noFiles);
  const check = { checkid: 'alive', ttl: '1m' };
  local.registerService(service({ check }), { replaceChecks: false });
  const message = 'the check id "alive" belongs to the service "shop": give this check another id';
  expect(() => local.registerService(service({ name: 'till', check }), { replaceChecks: false })).toThrow(
    message,
  );
  expect(() => local.registerCheck(define({ id: 'alive', ttl: '1m', service_id: 'till' }))).toThrow(message);
  expect(local.services().map(({ id }) => id)).toEqual(['shop']);
  expect(state.check('alive')?.serviceId).toBe('shop');
  local.registerService(service({ check }), { replaceChecks: true });
});

test('a check from a file that replaces a check of an API client is reported', () => {
  const { local, dropped } = localHost();
  local.start(noFiles);
  const check = { checkid: 'alive', ttl: '1m' };
  local.registerService(service({ check }), { replaceChecks: false });
  const settings = files({ services: [service({ name: 'till', check })] });
  local.apply(settings);
  local.apply(settings);
  expect(dropped).toEqual([
    expect.stringMatching(/^alive: a configuration file defines a check with this id/),
  ]);
});

test('a new registration of a service keeps its other checks, unless replaceChecks is set', () => {
  const { local } = localHost();
  local.start(noFiles);
  local.registerService(service({ checks: [{ ttl: '1m' }, { ttl: '2m' }] }), { replaceChecks: false });
  local.registerService(service({ check: { checkid: 'one', ttl: '1m' } }), { replaceChecks: false });
  expect(local.checks().map(({ id }) => id)).toEqual(['service:shop:1', 'service:shop:2', 'one']);
  local.registerService(service({ check: { checkid: 'one', ttl: '1m' } }), { replaceChecks: true });
  expect(local.checks().map(({ id }) => id)).toEqual(['one']);
});

test('maintenance can be disabled, and is ignored for unknown services', () => {
  const { local, kept } = localHost();
  local.start(noFiles);
  local.setMaintenance('nope', true, '');
  local.setMaintenance(null, true, '');
  expect(local.checks()).toMatchObject([{ id: '_node_maintenance', type: 'maintenance' }]);
  local.setMaintenance(null, false, '');
  expect(local.checks()).toEqual([]);
  expect(kept.maintenance.value).toEqual({});
});

const script = define({ id: 'backup', args: ['/bin/true'], interval: '1h' });
test('a script check of an API client is removed when enable_script_checks is disabled, by a reload or a restart', () => {
  const first = localHost();
  first.local.start(files({ enableScriptChecks: true }));
  first.local.registerCheck(script);
  first.local.registerCheck(define({ id: 'mine', ttl: '1m' }));
  const second = localHost({ kept: first.kept });
  second.local.start(noFiles);
  expect(second.local.checks().map(({ id }) => id)).toEqual(['mine']);
  expect(second.dropped[0]).toMatch(/^backup: .*enable_script_checks/);
  expect(first.local.apply(noFiles)).toEqual([{ item: 'check', id: 'backup', change: 'removed' }]);
  expect(first.status('backup')).toBeUndefined();
});

test('without enable_script_checks, a container check of an API client is removed, and one from a file stays', () => {
  const { local } = localHost();
  const checks = [define({ id: 'file', container: '*', interval: '1h' })];
  local.start(files({ checks, enableScriptChecks: true }));
  local.registerCheck(define({ id: 'api', container: '*', interval: '1h' }));
  local.apply(files({ checks }));
  expect(local.checks().map(({ id }) => id)).toEqual(['file']);
});

test('`runCheck` runs a check, but no TTL check', async () => {
  const { local, kinds, clock } = localHost();
  const checks = [every10s({ id: 'door', failures_before_critical: 2 }), define({ id: 'job', ttl: '1m' })];
  local.start(files({ checks }));
  await clock.settleFor(5_000);
  kinds.status = 'critical';
  const running = local.running.runCheck('door');
  await clock.settleFor(100);
  expect(await running).toMatchObject({
    result: { status: 'critical', output: 'fine' },
    durationMs: 20,
    from: 'passing',
    to: 'passing',
  });
  expect(await local.running.runCheck('job')).toBe('not run');
  expect(await local.running.runCheck('nope')).toBe('unknown');
});
