/** Maintenance with a time limit, and the silences that a host adds for itself, in an enrolled cluster. */
import { expect, test } from 'vitest';
import { apply, callLeader, targetOf } from './applying.ts';
import { about, hourMs, minuteMs, yearMs } from './clock-scenario.ts';
import { checkOf, silenceOf, started } from './planned-work.ts';

test.each([
  ['', yearMs],
  ['db', -hourMs],
])(
  'maintenance of %j ends on time after a reboot with a clock that is wrong by %i ms',
  async (service, stepMs) => {
    const { clock, devices, host, maintain, isMaintained, told } = await started();
    await maintain('a1', service, minuteMs);
    devices.set('db', false);
    await clock.settleFor(10_000);
    host.shutDown();
    await clock.settleFor(15_000);
    host.host.shiftWallClock(stepMs);
    host.start();
    await clock.settleFor(15_000);
    host.host.shiftWallClock(-stepMs);
    await clock.settleFor(18_000);
    expect([isMaintained(), told()]).toEqual([true, {}]);
    await clock.settleFor(8_000);
    expect([isMaintained(), told()['a1 db']]).toEqual([false, about(minuteMs)]);
  },
);

test('maintenance ends on time although the server boots with a clock that is ahead, also for a target', async () => {
  const { system, clock, devices, maintain, told } = await started();
  const server = system.servers[0]!;
  await apply(system, { targets: [targetOf(system, 'printer')] });
  for (const node of ['printer', 'a1']) await maintain(node, '', 3 * minuteMs);
  for (const name of ['printer', 'db']) devices.set(name, false);
  await clock.settleFor(15_000);
  server.end('power');
  server.host.shiftWallClock(hourMs);
  server.start();
  await clock.settleFor(30_000);
  server.host.shiftWallClock(-hourMs);
  await clock.settleFor(145_000);
  expect(told()).toMatchObject({ 'printer port': about(3 * minuteMs), 'a1 db': about(3 * minuteMs) });
});

test('a host with many silenced checks does not hide the failure of a service that it shares', async () => {
  const checks = Array.from({ length: 100 }, (_, n) => checkOf(`db${n}`, { tcp: 'db:80' }));
  const { clock, devices, asRoot, told } = await started({
    a1: { services: [{ name: 'db', checks }] },
    a2: { services: [{ name: 'db', checks: [checkOf('app')] }] },
  });
  await asRoot('silence.put', silenceOf('own'));
  devices.set('db', false);
  await clock.settleFor(10_000);
  devices.set('app', false);
  await clock.settleFor(15_000);
  expect(Object.keys(told()).sort()).toEqual(['a2 app', 'service db']);
});

test('a revoked host leaves no silence for the next host with its name', async () => {
  const { system, asRoot } = await started();
  expect(await asRoot('silence.put', silenceOf('own'))).toBe('');
  await callLeader(system, 'silence.put', silenceOf('operator'));
  await callLeader(system, 'node.retire', { node: 'a1', evenIfAlive: true, evenIfUnknown: true });
  const { silences } = await callLeader(system, 'silence.list', {});
  expect(silences).toEqual([]);
});

test.each(['loses power', 'is shut down'])(
  'a host that %s in maintenance is told when the time is over',
  async (how) => {
    const { system, clock, host, maintain, isMaintained, listed, told } = await started();
    host.host.shiftWallClock(-hourMs);
    await maintain('a1', '', minuteMs);
    await clock.settleFor(2_000);
    if (how === 'loses power') host.end('power');
    else host.shutDown();
    await clock.settleFor(28_000);
    expect((await listed())[0]!.untilWallMs! - clock.wallMs()).toBeCloseTo(30_000, -3);
    system.servers[0]!.host.shiftWallClock(yearMs);
    await clock.settleFor(40_000);
    expect(told()).toEqual({ a1: about(minuteMs), 'service db': about(minuteMs) });
    // By the clock of the host, the time is not over yet.
    host.host.shiftWallClock(-hourMs);
    host.start();
    for (let step = 0; step < 50; step++) {
      await clock.settleFor(100);
      expect(await listed()).toEqual([]);
    }
    expect(isMaintained()).toBe(false);
  },
);

test.each(['service', 'host'])(
  'the silence of a host whose %s fails does not hide what depends on it',
  async (what) => {
    const { system, clock, devices, host, asRoot, told } = await started();
    expect(await asRoot('silence.put', silenceOf('own'))).toBe('');
    await callLeader(system, 'silence.put', silenceOf('operator', {}, { durationMs: 30_000 }));
    if (what === 'host') host.end('power');
    for (const name of ['db', 'app']) devices.set(name, false);
    await clock.settleFor(70_000);
    // The silence of the operator does hide it, and a check has 30 s to recover after its parent.
    expect(told()).toEqual({ 'a2 app': about(minuteMs) });
  },
);

test('the servers limit the silences of a host', async () => {
  const { system, asRoot } = await started();
  const put = (...args: Parameters<typeof silenceOf>) => asRoot('silence.put', silenceOf(...args));
  await apply(system, {
    targets: [targetOf(system, 'printer')],
    cron_jobs: [{ name: 'backup', every: '1h' }],
  });
  for (const node of ['', '*', 'a1*', 'A1', 'a2', 'printer', 'backup'])
    expect(await put('x', { node, service: 'db' })).toMatch(/'oncall:write'.*only itself/);
  expect(await put('x', {}, { durationMs: 24 * hourMs + 1 })).toContain('at most 24h');
  expect(await asRoot('silence.put', { ...silenceOf('x'), isMaintenance: true })).toContain(
    'not use --maintenance',
  );
  expect(await put('x\ny')).toContain('only letters, digits');
  expect(await put('x', {}, { startWallMs: 1 })).toContain('--start');
  expect(
    await put('x', {}, { recurring: { cron: '0 0 * * *', timezone: 'UTC', endWallMs: null } }),
  ).toContain('--cron');
  await callLeader(system, 'silence.put', silenceOf('operator'));
  expect(await put('operator')).toContain('another silence has the id');
  expect(await asRoot('silence.remove', { id: 'operator' })).toContain('remove only');
  expect(await asRoot('silence.list', { host: 'a2' })).toContain('node:write');
  for (let n = 0; n < 10; n++) expect(await put(`${n}`)).toBe('');
  expect(await put('10')).toContain('already has 10 silences');
  expect(await asRoot('silence.remove', { id: '0' })).toBe('');
  expect(await put('10')).toBe('');
  for (let n = 0; n < 60; n++) await put('10');
  expect(`${await put('10')}${await put('10')}`).toContain('less often');
});
