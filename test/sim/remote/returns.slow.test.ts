/**
 * What the servers say when a host or its site returns after the agent was killed, stopped, paused or
 * suspended.
 */
import { expect, test } from 'vitest';
import { siteOf } from './cluster.ts';
import { between, minuteMs, started } from './scenario.ts';

test('the recovery of a site says what has happened to each agent', async () => {
  const { cluster, observer, run } = await started({ servers: 1, hosts: siteOf('lisbon', 2) });
  cluster.host('lisbon-1').end('kill');
  cluster.host('lisbon-2').pause();
  await run(80_000);
  cluster.host('lisbon-1').start();
  cluster.host('lisbon-2').resume();
  await run(30_000);
  expect(observer.message('resolved lisbon').text).toMatch(
    /^On 1 host, the agent crashed or was killed. On 1 host, the agent was paused./,
  );
});

test.each([
  ['stop', 5_000, 'agent_restarted', 'On 1 host, the agent was stopped and started again.'],
  ['shutDown', 35_000, 'host_rebooted', '1 host was shut down or rebooted in order.'],
] as const)(
  'a %s %i ms after the link has failed is told at the return',
  async (how, afterMs, Absence, text) => {
    const { cluster, observer, run } = await started({ servers: 1, hosts: siteOf('lisbon', 1) });
    cluster.link('lisbon').isUp = false;
    await run(afterMs);
    cluster.host('lisbon-1')[how]();
    await run(80_000);
    cluster.link('lisbon').forget();
    cluster.link('lisbon').isUp = true;
    cluster.host('lisbon-1').start();
    await run(30_000);
    expect(observer.event('node.recovered lisbon-1').Evidence).toMatchObject({ Absence });
    expect(observer.message('resolved lisbon').text).toMatch(new RegExp(`^${text}`));
  },
);

test('a restart of the agent does not explain a longer failure of its link', async () => {
  const { cluster, observer, run } = await started({ servers: 1, hosts: siteOf('lisbon', 1) });
  cluster.link('lisbon').isUp = false;
  cluster.host('lisbon-1').end('kill');
  await run(2_000);
  cluster.host('lisbon-1').start();
  await run(90_000);
  cluster.link('lisbon').isUp = true;
  await run(30_000);
  expect(observer.event('node.recovered lisbon-1').Evidence).toBeNull();
  expect(observer.message('resolved lisbon').text).toContain('It is not known why 1 host did not answer.');
});

test.each(['closed', 'silent'])(
  'agents whose connection is %s connect once more to say that they stop',
  async (how) => {
    // With a long `failed_after`, up to 20 s pass between the ordinary attempts to connect.
    const options = { site: 'lisbon', file: { remote: { failed_after: '10m' } } };
    const hosts = Object.fromEntries(Object.keys(siteOf('lisbon', 6)).map((name) => [name, options]));
    const { cluster, observer, run } = await started({ servers: 1, hosts });
    if (how === 'closed') cluster.proxy.reload();
    else {
      cluster.link('lisbon').forget();
      cluster.proxy.status = 503;
      await run(58_000);
      cluster.proxy.status = null;
    }
    await run(100);
    for (const host of cluster.remotes) host.stop();
    await run(10_000);
    expect(observer.logged(/^node\./).sort()).toEqual(cluster.remotes.map(({ name }) => `node.left ${name}`));
  },
);

test('a change that a laptop could not send before it was suspended is logged with its true time', async () => {
  const { cluster, observer, run } = await started({ servers: 1 });
  const [laptop] = await cluster.enroll({ laptop: { file: { remote: { sleeps: true } } } });
  const { hostPorts } = laptop!;
  let suspendedMs = 0;
  laptop!.hostPorts = (process) => ({ ...hostPorts(process), suspendedMs: () => suspendedMs });
  laptop!.start();
  await run(2 * minuteMs);
  observer.mark();
  cluster.link('laptop').isUp = false;
  laptop!.programs[0]!.isUp = false;
  await run(10_000);
  laptop!.pause();
  await run(40_000);
  suspendedMs = 40_000;
  laptop!.host.advanceMonotonicClock(-suspendedMs);
  cluster.link('laptop').isUp = true;
  laptop!.resume();
  await run(20_000);
  expect(observer.secondsAt(observer.event('check.changed laptop/shop critical').ObservedAt)).toEqual(
    between(0, 7),
  );
});

test('a failing check stays a problem if the leave of an earlier run arrives after the next start', async () => {
  const { cluster, observer, run } = await started({ servers: 1, hosts: siteOf('lisbon', 2) });
  const host = cluster.host('lisbon-1');
  host.programs[0]!.isUp = false;
  await run(2 * minuteMs);
  cluster.link('lisbon').isUp = false;
  host.stop();
  // TCP then repeats the leave just after the new run has compared its checks.
  await run(10_000);
  cluster.link('lisbon').isUp = true;
  host.start();
  await run(2 * minuteMs);
  expect(observer.event('node.left lisbon-1')).toBeDefined();
  expect((await cluster.catalog())['lisbon-1/shop']).toBe('critical');
  expect(observer.told()).toEqual(['firing lisbon-1/shop']);
});
