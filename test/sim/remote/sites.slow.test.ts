/** Sites, and the loss of all remote agents. The numbers are those of the scenarios in README.md. */
import { expect, test } from 'vitest';
import { apply, callLeader, targetOf } from '../system/applying.ts';
import { type RemoteCluster, siteOf, webhook } from './cluster.ts';
import { between, minuteMs, started } from './scenario.ts';
import { loseSiteLink, startedWithSite } from './stories.ts';

test('11, 12: the link of a site with 12 hosts and 20 targets fails, and returns', () =>
  loseSiteLink(5 * minuteMs));

test('13: a site loses power, and one of its hosts stays off', async () => {
  const { cluster, observer, run } = await startedWithSite(0);
  const tills = cluster.hostsOf('lisbon');
  for (const till of tills) till.end('power');
  await run(2 * minuteMs);
  expect(observer.told()).toEqual(['firing lisbon']);
  observer.mark();
  for (const till of tills.slice(0, 11)) {
    till.start();
    await run(4_000);
  }
  await run(minuteMs);
  expect(observer.told()).toEqual(['resolved lisbon', 'firing till-12']);
  expect(observer.message('resolved lisbon').text).toMatch(/lost power/);
  expect(observer.message('firing till-12').seconds).toEqual(between(58, 70));
});

test('a site that is shut down is told once, also if one host may stay away for longer', async () => {
  const hosts = {
    quick: { site: 'lisbon', file: { missing_after: '1m' } },
    slow: { site: 'lisbon', file: { missing_after: '18m' } },
  };
  const { cluster, observer, run } = await started({ servers: 1, hosts });
  for (const host of cluster.remotes) host.shutDown();
  await run(20 * minuteMs);
  expect(observer.logged(/^node\.missing slow/)).toHaveLength(1);
  expect(observer.told()).toEqual(['firing lisbon']);
});

test('14: one host of a site dies', async () => {
  const { cluster, observer, run } = await startedWithSite(0);
  cluster.host('till-5').end('power');
  await run(80_000);
  expect([observer.logged(/^node\./), observer.told()]).toEqual([['node.failed till-5'], ['firing till-5']]);
  expect(observer.event('node.failed till-5')).toMatchObject({
    seconds: between(50, 65),
    Evidence: { Site: 'lisbon' },
  });
  expect(observer.message('firing till-5').text).toMatch(/11 (other )?hosts/);
});

test('one host of a site dies, and the NAT forgets the connections of the others just before the verdict', async () => {
  const { cluster, observer, run } = await startedWithSite(0);
  cluster.host('till-5').end('power');
  await run(43_000);
  cluster.link('lisbon').forget();
  await run(60_000);
  expect([observer.logged(/^node\./), observer.told()]).toEqual([['node.failed till-5'], ['firing till-5']]);
});

test('no host is notified when the link of its site returns just before the verdict', async () => {
  const { cluster, observer, run } = await started({ servers: 1, hosts: siteOf('lisbon', 6) });
  for (const seconds of [48, 50, 52, 54]) {
    cluster.link('lisbon').isUp = false;
    await run(seconds * 1_000);
    cluster.link('lisbon').isUp = true;
    await run(minuteMs);
  }
  expect(observer.told().filter((line) => !line.endsWith(' lisbon'))).toEqual([]);
});

test('15: a route that matches only the hosts of a site is told about the site', async () => {
  const notify = {
    routes: [
      { receiver: 'shops', match: { node: 'till-*' } },
      { receiver: 'others', match: { node: 'r*' } },
    ],
    receivers: [webhook('shops'), webhook('others')],
  };
  const { cluster, observer, run } = await startedWithSite(0, { servers: 1, serverFile: { notify } });
  cluster.link('lisbon').isUp = false;
  await run(2 * minuteMs);
  cluster.link('lisbon').isUp = true;
  await run(2 * minuteMs);
  expect([observer.told('shops'), observer.told('others')]).toEqual([
    ['firing lisbon', 'resolved lisbon'],
    [],
  ]);
});

test.each([
  ['15s', 1, 25],
  ['60s', 12, 70],
])(
  'a host with failed_after %s that keeps answering for %d s and is silent for %d s does not hide a dead host of its site',
  async (failed_after, upSeconds, downSeconds) => {
    const hosts = {
      dead: { site: 'lisbon' },
      stolen: { site: 'lisbon', file: { remote: { failed_after } } },
    };
    const { cluster, observer, run } = await started({ servers: 1, hosts });
    const link = cluster.link('lisbon');
    cluster.host('dead').end('power');
    link.isUp = false;
    await run(70_000);
    const toldAfter: boolean[] = [];
    for (let count = 1; count <= 4; count++) {
      link.isUp = true;
      while (observer.logged(/^node\.recovered lisbon/).length < count) await run(1_000);
      await run(upSeconds * 1_000);
      link.isUp = false;
      await run(downSeconds * 1_000);
      toldAfter.push(observer.told().includes('firing dead'));
    }
    expect(toldAfter).toEqual([false, false, true, true]);
    expect(observer.told().filter((line) => !line.endsWith(' lisbon'))).toEqual(['firing dead']);
  },
);

const faultsOfServers: Record<string, (cluster: RemoteCluster) => () => void> = {
  'reverse proxy fails': ({ proxy }) => {
    proxy.host.kill();
    return () => proxy.start();
  },
  'reverse proxy hangs': ({ proxy }) => {
    proxy.host.pause();
    return () => proxy.host.resume();
  },
  'link to the internet fails': ({ internet }) => {
    internet.isServersLinkUp = false;
    return () => {
      internet.isServersLinkUp = true;
    };
  },
};

test.each(Object.keys(faultsOfServers))("17: the servers' %s", async (fault) => {
  const hosts = { ...siteOf('lisbon', 3), ...siteOf('porto', 3), r1: {} };
  const { cluster, system, observer, run } = await started({ servers: 1, hosts });
  const repair = faultsOfServers[fault]!(cluster);
  await run(5 * minuteMs);
  expect(observer.told()).toEqual([expect.stringMatching(/^firing \S*_server_remote$/)]);
  expect(observer.messages.at(-1)).toMatchObject({ severity: 'critical' });
  expect(observer.message(observer.told()[0]!).seconds).toBeLessThan(75);
  repair();
  await run(3 * minuteMs);
  expect(observer.told().slice(1)).toEqual([expect.stringMatching(/^resolved \S*_server_remote$/)]);
  for (const name of ['lisbon', 'lisbon-1', 'r1']) {
    const query = { kind: 'node', name, sinceWallMs: 0, dayStartsWallMs: [] } as const;
    const { figures } = await callLeader(system, 'availability.read', query);
    expect(figures, name).toMatchObject({ downMs: 0, unknownMs: between(3.5 * minuteMs, 6.5 * minuteMs) });
  }
});

test('17: a site that is still dark when the servers are reachable again is notified then', async () => {
  const hosts = { ...siteOf('lisbon', 2), ...siteOf('porto', 2), r1: {} };
  const { cluster, observer, run } = await started({ servers: 1, hosts });
  cluster.internet.isServersLinkUp = false;
  await run(2 * minuteMs);
  for (const host of cluster.hostsOf('porto')) host.end('power');
  observer.mark();
  cluster.internet.isServersLinkUp = true;
  await run(100_000);
  expect(observer.told().filter((line) => !line.includes('_server_remote'))).toEqual(['firing porto']);
});

test('19: a website stays passing while one of the three agents that check it has no link', async () => {
  const { cluster, system, observer, run } = await started({ hosts: { r1: {}, r2: {}, r3: {} } });
  const from = { agents: 3, select: { node: ['r1', 'r2', 'r3'] } };
  await apply(system, { targets: [targetOf(system, 'website', { from })] });
  await run(20_000);
  expect(system.devices.checkers('website', cluster.remotes, 6_000)).toHaveLength(3);
  observer.mark();
  const setLink = (name: string, isUp: boolean) => {
    cluster.link(name).isUp = isUp;
    system.devices.blocked[isUp ? 'delete' : 'add'](cluster.host(name));
  };
  setLink('r1', false);
  await run(5 * minuteMs);
  // With the old results of r1, these would be a majority.
  system.devices.blocked.add(cluster.host('r2'));
  await run(10_000);
  setLink('r1', true);
  await run(minuteMs);
  expect(observer.everything().filter((line) => line.includes('website'))).toEqual([]);
  system.devices.set('website', false);
  await run(20_000);
  expect(observer.told()).toContain('firing website/port');
});
