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
  await callLeader(system, 'node.retire', { node: 'a1', evenIfAlive: true });
  const { silences } = await callLeader(system, 'silence.list', {});
  expect(silences.map(({ id }) => id)).toEqual(['operator']);
});
