/** What a site holds back besides its hosts, and what an operator can do with a site. */
import { expect, test } from 'vitest';
import { apply, callLeader, targetOf } from '../system/applying.ts';
import { siteOf, webhook } from './cluster.ts';
import { minuteMs, started } from './scenario.ts';

test.each(['site', 'servers'])(
  'a target that is rarely checked is not notified when the link of the %s returns',
  async (link) => {
    const hosts = { ...siteOf('lisbon', 4), r1: {}, r2: {} };
    const { cluster, system, observer, run } = await started({ servers: 1, hosts });
    const from = { select: { meta: { site: 'lisbon' } } };
    const names = ['printer-1', 'printer-2', 'printer-3'];
    await apply(system, {
      targets: names.map((name) => targetOf(system, name, { from }, { interval: '5m' })),
    });
    await run(minuteMs);
    const setLink = (isUp: boolean) => {
      if (link === 'site') cluster.link('lisbon').isUp = isUp;
      else cluster.internet.isServersLinkUp = isUp;
    };
    setLink(false);
    await run(3 * minuteMs);
    expect(await cluster.catalog()).toMatchObject({ 'printer-1/port': 'stale' });
    setLink(true);
    await run(6 * minuteMs);
    const subject = link === 'site' ? 'lisbon' : 's1/_server_remote';
    expect(observer.told()).toEqual([`firing ${subject}`, `resolved ${subject}`]);
    expect(await cluster.catalog()).toMatchObject({ 'printer-1/port': 'passing' });
  },
);

test('the receivers of its services and targets are told about a site, also if the leader changes meanwhile', async () => {
  const routes = [
    { receiver: 'pos', match: { service: 'pos' } },
    { receiver: 'printers', match: { node: 'printer' } },
  ];
  const notify = { routes, receivers: [webhook('pos'), webhook('printers')] };
  const till = { site: 'lisbon', services: ['pos'], file: { services: [{ name: 'pos' }] } };
  const { cluster, system, observer, run } = await started({
    hosts: { a: till, b: till },
    serverFile: { notify },
  });
  await apply(system, {
    targets: [targetOf(system, 'printer', { from: { select: { meta: { site: 'lisbon' } } } })],
  });
  await run(30_000);
  const restartLeader = async () => {
    const leader = system.leader!;
    leader.end('power');
    await run(5_000);
    leader.start();
  };
  cluster.link('lisbon').isUp = false;
  await run(50_000);
  await restartLeader();
  await run(2 * minuteMs);
  cluster.link('lisbon').isUp = true;
  while ((await cluster.catalog()).lisbon !== 'alive') await run(500);
  await restartLeader();
  await run(2 * minuteMs);
  for (const receiver of ['pos', 'printers'])
    expect(observer.told(receiver).filter((line) => line.includes('lisbon') || !/ s\d/.test(line))).toEqual([
      'firing lisbon',
      'resolved lisbon',
    ]);
});

test('a site can be acknowledged, and put into maintenance', async () => {
  const { cluster, system, observer, run } = await started({ servers: 1, hosts: siteOf('lisbon', 2) });
  const failAndReturn = async (meanwhile: () => Promise<unknown>) => {
    cluster.link('lisbon').isUp = false;
    await run(80_000);
    await meanwhile();
    await run(5_000);
    cluster.link('lisbon').isUp = true;
    await run(2 * minuteMs);
  };
  await failAndReturn(() =>
    callLeader(system, 'notify.acknowledge', {
      incident: '',
      node: 'lisbon',
      check: '',
      by: 'ann',
      signature: null,
    }),
  );
  await callLeader(system, 'agent.maintenance', {
    node: 'lisbon',
    service: '',
    enable: true,
    reason: 'new router',
  });
  await failAndReturn(async () => {});
  expect(observer.told()).toEqual(['firing lisbon', 'acknowledged lisbon', 'resolved lisbon']);
});
