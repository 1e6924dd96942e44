/** What people are told about the results from a time in which a remote host had no link, or was suspended. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { CheckRunner } from '../../../checks/runner.ts';
import { apply, callLeader, targetOf } from '../system/applying.ts';
import { cloudCheck } from './cluster.ts';
import { services, startedWithHost } from './lost-link.ts';
import { between, hourMs, minuteMs, started } from './scenario.ts';

test.each(['', 'lisbon'].flatMap((site) => [17, 40, 140].map((seconds) => [seconds, site] as const)))(
  'an outage of %i s pages for no check, service or target that needs the link (site: "%s")',
  async (seconds, site) => {
    const { system, observer, run, cut } = await startedWithHost(site);
    await apply(system, { targets: [targetOf(system, 'cloud', { from: { select: { node: ['r1'] } } })] });
    await run(10_000);
    await cut(seconds * 1_000);
    await run(90_000);
    const incident = (...kinds: string[]) =>
      seconds < 60 ? [] : kinds.map((kind) => `${kind} ${site || 'r1'}`);
    expect(observer.told()).toEqual(incident('firing', 'resolved'));
    expect(observer.logged(/^alert/)).toEqual(incident('alert.opened', 'alert.resolved'));
    expect(observer.logged(/^check.*cloud-10s/)).toEqual([
      'check.changed r1/cloud-10s critical',
      'check.changed r1/cloud-10s passing',
    ]);
  },
);

test.each(['', 'lisbon'])(
  'the recovery and the uptime say what really happened (site: "%s")',
  async (site) => {
    const { system, observer, run, cut } = await startedWithHost(site, { services });
    system.clock.after(90_000, () => system.devices.set('drawer', false));
    system.clock.after(110_000, () => system.devices.set('drawer', true));
    await cut(195_000);
    await run(minuteMs);
    const name = site || 'r1';
    expect(observer.told()).toEqual([`firing ${name}`, `resolved ${name}`]);
    const { text, alerts } = observer.message(`resolved ${name}`);
    expect(text).toMatch(/failed and recovered meanwhile: .*till/);
    const downMsOf = async (kind: 'node' | 'service', name: string) =>
      (await callLeader(system, 'availability.read', { kind, name, sinceWallMs: 0, dayStartsWallMs: [] }))
        .figures.downMs;
    const toldMs = alerts[0]!.resolvedWallMs! - alerts[0]!.sinceWallMs;
    expect(toldMs).toEqual(between(195_000, 220_000));
    for (const node of [name, 'r1'])
      expect(await downMsOf('node', node)).toEqual(between(toldMs - 100, toldMs + 100));
    expect(await downMsOf('service', 'till')).toEqual(between(19_000, 21_000));
  },
);

test('the time asleep counts toward the interval, and the network may need time after the wake', async () => {
  const file = { remote: { sleeps: true }, checks: [cloudCheck('24h')] };
  const { system, observer, run, suspend } = await startedWithHost('', file);
  system.devices.set('cloud', false);
  suspend(10 * hourMs);
  await run(10_000);
  expect(observer.logged(/cloud/)).toEqual([]);
  suspend(26 * hourMs);
  await run(5_000);
  expect(observer.logged(/cloud/)).toEqual(['check.changed r1/cloud-24h critical']);
  await run(40_000);
  system.devices.set('cloud', true);
  await run(minuteMs);
  expect(observer.told()).toEqual([]);
});

test.each([0, 7, 40])(
  'two hosts that fail %i s apart are notified, and their target only if both were its agents',
  async (seconds) => {
    const { cluster, system, observer, run } = await started({ servers: 1, hosts: { r1: {}, r2: {} } });
    await apply(system, {
      targets: [targetOf(system, 'printer', { from: { select: { node: ['r1', 'r2'] } } })],
    });
    await run(10_000);
    cluster.link('r1').isUp = false;
    await run(seconds * 1_000);
    cluster.link('r2').isUp = false;
    await run(2 * minuteMs);
    // A host that fails first loses the target, so the message about the other host names it.
    const told = [...(seconds === 0 ? ['firing printer/port'] : []), 'firing r1', 'firing r2'];
    expect(observer.told().sort()).toEqual(told);
    system.devices.set('printer', false);
    cluster.link('r2').isUp = true;
    await run(70_000);
    expect(observer.told().slice(told.length).sort()).toEqual(['firing printer/port', 'resolved r2']);
  },
);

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
