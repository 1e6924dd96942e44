/**
 * Faults of links, NAT, proxies, names and servers that must fail no remote host. The numbers are those of
 * the scenarios in README.md.
 */
import { expect, test } from 'vitest';
import { type RemoteCluster, sharedName, siteOf } from './cluster.ts';
import { between, dayMs, minuteMs, started } from './scenario.ts';
import { reconnectAtOnce, useBadLink } from './stories.ts';

const hosts = { r1: {}, ...siteOf('lisbon', 3) };
const ofRemoteHosts = /r1|lisbon|_server_remote/;

/** Lets the program of `r1` fail, and returns the seconds until the servers have logged that. */
async function secondsToReport(cluster: RemoteCluster): Promise<number> {
  cluster.observer.mark();
  cluster.host('r1').programs[0]!.isUp = false;
  await cluster.run(80_000);
  return cluster.observer.event('check.changed r1/shop critical').seconds;
}

test('4: a link is down for 30 s and returns with a new address, and a check that failed meanwhile has its true time', async () => {
  const { cluster, observer, run } = await started({ hosts });
  const links = [cluster.link('r1'), cluster.link('lisbon')];
  for (const link of links) link.isUp = false;
  await run(5_000);
  cluster.host('r1').programs[0]!.isUp = false;
  await run(25_000);
  for (const link of links) {
    link.changeAddress();
    link.isUp = true;
  }
  await run(80_000);
  expect(observer.logged()).toEqual(['check.changed r1/shop critical']);
  expect(observer.secondsAt(observer.event('check.changed r1/shop critical').ObservedAt)).toEqual(
    between(5, 11),
  );
  expect(observer.told()).toEqual(['firing r1/shop']);
});

test.each([true, false])(
  '5: a NAT forgets a connection and drops its packets (direct: %s)',
  async (isDirect) => {
    const { cluster, observer, run } = await started({ servers: 1, hosts, isDirect });
    cluster.link('r1').forget();
    cluster.link('lisbon').forget();
    expect(await secondsToReport(cluster)).toBeLessThan(25);
    observer.mark();
    // Linux gives up on the old connections after 15 minutes.
    await run(16 * minuteMs);
    expect(observer.everything()).toEqual([]);
  },
);

test('6: the reverse proxy reloads, and cuts connections after 60 s, or after 30 s without data', async () => {
  const patient = { file: { remote: { failed_after: '10m' } } };
  const { cluster, observer, run } = await started({ servers: 1, hosts: { ...hosts, patient } });
  const { proxy } = cluster;
  proxy.idleMsMax = 30_000;
  for (let count = 0; count < 5; count++) {
    proxy.reload();
    await run(15_000);
  }
  await run(3 * minuteMs);
  expect(proxy.cuts).toBe(0);
  proxy.ageMsMax = minuteMs;
  proxy.reload();
  await run(5 * minuteMs);
  expect(proxy.cuts).toBeGreaterThanOrEqual(4 * Object.keys(hosts).length);
  expect(observer.everything()).toEqual([]);
});

test.each([true, false])('7: the servers restart one by one (direct: %s)', async (isDirect) => {
  const { system, observer, run } = await started({ hosts, isDirect });
  for (const [index, server] of system.servers.entries()) {
    if (index === 0) server.stop();
    else server.end(index === 1 ? 'kill' : 'power');
    await run(15_000);
    server.start();
    await run(10_000);
  }
  await run(70_000);
  expect(observer.everything().filter((line) => ofRemoteHosts.test(line))).toEqual([]);
});

test.each([true, false])(
  '7: the leader is killed, and its hosts report at once (direct: %s)',
  async (isDirect) => {
    const { cluster, system, observer, run } = await started({ hosts: siteOf('lisbon', 12), isDirect });
    for (const host of cluster.hostsOf('lisbon')) host.programs[0]!.isUp = false;
    system.leader!.end('kill');
    await run(20_000);
    const delays = cluster.hostsOf('lisbon').map(({ name }) => {
      const { seconds, ObservedAt } = observer.event(`check.changed ${name}/shop critical`);
      return seconds - observer.secondsAt(ObservedAt);
    });
    // A new connection takes nine round trips of 150 ms, and each 502 of the proxy three more.
    expect(Math.max(...delays)).toBeLessThan(4);
  },
);

test('7: the only server is off for 10 minutes', async () => {
  const { cluster, observer, run } = await started({ servers: 1, hosts: { ...hosts, r2: {}, r3: {} } });
  cluster.host('s1').end('power');
  await run(10 * minuteMs);
  cluster.host('s1').start();
  await run(2 * minuteMs);
  expect(observer.everything().filter((line) => ofRemoteHosts.test(line))).toEqual([]);
});

test('7: a server that starts before the others does not call an enrolled host unknown', async () => {
  const { cluster, run } = await started({ hosts });
  for (const name of ['s1', 's2', 's3']) cluster.host(name).end('power');
  cluster.host('s1').start();
  await run(minuteMs);
  const log = cluster.system.timeline.join('\n');
  expect(log).toContain('cannot verify r1 until it has a leader');
  expect(log).not.toContain('does not know r1');
});

test.each(['hangs', 'is cut off from the other servers'])('9: the server of an agent %s', async (fault) => {
  const { cluster, system, observer, run } = await started({ hosts });
  const { proxy } = cluster;
  const server = system.leader!;
  const { choose } = proxy;
  proxy.choose = () => server.host.site;
  proxy.reload();
  await run(15_000);
  expect(proxy.connections).toEqual(Object.keys(hosts).map(() => server.host.site));
  proxy.choose = choose;
  if (fault === 'hangs') server.pause();
  else system.split([server]);
  expect(await secondsToReport(cluster)).toBeLessThan(55);
  expect(observer.logged(ofRemoteHosts).filter((line) => line.startsWith('node.'))).toEqual([]);
});

test('9: without a leader an agent dials one server at a time, and finds the majority that forms later', async () => {
  const { cluster, system, observer, run } = await started({ hosts, isDirect: true });
  const [s1, s2] = system.servers;
  system.split([s1!]);
  const repair = system.split([s2!]);
  await run(minuteMs);
  cluster.link('r1').dials = 0;
  await run(2 * minuteMs);
  expect(cluster.link('r1').dials).toEqual(between(12, 30));
  repair();
  expect(await secondsToReport(cluster)).toBeLessThan(40);
  expect(observer.logged(ofRemoteHosts).filter((line) => line.startsWith('node.'))).toEqual([]);
});

test('10: 60 agents reconnect at once through one reverse proxy', () => reconnectAtOnce(60));

test('20: the name of the servers gets a new address', async () => {
  const { cluster, observer } = await started({ servers: 1, hosts });
  cluster.proxy.host.crash('all');
  cluster.addProxy(sharedName);
  expect(await secondsToReport(cluster)).toBeLessThan(35);
  expect(observer.logged()).toEqual(['check.changed r1/shop critical']);
});

test('20: DNS is not up when the host boots', async () => {
  const { cluster, observer, run } = await started({ servers: 1, hosts });
  cluster.host('r1').shutDown();
  await run(10_000);
  cluster.link('r1').hasDns = false;
  cluster.host('r1').start();
  await run(2 * minuteMs);
  observer.mark();
  cluster.link('r1').hasDns = true;
  await run(20_000);
  expect(observer.event('node.joined r1').seconds).toBeLessThan(12);
});

test.each([false, true])(
  '20: DNS fails, and the connection breaks (HTTP proxy: %s)',
  async (usesHttpProxy) => {
    const { cluster } = await started({ servers: 1, hosts: { r1: { usesHttpProxy } } });
    cluster.link('r1').hasDns = false;
    cluster.proxy.reload();
    expect(await secondsToReport(cluster)).toBeLessThan(15);
    expect(cluster.observer.logged()).toEqual(['check.changed r1/shop critical']);
  },
);

test('an agent uses the URLs that the servers send, and never forgets remote.urls', async () => {
  const file = { remote: { urls: ['https://s1.example.com'] } };
  const { cluster, observer, run } = await started({ isDirect: true, hosts: { r1: { file } } });
  const { unreachable } = cluster.internet;
  const [s1, s2, s3] = cluster.system.servers.map(({ host }) => host);
  unreachable.add(s1!);
  await run(90_000);
  unreachable.clear();
  unreachable.add(s2!).add(s3!);
  await run(90_000);
  expect(observer.everything()).toEqual([]);
});

test('23: no host fails on a link with a round trip of 800 ms and 5 % loss', () => useBadLink(10 * minuteMs));

test('an idle agent exchanges less than 5 MB a day, with an estimate for the headers', async () => {
  const { cluster, run } = await started({ servers: 1, hosts: { r1: {} } });
  cluster.link('r1').bytes = 0;
  await run(20 * minuteMs);
  expect(cluster.link('r1').bytes * (dayMs / (20 * minuteMs))).toEqual(between(1_000_000, 5_000_000));
});
