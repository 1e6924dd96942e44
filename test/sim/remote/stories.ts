/** The scenarios that run twice: short or small in CI, and at their full size before a release. */
import { expect } from 'vitest';
import { apply, targetOf } from '../system/applying.ts';
import { type RemoteClusterOptions, siteOf } from './cluster.ts';
import { between, minuteMs, started } from './scenario.ts';

/** Scenario 18. */
export async function closeLaptop(closedMs: number): Promise<void> {
  const file = {
    remote: { sleeps: true },
    missing_after: '14d',
    checks: [{ id: 'vpn', tcp: 'vpn:80', interval: '5s' }],
  };
  const { cluster, system, observer, run } = await started({ servers: 1 });
  system.devices.add('vpn');
  const [laptop] = await cluster.enroll({ laptop: { file } });
  const { hostPorts } = laptop!;
  let suspendedMs = 0;
  laptop!.hostPorts = (process) => ({ ...hostPorts(process), suspendedMs: () => suspendedMs });
  laptop!.start();
  await run(2 * minuteMs);
  observer.mark();
  laptop!.pause();
  cluster.link('laptop').isUp = false;
  await run(closedMs);
  // On Linux, the monotonic clock stands still while the host is suspended.
  laptop!.host.advanceMonotonicClock(-closedMs);
  suspendedMs = closedMs;
  cluster.link('laptop').isUp = true;
  cluster.link('laptop').changeAddress();
  system.devices.set('vpn', false);
  laptop!.resume();
  await run(40_000);
  system.devices.set('vpn', true);
  await run(2 * minuteMs);
  expect(observer.logged(/^node\./)).toEqual(['node.left laptop', 'node.joined laptop']);
  expect(await cluster.catalog()).toMatchObject({ laptop: 'alive', 'laptop/vpn': 'passing' });
  expect(observer.told()).toEqual([]);
}

/** Scenario 10. */
export async function reconnectAtOnce(count: number): Promise<void> {
  const { cluster, system, observer, run } = await started({});
  const names = Array.from({ length: count }, (_, n) => [`r${n}`, { site: `site-${n % 20}` }] as const);
  for (const host of await cluster.enroll(Object.fromEntries(names))) {
    host.programs = [];
    host.start();
  }
  await run(minuteMs);
  const term = () => system.leader!.api!.raftStatus()!.term;
  const before = term();
  expect(observer.logged(/^node\.joined r/)).toHaveLength(count);
  observer.mark();
  cluster.proxy.reload();
  await run(45_000);
  expect(cluster.proxy.connections).toHaveLength(count);
  await run(45_000);
  expect([observer.everything(), term()]).toEqual([[], before]);
}

/** Scenario 23. */
export async function useBadLink(durationMs: number): Promise<void> {
  const { cluster, observer, run } = await started({ servers: 1 });
  Object.assign(cluster.link('ship'), { roundTripMs: 800, lossShare: 0.05 });
  const hosts = await cluster.enroll(siteOf('ship', 4));
  for (const host of hosts) host.start();
  await run(minuteMs);
  expect(observer.logged(/^node\.joined ship-/)).toHaveLength(hosts.length);
  observer.mark();
  cluster.proxy.ageMsMax = 2 * minuteMs;
  cluster.proxy.reload();
  await run(durationMs);
  expect(observer.everything()).toEqual([]);
}

/** The site `lisbon` with 12 hosts, which check `targets` printers, and a host elsewhere. */
export async function startedWithSite(targets: number, options: Partial<RemoteClusterOptions> = {}) {
  const scenario = await started({ hosts: { ...siteOf('lisbon', 12, 'till'), r1: {} }, ...options });
  const { system, observer, run } = scenario;
  const printers = Array.from({ length: targets }, (_, n) => `printer-${n + 1}`);
  const from = { select: { meta: { site: 'lisbon' } } };
  if (targets > 0) {
    await apply(system, {
      targets: printers.map((name) => targetOf(system, name, { from }, { interval: '15s' })),
    });
    await run(30_000);
    observer.mark();
  }
  return { ...scenario, printers };
}

/** Scenarios 11 and 12. */
export async function loseSiteLink(downMs: number): Promise<void> {
  const { cluster, observer, printers, run } = await startedWithSite(20, { servers: 1 });
  const tills = cluster.hostsOf('lisbon');
  const statuses = async () => {
    const catalog = await cluster.catalog();
    const of = (names: string[]) => [...new Set(names.map((name) => catalog[name]))];
    return [
      catalog.lisbon,
      ...of(tills.map(({ name }) => name)),
      ...of(printers.map((name) => `${name}/port`)),
    ];
  };
  expect(await statuses()).toEqual(['alive', 'alive', 'passing']);
  cluster.link('lisbon').isUp = false;
  await run(2 * minuteMs);
  expect(observer.told()).toEqual(['firing lisbon']);
  expect(observer.message('firing lisbon').seconds).toEqual(between(50, 66));
  expect(observer.logged(/^node\.failed/)[0]).toBe('node.failed lisbon');
  expect(await statuses()).toEqual(['failed', 'failed', 'stale']);

  for (const till of tills.slice(0, 3)) till.programs[0]!.isUp = false;
  await run(minuteMs);
  for (const till of tills.slice(0, 2)) till.programs[0]!.isUp = true;
  await run(downMs - 3 * minuteMs);
  cluster.link('lisbon').isUp = true;
  await run(3 * minuteMs);
  expect(observer.told().toSorted()).toEqual(['firing lisbon', 'firing till-3/shop', 'resolved lisbon']);
  const { text, seconds } = observer.message('resolved lisbon');
  expect(seconds - downMs / 1_000).toBeLessThan(75);
  for (const words of [/link was down/, /till-1\b.*shop|shop.*till-1\b/, /till-2\b.*shop|shop.*till-2\b/])
    expect(text).toMatch(words);
  expect(observer.logged(/^check\..*\/shop/).toSorted()).toEqual([
    'check.changed till-1/shop critical',
    'check.changed till-1/shop passing',
    'check.changed till-2/shop critical',
    'check.changed till-2/shop passing',
    'check.changed till-3/shop critical',
  ]);
  const { ObservedAt } = observer.event('check.changed till-1/shop critical');
  expect(observer.secondsAt(ObservedAt)).toEqual(between(119, 126));
  expect(await statuses()).toEqual(['alive', 'alive', 'passing']);
}
