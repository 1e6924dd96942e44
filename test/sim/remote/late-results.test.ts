/** What people are told about the checks and targets that need the link of a remote host. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { CheckRunner } from '../../../checks/runner.ts';
import { apply, targetOf } from '../system/applying.ts';
import { cloudCheck } from './cluster.ts';
import { services, startedWithHost } from './lost-link.ts';
import { between, minuteMs, started } from './scenario.ts';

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

test('a short outage pages for nothing that depends on the site, but a lasting failure does', async () => {
  const { system, observer, run, cut } = await startedWithHost('lisbon', {});
  await apply(system, { targets: [targetOf(system, 'vpn', { depends_on: [{ node: 'lisbon' }] })] });
  await run(10_000);
  system.devices.set('vpn', false);
  await cut(35_000);
  system.devices.set('vpn', true);
  await run(80_000);
  expect(observer.told()).toEqual([]);
  expect(observer.logged(/^problem.*vpn.port/)).toHaveLength(2);
  system.devices.set('vpn', false);
  await run(90_000);
  expect(observer.told()).toEqual(['firing vpn/port']);
});

test('a device behind a healthy site is notified if it keeps failing for less than the wait', async () => {
  const { system, observer, run } = await startedWithHost('lisbon', {});
  await apply(system, { targets: [targetOf(system, 'vpn', { depends_on: [{ node: 'lisbon' }] })] });
  await run(40_000);
  for (let count = 0; count < 3; count++) {
    expect(observer.told()).toEqual([]);
    system.devices.set('vpn', false);
    await run(50_000);
    system.devices.set('vpn', true);
    await run(80_000);
  }
  expect(observer.told()).toEqual(['firing vpn/port', 'resolved vpn/port']);
});

test.each([
  [['shop'], 70],
  [['hub', 'shop'], 0],
])(
  'of the failed sites %j, only the root is notified, after a wait of %i s for its parent',
  async (down, waitS) => {
    const hosts = { r1: { site: 'hub' }, r2: { site: 'shop', file: { node_meta: { depends_on: 'hub' } } } };
    const { cluster, observer, run } = await started({ servers: 1, hosts });
    observer.mark();
    for (const site of down) cluster.link(site).isUp = false;
    await run(150_000);
    expect(observer.told()).toEqual([`firing ${down[0]}`]);
    expect(observer.message(`firing ${down[0]}`).seconds - waitS).toEqual(between(45, 80));
  },
);
