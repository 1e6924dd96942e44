/**
 * HTTP proxies, and what the log and `rollcall doctor` say about proxies. The numbers are those of the
 * scenarios in README.md.
 */
import { expect, test } from 'vitest';
// The agent imports this when it needs it, and virtual time does not wait for `import()`.
import '../../../agent/run/doctor/diagnose.ts';
import { refusalHeader } from '../../../proto/remote/upgrade.ts';
import { type RemoteCluster, siteOf } from './cluster.ts';
import { proxySecrets } from './http-proxy.ts';
import { between, minuteMs, started } from './scenario.ts';
import { RemoteTruth } from './truth.ts';

/**
 * What the doctor of a running agent says about its connection. Its other examinations are of the real host.
 */
async function findings(cluster: RemoteCluster, name: string): Promise<string[]> {
  const diagnosis = cluster.host(name).api!.diagnose();
  await cluster.run(0);
  await cluster.run(10_000);
  const { Findings } = await diagnosis;
  for (const secret of proxySecrets) expect(JSON.stringify(Findings)).not.toContain(secret);
  return Findings.filter(({ Subject }) => Subject === 'servers').map(
    ({ Status, Message, Advice }) => `${Status}: ${Message} ${Advice}`,
  );
}

const connected = expect.stringMatching(/^passing: Connected to the server s1/);

test.each(['reverse proxy', 'HTTP proxy'])(
  '6: the doctor reports that the %s ends connections at the same age, until that has stopped',
  async (kind) => {
    const { cluster, observer, run } = await started({ servers: 1, hosts: { r1: { usesHttpProxy: true } } });
    const proxy = kind === 'HTTP proxy' ? cluster.httpProxies.get('r1')! : cluster.proxy;
    for (const seconds of [15, 40, 70, 100]) {
      await run(seconds * 1_000);
      proxy.reload();
    }
    await run(15_000);
    expect(await findings(cluster, 'r1')).toEqual([connected]);
    proxy.ageMsMax = minuteMs;
    proxy.reload();
    await run(4 * minuteMs);
    proxy.ageMsMax = null;
    await run(80_000);
    expect(await findings(cluster, 'r1')).toEqual([
      connected,
      expect.stringMatching(
        /^warning: \d of the last \d+ connections were closed after about (59 s|1 m).* Raise its limit/,
      ),
    ]);
    await run(11 * minuteMs);
    expect(await findings(cluster, 'r1')).toEqual([connected]);
    expect(observer.everything()).toEqual([]);
  },
);

test('21: a site works through an HTTP proxy that restarts, and is one problem while the proxy refuses the password', async () => {
  const site = Object.entries(siteOf('lisbon', 3)).map(([name, host]) => [
    name,
    { ...host, usesHttpProxy: true },
  ]);
  const { cluster, observer, run } = await started({
    servers: 1,
    hosts: { r1: {}, ...Object.fromEntries(site) },
  });
  const proxy = cluster.httpProxies.get('lisbon-1')!;
  expect(proxy.connections).toHaveLength(3);
  proxy.host.kill();
  await run(30_000);
  proxy.start();
  await run(70_000);
  expect(observer.everything()).toEqual([]);

  const { password } = proxy;
  proxy.password = 'another';
  proxy.reload();
  cluster.host('lisbon-1').programs[0]!.isUp = false;
  await run(2 * minuteMs);
  expect(observer.told()).toEqual(['firing lisbon']);
  proxy.password = password;
  await run(2 * minuteMs);
  expect(observer.told().sort()).toEqual(['firing lisbon', 'firing lisbon-1/shop', 'resolved lisbon']);
});

test('22: data that a closed tunnel delivers late counts as contact, for the servers and for the checker', async () => {
  const { cluster, system, observer, run } = await started({
    servers: 1,
    hosts: { r1: { usesHttpProxy: true }, r2: {} },
  });
  const truth = new RemoteTruth(cluster, true);
  truth.start();
  const proxy = cluster.httpProxies.get('r1')!;
  cluster.link('r1').isUp = false;
  await run(25_000);
  proxy.status = 403;
  proxy.reload();
  cluster.link('r1').isUp = true;
  const repairedMs = system.clock.nowMs();
  await run(55_000);
  expect(observer.told()).toEqual([]);

  const { fromMs } = truth.hostsOf('r1')[0]!.silent.list.at(-1)!;
  expect(fromMs).toBeGreaterThan(repairedMs);
  await run(fromMs + 65_000 - system.clock.nowMs());
  expect(observer.told()).toEqual(['firing r1']);
});

test.each([
  [407, {}, /CONNECT request failed: the proxy [\d.]+:3128 answered 407.*put the right user and password/i],
  [
    302,
    { server: 'nginx', location: 'https://sso.test/' },
    /upgrade failed: nginx at rollcall.* 302 .*sso\.test.*follow no redirect/,
  ],
  [
    200,
    { server: 'portal', 'content-type': 'text/html' },
    /upgrade failed: portal at .*login page.*exempt this URL/,
  ],
  [
    426,
    { [refusalHeader]: 'missing-upgrade' },
    /upgrade failed: the remote port .*dropped the header Upgrade.*proxy_set_header/,
  ],
])(
  '22: after the status %i, the doctor and the log say which step failed, who answered and what to change',
  async (status, headers, expected) => {
    const { cluster, system, run } = await started({ servers: 1, hosts: { r1: { usesHttpProxy: true } } });
    if (status === 407) cluster.httpProxies.get('r1')!.status = status;
    else Object.assign(cluster.proxy, { status, headers });
    cluster.proxy.reload();
    await run(5 * minuteMs);
    expect(cluster.link('r1').dials).toEqual(between(30, 120));
    expect(system.timeline.filter((line) => line.includes('r1 logs') && expected.test(line)).length).toEqual(
      between(1, 10),
    );
    expect(await findings(cluster, 'r1')).toEqual([expect.stringMatching(expected)]);
  },
);
