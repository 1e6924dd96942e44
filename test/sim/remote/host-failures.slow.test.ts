/**
 * When a remote host has failed, has left or is back. The numbers are those of the scenarios in README.md.
 */
import { expect, test } from 'vitest';
import { between, dayMs, minuteMs, started } from './scenario.ts';
import { closeLaptop } from './stories.ts';

const hosts = { r1: {}, r2: {} };

test.each([
  ['1: a host without a site loses power', true],
  ['2: a host loses power behind a proxy that keeps its connection open', false],
])('%s, and fails after 50 to 65 s', async (_, isDirect) => {
  const { cluster, observer, run } = await started({ hosts, isDirect });
  cluster.host('r1').end('power');
  await run(90_000);
  const { seconds, Evidence } = observer.event('node.failed r1');
  const { LastContact, Server, Site } = Evidence as Record<string, string>;
  expect(seconds).toEqual(between(50, 65));
  expect(observer.secondsAt(LastContact!)).toEqual(between(-11, 1));
  expect([Server, Site]).toEqual([expect.stringMatching(/^s\d$/), '']);
  expect(observer.message('firing r1').seconds).toEqual(between(50, 66));
  expect(await cluster.catalog()).toMatchObject({ r1: 'failed', 'r1/serfHealth': 'critical', r2: 'alive' });
  cluster.host('r1').start();
  await run(20_000);
  expect(observer.logged(/^node\./)).toEqual(['node.failed r1', 'node.recovered r1']);
  expect(observer.event('node.recovered r1').Evidence).toEqual({
    Absence: 'host_crashed',
    // The time counts from the last contact, which is up to 10 s before the power cut.
    AbsentMs: between(89_000, 102_000),
  });
  expect(observer.told()).toEqual(['firing r1', 'resolved r1']);
  expect(observer.message('resolved r1').text).toMatch(/lost power/);
});

test('the last contact dates a power cut of an idle host that is too short for a failure', async () => {
  const { cluster, observer, run } = await started({ servers: 1, hosts: { r1: {} } });
  await run(5 * minuteMs);
  cluster.host('r1').end('power');
  await run(35_000);
  cluster.host('r1').start();
  await run(20_000);
  expect(observer.logged(/^node\./)).toEqual(['node.failed r1', 'node.recovered r1']);
  expect(observer.event('node.recovered r1').Evidence).toEqual({
    Absence: 'host_crashed',
    AbsentMs: between(35_000, 46_000),
  });
});

test.each(['the same', 'another'])(
  'a host that returns to %s server says why it was gone, while the proxy keeps its old connection open',
  async (which) => {
    const { cluster, system, observer, run } = await started({ hosts: { r1: {} } });
    const leader = system.leader!;
    cluster.proxy.choose = () => leader.host.site;
    cluster.proxy.reload();
    await run(15_000);
    cluster.host('r1').end('power');
    await run(65_000);
    if (which === 'another') cluster.proxy.choose = (all) => all.find((each) => each !== leader.host.site)!;
    observer.mark();
    cluster.host('r1').start();
    await run(20_000);
    expect(observer.event('node.recovered r1')).toMatchObject({
      seconds: between(0, 7),
      Evidence: { Absence: 'host_crashed' },
    });
  },
);

test('old data that a proxy delivers late does not bring a dead host back', async () => {
  const file = { remote: { failed_after: '15s' } };
  const { cluster, observer, run } = await started({ servers: 1, hosts: { r1: { file } } });
  cluster.internet.unreachable.add(cluster.host('s1').host);
  await run(3_000);
  cluster.host('r1').end('power');
  await run(14_000);
  cluster.internet.unreachable.clear();
  await run(minuteMs);
  expect(observer.logged(/^node\./)).toEqual(['node.failed r1']);
});

test('a killed agent fails no sooner than a dead host, and after its own failed_after', async () => {
  const { cluster, observer, run } = await started({
    hosts: { ...hosts, quick: { file: { remote: { failed_after: '15s' } } } },
  });
  for (const name of ['r1', 'quick']) cluster.host(name).end('kill');
  await run(70_000);
  expect(observer.event('node.failed quick').seconds).toEqual(between(12, 20));
  expect(observer.event('node.failed r1').seconds).toEqual(between(50, 65));
});

test('3: an orderly reboot is not notified, but a host that does not return from it is missing', async () => {
  const file = { missing_after: '2m' };
  const { cluster, observer, run } = await started({ servers: 1, hosts: { r1: { file }, r2: { file } } });
  for (const host of cluster.remotes) host.shutDown();
  await run(90_000);
  cluster.host('r1').start();
  await run(20_000);
  expect(observer.logged(/^node\.\w+ r1/)).toEqual(['node.left r1', 'node.joined r1']);
  expect(observer.event('node.left r1').seconds).toBeLessThan(3);
  expect(observer.event('node.joined r1').Evidence).toMatchObject({ Absence: 'host_rebooted' });
  expect(observer.told()).toEqual([]);
  await run(30_000);
  expect(observer.logged(/^node\.\w+ r2/)).toEqual(['node.left r2', 'node.missing r2']);
  expect(observer.event('node.missing r2').seconds).toEqual(between(120, 130));
  expect(observer.told()).toEqual(['firing r2']);
});

test('8: a host that dies while the only server is off fails failed_after after there is a leader again', async () => {
  const { cluster, observer, run } = await started({ servers: 1, hosts });
  cluster.host('s1').end('power');
  await run(10_000);
  cluster.host('r1').end('power');
  await run(2 * minuteMs);
  cluster.host('s1').start();
  while (cluster.system.leader === undefined) await run(100);
  observer.mark();
  await run(80_000);
  expect(observer.logged(/^node\.\w+ r/)).toEqual(['node.failed r1']);
  expect(observer.event('node.failed r1').seconds).toEqual(between(59, 65));
  const { Earliest = '', Latest = '' } = observer.event('node.failed r1').Estimate ?? {};
  expect(Date.parse(Latest) - Date.parse(Earliest)).toBeGreaterThan(3 * minuteMs);
});

test('8: a host that dies during an election fails at most failed_after after it', async () => {
  const { cluster, system, observer, run } = await started({ hosts });
  system.leader!.end('power');
  cluster.host('r1').end('power');
  while (system.leader === undefined) await run(100);
  observer.mark();
  await run(80_000);
  expect(observer.logged(/^node\.\w+ r/)).toEqual(['node.failed r1']);
  expect(observer.event('node.failed r1').seconds).toEqual(between(45, 65));
});

test.each(['transfer', 'kill'])(
  'with a new leader every 40 s (%s), a dead host is told within three times failed_after',
  async (how) => {
    const { cluster, system, observer, run } = await started({ hosts });
    cluster.host('r1').end('power');
    await run(10_000);
    for (let round = 0; round < 5; round++) {
      const leader = system.leader!;
      if (how === 'kill') leader.end('kill');
      else system.transferLeadership(system.servers[(system.servers.indexOf(leader) + 1) % 3]!);
      await run(5_000);
      if (how === 'kill') leader.start();
      await run(35_000);
      expect(system.leader).not.toBe(leader);
    }
    expect(observer.logged(/^node\.\w+ r/)).toEqual(['node.failed r1']);
    expect(observer.message('firing r1').seconds).toBeLessThan(180);
  },
);

test('a pause of the only server does not count as silence of its hosts', async () => {
  const { cluster, observer, run } = await started({ servers: 1, hosts });
  cluster.host('s1').pause();
  await run(3 * minuteMs);
  cluster.host('s1').resume();
  await run(80_000);
  expect(observer.logged(/ r\d/)).toEqual([]);
});

test('18: a laptop that is closed for a while leaves and joins, and nobody is notified', () =>
  closeLaptop(10 * minuteMs));

test('24: a host that boots with its clock in 1970 connects', async () => {
  const { cluster, system, observer, run } = await started({ servers: 1, hosts });
  const host = cluster.host('r1');
  host.shutDown();
  await run(20_000);
  host.host.shiftWallClock(-system.clock.wallMs());
  host.start();
  await run(20_000);
  host.programs[0]!.isUp = false;
  await run(80_000);
  expect(observer.logged(/^node\./)).toEqual(['node.left r1', 'node.joined r1']);
  expect(observer.secondsAt(observer.event('check.changed r1/shop critical').ObservedAt)).toEqual(
    between(40, 46),
  );
  expect(observer.told()).toContain('firing r1/shop');
  // By the clock of the host, no certificate is valid yet.
  await run(5 * minuteMs);
  expect(observer.logged(/_agent_certificate/)).toEqual([]);
});

/** Lets `r1` be without power for that long, and starts it. */
async function startAfter(days: number) {
  const running = await started({ servers: 1, hosts });
  const { cluster, system, run } = running;
  cluster.host('r1').end('power');
  await run(70_000);
  for (const each of [...system.hosts, ...cluster.remotes]) each.host.shiftWallClock(days * dayMs);
  cluster.host('s1').host.advanceMonotonicClock(days * dayMs);
  await run(2 * minuteMs);
  cluster.host('r1').start();
  await run(30_000);
  return running;
}

test('24: a host that was off for 5 months connects, and renews its expired certificate', async () => {
  const { cluster, system } = await startAfter(150);
  expect(await cluster.catalog()).toMatchObject({ r1: 'alive', 'r1/shop': 'passing' });
  const { untilWallMs } = cluster.host('r1').certificate!.validity();
  expect((untilWallMs - system.clock.wallMs()) / dayMs).toEqual(between(179, 180));
});

test('24: a host whose certificate expired more than a year ago is refused, and is told to enroll', async () => {
  const { cluster, system } = await startAfter(400);
  expect((await cluster.catalog()).r1).not.toBe('alive');
  expect(system.timeline).toContainEqual(
    expect.stringMatching(/r1 logs: .*a year after their expiry.*rollcall enroll/),
  );
});

test('25: of two copies of a virtual machine behind one NAT, the first keeps its node, even when it fails', async () => {
  const { cluster, system, observer, run } = await started({ hosts });
  const copy = system.newHost('r1', false);
  const ends: string[] = [];
  system.onEnd = (host, error) => {
    ends.push(`${host === copy ? 'copy' : host.name}: ${error?.message}`);
    // As systemd does.
    host.host.kill();
    system.clock.after(2_000, () => host.start());
  };
  copy.host.disk.copyFrom(cluster.host('r1').host.disk);
  copy.programs = [{ name: 'shop', port: 80, isUp: false }];
  await cluster.install(copy, {});
  copy.start();
  for (let round = 0; round < 4; round++) {
    await run(45_000);
    // Both copies then connect at the same time.
    cluster.proxy.reload();
  }
  await run(20_000);
  expect(observer.logged(/^node\.|shop/)).toEqual([]);
  expect(await cluster.catalog()).toMatchObject({ r1: 'alive', 'r1/_agent_name_conflict': 'warning' });
  expect(ends.filter((text) => !text.startsWith('copy'))).toEqual([]);
  expect([...ends, ...system.timeline].join('\n')).toMatch(/rollcall enroll/);
  observer.mark();
  cluster.host('r1').end('power');
  await run(3 * minuteMs);
  expect(observer.logged(/^node\.|shop/)).toEqual(['node.failed r1']);
  expect(observer.told()).toEqual(['firing r1']);
});
