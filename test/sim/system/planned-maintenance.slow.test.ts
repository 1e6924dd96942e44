import { expect, test } from 'vitest';
import { apply, callLeader, targetOf } from './applying.ts';
import { about, minuteMs } from './clock-scenario.ts';
import { startedForPlans } from './planned-maintenance.ts';
import { checkOf } from './planned-work.ts';

test.each(['loses power', 'is shut down', 'fails and is shut down'])(
  'a host that %s in planned maintenance is notified only at the end',
  async (how) => {
    const { clock, devices, host, plan, recorded, told } = await startedForPlans();
    await plan('a1', { durationMs: 2 * minuteMs });
    if (how.startsWith('fails')) devices.set('db', false);
    await clock.settleFor(20_000);
    if (how === 'loses power') host.end('power');
    else host.shutDown();
    devices.set('app', false);
    await clock.settleFor(99_000);
    expect(told()).toEqual({});
    await clock.settleFor(21_000);
    expect(Object.keys(told())).toContain('a1');
    const figures = { down: 2, maintenance: 12 };
    expect(await recorded()).toMatchObject({ a1: figures, db: figures });
  },
);

test('a host whose service has failed restarts in planned maintenance without a notification', async () => {
  const { clock, devices, host, plan, recorded, told } = await startedForPlans();
  await plan('a1', { durationMs: 2 * minuteMs });
  devices.set('db', false);
  await clock.settleFor(20_000);
  host.shutDown();
  await clock.settleFor(10_000);
  host.start();
  await clock.settleFor(30_000);
  devices.set('db', true);
  await clock.settleFor(2 * minuteMs);
  expect(told()).toEqual({});
  expect(await recorded()).toMatchObject({ db: { down: 0, maintenance: 12 } });
});

test('maintenance can begin while the host is down, and ending it early keeps the next time', async () => {
  const { system, clock, host, plan, recorded } = await startedForPlans();
  host.end('power');
  await clock.settleFor(minuteMs);
  const recurring = { cron: '*/2 * * * *', timezone: 'UTC', endWallMs: null };
  const { silence } = await plan('a?', { recurring });
  await clock.settleFor(silence.nextWallMs! - clock.wallMs() + 20_000);
  await callLeader(system, 'silence.remove', { id: 'a_', keepsLater: true, by: 'Ada' });
  await clock.settleFor(90_000);
  expect(await recorded()).toMatchObject({
    a1: { maintenance: 2 },
    a2: { maintenance: 2 },
    s1: { maintenance: 0 },
  });
  await clock.settleFor(80_000);
  expect(await recorded()).toMatchObject({ a1: { maintenance: 8 }, db: { maintenance: 8 } });
});

test('a job that was due in maintenance has until its next run, and a target behind a host is not down', async () => {
  const { system, clock, devices, plan, recorded, told } = await startedForPlans();
  await apply(system, {
    targets: [targetOf(system, 'shop', { depends_on: [{ node: 'a1' }] })],
    cron_jobs: [{ name: 'sync', every: '1m', grace: '10s' }],
  });
  for (const node of ['a1', 'sync']) await plan(node, { durationMs: 90_000 });
  await clock.settleFor(10_000);
  devices.set('shop', false);
  await clock.settleFor(79_000);
  expect(told()).toEqual({});
  expect(await recorded()).toMatchObject({ shop: { down: 0 }, sync: { down: 0, maintenance: 9 } });
  await clock.settleFor(61_000);
  expect(Object.keys(told())).toEqual(['shop port']);
  expect(await recorded()).toMatchObject({ shop: { down: 6 } });
  await clock.settleFor(30_000);
  expect(Object.keys(told())).toEqual(['shop port', 'sync run']);
});

test('an announcement is for the host, its services and what depends on them, until the work ends', async () => {
  const { system, clock, plan } = await startedForPlans();
  await apply(system, {
    targets: [
      targetOf(system, 'shop', { title: 'Online shop' }, { depends_on: [{ service: 'db' }] }),
      targetOf(system, 'blog'),
    ],
  });
  const entries = [
    ...['a1', 'a2', 'shop', 'blog'].map(
      (subject) => ({ kind: 'node', subject, name: subject, showsTitle: true }) as const,
    ),
    { kind: 'service', subject: 'db', name: 'Database' } as const,
  ];
  const announced = async (withPast = false) =>
    (await callLeader(system, 'maintenance.announced', { entries, withPast })).announcements;
  const fromWallMs = Math.round(clock.wallMs()) + 10_000;
  await plan('a1', { startWallMs: fromWallMs, durationMs: 10_000 }, 'Back soon');
  await plan('a2', { startWallMs: fromWallMs, durationMs: 10_000 }, 'Back soon');
  await plan('blog');
  const times = { fromWallMs, untilWallMs: fromWallMs + 10_000, updatedWallMs: expect.any(Number) };
  expect(await announced()).toEqual([
    { id: 'a1', text: 'Back soon', ...times, names: ['a1', 'a2', 'Online shop', 'Database'] },
  ]);
  await clock.settleFor(21_000);
  expect(await announced()).toEqual([]);
  expect(await announced(true)).toMatchObject([{ id: 'a1', fromWallMs }]);
});

/** The file of a host with an instance of the service `db`, whose check connects to `device`. */
const withInstance = (device: string, service = {}, check = {}) => ({
  services: [{ name: 'db', checks: [checkOf(device, check)], ...service }],
});

test.each(['returns', 'stays off'])(
  'a service that needs both its instances is not notified in the maintenance of a host that %s',
  async (how) => {
    const { clock, host, plan, told } = await startedForPlans({
      a1: withInstance('db', { min_passing: 2 }),
      a2: withInstance('app', { min_passing: 2 }),
    });
    await plan('a1', { durationMs: 2 * minuteMs });
    await clock.settleFor(10_000);
    host.shutDown();
    await clock.settleFor(minuteMs);
    if (how === 'returns') host.start();
    await clock.settleFor(70_000);
    expect(told()).toEqual(how === 'returns' ? {} : { 'service db': about(2 * minuteMs) });
  },
);

test('a healthy instance in maintenance keeps its service up while the other instance is down', async () => {
  const { clock, devices, plan, recorded } = await startedForPlans({ a2: withInstance('app') });
  await plan('a1');
  devices.set('app', false);
  await clock.settleFor(70_000);
  expect(await recorded()).toMatchObject({ a1: { maintenance: 6 }, db: { down: 0 } });
});

test('an instance that fails and is deregistered in maintenance is down only from the end', async () => {
  const { clock, devices, plan, recorded, told } = await startedForPlans({
    a1: withInstance('db', {}, { deregister_critical_service_after: '1m' }),
  });
  await plan('a1', { durationMs: 2 * minuteMs });
  devices.set('db', false);
  await clock.settleFor(150_000);
  expect(told()).toEqual({ 'service db': about(2 * minuteMs) });
  expect(await recorded()).toMatchObject({ db: { down: 3 } });
});
