/**
 * What is left of the failure of a site when some of its hosts do not return, or when an operator has planned
 * the failure.
 */
import { expect, test } from 'vitest';
import { apply, callLeader, targetOf } from '../system/applying.ts';
import { siteOf } from './cluster.ts';
import { minuteMs, started } from './scenario.ts';

async function startedWithPrinter() {
  const context = await started({ servers: 1, hosts: siteOf('lisbon', 2) });
  const { system, run } = context;
  const from = { agents: 2, select: { meta: { site: 'lisbon' } } };
  await apply(system, { targets: [targetOf(system, 'printer', { from })] });
  await run(10_000);
  return context;
}

test('a healthy target passes at once when its site returns without one of its two agents', async () => {
  const { cluster, observer, run } = await startedWithPrinter();
  cluster.link('lisbon').isUp = false;
  await run(80_000);
  expect(await cluster.catalog()).toMatchObject({ 'printer/port': 'stale' });
  cluster.host('lisbon-1').end('power');
  cluster.link('lisbon').isUp = true;
  await run(2 * minuteMs);
  const passedTime = observer.events.findLast(({ Node, To }) => Node === 'printer' && To === 'passing')!.Time;
  expect(observer.secondsAt(passedTime) - observer.event('node.recovered lisbon').seconds).toBeLessThan(10);
  expect(observer.told()).toEqual(['firing lisbon', 'resolved lisbon', 'firing lisbon-1']);
});

test('the hosts and targets behind a failed site count as problems only while the site does', async () => {
  const { cluster, system, run } = await startedWithPrinter();
  const countedWith = async (enable: boolean) => {
    await callLeader(system, 'agent.maintenance', { node: 'lisbon', service: '', enable, reason: 'router' });
    await run(2_000);
    const { problems } = await callLeader(system, 'problems.list', {});
    return problems.flatMap(({ node, isExpected }) => (isExpected ? [] : node)).sort();
  };
  cluster.link('lisbon').isUp = false;
  await run(80_000);
  expect(await countedWith(true)).toEqual([]);
  expect(await countedWith(false)).toEqual(['lisbon', 'lisbon-1', 'lisbon-2', 'printer']);
});

test('a target that was critical before its site failed is in maintenance with the site, but is not caused by it', async () => {
  const { cluster, system, run } = await startedWithPrinter();
  system.devices.set('printer', false);
  await run(20_000);
  await callLeader(system, 'agent.maintenance', {
    node: 'lisbon',
    service: '',
    enable: true,
    reason: 'router',
  });
  cluster.link('lisbon').isUp = false;
  await run(80_000);
  const { problems } = await callLeader(system, 'problems.list', {});
  expect(problems.filter(({ node }) => node === 'printer')).toMatchObject([
    { isExpected: true, status: 'stale', causes: [] },
  ]);
});

test.each(['site', 'servers'])(
  'a host that had failed alone does not keep its site failed after a failure of the link of the %s',
  async (link) => {
    const hosts = { ...siteOf('lisbon', 2), r1: {}, r2: {} };
    const { cluster, system, observer, run } = await started({ servers: 1, hosts });
    const setLink = (isUp: boolean) => {
      if (link === 'site') cluster.link('lisbon').isUp = isUp;
      else cluster.internet.isServersLinkUp = isUp;
    };
    cluster.host('lisbon-1').end('power');
    await run(80_000);
    setLink(false);
    await run(80_000);
    expect(await cluster.catalog()).toMatchObject({ lisbon: 'failed' });
    cluster.host('lisbon-2').end('power');
    await callLeader(system, 'node.retire', { node: 'lisbon-2' });
    setLink(true);
    await run(2 * minuteMs);
    const { problems } = await callLeader(system, 'problems.list', {});
    expect(problems).toMatchObject([{ node: 'lisbon-1', isExpected: false, notified: ['ops'] }]);
    const subject = link === 'site' ? 'lisbon' : 's1/_server_remote';
    expect(observer.told()).toEqual(['firing lisbon-1', `firing ${subject}`, `resolved ${subject}`]);

    observer.mark();
    cluster.host('lisbon-1').start();
    await run(30_000);
    expect(await cluster.catalog()).toMatchObject({ lisbon: 'alive' });
    cluster.link('lisbon').isUp = false;
    await run(80_000);
    expect(observer.told()).toEqual(['resolved lisbon-1', 'firing lisbon']);
  },
);

test('maintenance of a host that does not answer is refused, and does not begin when the host returns', async () => {
  const { cluster, system, run } = await started({ servers: 1, hosts: siteOf('lisbon', 2) });
  const node = 'lisbon-1';
  const enable = () =>
    callLeader(system, 'agent.maintenance', { node, service: '', enable: true, reason: 'repair' });
  const listed = async () => (await callLeader(system, 'maintenance.list', { node })).rows;
  cluster.host(node).pause();
  await run(5_000);
  const refusal = await enable().catch((error: unknown) => error);
  cluster.host(node).resume();
  await run(30_000);
  expect(await listed()).toEqual([]);
  expect(refusal).toMatchObject({ message: `no server has a connection to the agent of ${node}` });
  await enable();
  await run(2_000);
  expect(await listed()).toMatchObject([{ reason: 'repair' }]);
});
