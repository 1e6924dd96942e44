/** What people are told about the checks and targets that need the link of a remote host. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { CheckRunner } from '../../../checks/runner.ts';
import { apply, targetOf } from '../system/applying.ts';
import { cloudCheck } from './cluster.ts';
import { services, startedWithHost } from './lost-link.ts';
import { minuteMs } from './scenario.ts';

test('the receiver of a target is told about the only host that checks it', async () => {
  const notify = { routes: [{ receiver: 'ops', match: { node: 'printer' } }] };
  const { system, observer, run, cut } = await startedWithHost('', {}, { notify });
  await apply(system, { targets: [targetOf(system, 'printer', { from: { select: { node: ['r1'] } } })] });
  await run(10_000);
  await cut(100_000);
  expect(observer.logged(/printer/)).toContain('check.changed printer/port stale');
  system.devices.set('printer', false);
  await run(minuteMs);
  expect(observer.told()).toEqual(['firing r1', 'resolved r1', 'firing printer/port']);
});

test('a VPN may return 20 s later than the link', async () => {
  const { system, observer, run, cut } = await startedWithHost('');
  await cut(140_000);
  system.devices.set('cloud', false);
  await run(20_000);
  system.devices.set('cloud', true);
  await run(minuteMs);
  expect(observer.told()).toEqual(['firing r1', 'resolved r1']);
});

test.each([
  ['', 30, true],
  ['', 100, false],
  ['lisbon', 100, true],
])(
  'what still fails is told (site: "%s", %i s, the agent repeats checks: %s)',
  async (site, seconds, repeats) => {
    if (!repeats) {
      // As an agent of version 1.1.
      const spy = vi.spyOn(CheckRunner.prototype, 'afterOutage').mockReturnValue();
      onTestFinished(() => spy.mockRestore());
    }
    const file = { checks: [cloudCheck('10s')], services: services.slice(1) };
    const { system, observer, run, cut } = await startedWithHost(site, file);
    system.devices.set('drawer', false);
    await cut(seconds * 1_000);
    await run(50_000);
    expect(observer.told().filter((line) => !/ (r1|lisbon)$/.test(line))).toEqual(['firing r1/drawer']);
    expect(observer.logged(/^alert.*\//)).toEqual(['alert.opened r1/drawer']);
  },
);
