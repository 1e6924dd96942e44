/** Each way in which a shop can go dark for the night, and each way to declare its closing hours. */
import { expect, test } from 'vitest';
import { callLeader } from '../system/applying.ts';
import { siteOf, webhook } from './cluster.ts';
import { minuteMs, started } from './scenario.ts';
import { nightMs, spendNight, startedShop } from './shop.ts';

const everything = { node: '', service: '', check: '', tag: '', labels: {} };
const silenceOf = (match: object, more = {}) => ({
  ...{ id: 'night', by: 'ann', reason: 'closed', startWallMs: null, durationMs: nightMs, recurring: null },
  match: { ...everything, ...match },
  ...more,
});

test.each(['power', 'link'])('a night sends nothing and is no down time: %s', spendNight);

test.each(['stop', 'mixed', 'one by one'])('a shop that opens late is one incident: %s', async (how) => {
  const { observer, run, switchOff, switchOn, close } = await startedShop();
  await close();
  await switchOff(how);
  await run(nightMs + 2 * minuteMs);
  expect(observer.message('firing lisbon').seconds).toBeGreaterThanOrEqual(nightMs / 1_000);
  switchOn();
  await run(90_000);
  expect(observer.told()).toEqual(['firing lisbon', 'resolved lisbon']);
});

test('a site whose hosts are shut down is not healthy and is one message after that of its service, although a laptop runs', async () => {
  const laptop = { site: 'lisbon', file: { remote: { sleeps: true } } };
  const { cluster, system, observer, run, switchOff, switchOn } = await startedShop({}, { laptop });
  await switchOff('stop');
  await run(100_000);
  expect(await cluster.catalog()).toMatchObject({ 'lisbon/serfHealth': 'warning' });
  expect(observer.told()).toEqual(['firing pos']);
  await run(minuteMs);
  expect(observer.message('firing lisbon').text).toContain(
    'All 2 hosts of site lisbon were shut down and have not returned: till-1, till-2.',
  );
  const { problems } = await callLeader(system, 'problems.list', {});
  expect(problems.filter(({ causes }) => causes.length === 0).map(({ node }) => node)).toEqual(['lisbon']);
  switchOn();
  await run(90_000);
  expect(observer.told()).toEqual(['firing pos', 'firing lisbon', 'resolved pos', 'resolved lisbon']);
});

test.each([{ node: 'lisbon' }, { labels: { site: 'lis*' } }])(
  'the silence %j and a route cover the whole site',
  async (match) => {
    const routes = [
      { match: { site: 'lisbon', severity: 'critical' }, receiver: 'ops' },
      { match: { site: '!lisbon' }, receiver: 'others' },
    ];
    const { system, observer, run, job } = await startedShop({
      notify: { receivers: [webhook('ops'), webhook('others')], routes },
    });
    const silence = silenceOf(match, { durationMs: 110_000 });
    expect(await callLeader(system, 'silence.put', { silence })).toMatchObject({ nodes: 7 });
    system.devices.set('drawer', false);
    system.devices.set('printer', false);
    job.isRunning = false;
    await run(100_000);
    expect(observer.told()).toEqual([]);
    await run(30_000);
    expect(observer.told('ops').sort()).toEqual(
      ['printer/port', 'sync/run', 'till-1/service:pos', 'till-2/service:pos'].map(
        (name) => `firing ${name}`,
      ),
    );
    expect(observer.told('others')).toEqual([]);
  },
);

test('closing hours repeat, join each other, end with their silence, and do not blame the servers', async () => {
  const sites = ['shop-a', 'shop-b', 'shop-c'];
  const hosts = Object.assign({}, ...sites.map((site) => siteOf(site, 1)));
  const { cluster, system, observer, run } = await started({ servers: 1, hosts });
  const add = (id: string, cron: string) => {
    const times = { id, durationMs: minuteMs, recurring: { cron, timezone: 'UTC', endWallMs: null } };
    return callLeader(system, 'silence.put', {
      silence: silenceOf({ labels: { site: 'shop-*' } }, times),
      isMaintenance: true,
    });
  };
  await add('even', '*/2 * * * *');
  await run(4 * minuteMs);
  expect(observer.logged(/^maintenance\.started shop-a/)).toHaveLength(2);
  await add('odd', '1-59/2 * * * *');
  await run(65_000);
  observer.mark();
  for (const host of cluster.remotes) host.end('power');
  await run(150_000);
  expect([observer.logged(/^maintenance/), observer.told()]).toEqual([[], []]);
  const opening = callLeader(system, 'agent.maintenance', {
    node: 'shop-a',
    service: '',
    enable: false,
    reason: '',
  });
  await expect(opening).rejects.toThrow('is in its closing hours');
  for (const id of ['even', 'odd']) await callLeader(system, 'silence.remove', { id });
  await run(20_000);
  expect(observer.told().sort()).toEqual(sites.map((site) => `firing ${site}`));
});

test('a shop with `missing_after: never` that does not open is notified', async () => {
  const hosts = { till: { site: 'lisbon', file: { missing_after: 'never' } } };
  const { cluster, system, observer, run } = await started({ servers: 1, hosts });
  const silence = silenceOf({ labels: { site: 'lisbon' } }, { durationMs: 11 * minuteMs });
  await callLeader(system, 'silence.put', { silence, isMaintenance: true });
  await run(5_000);
  cluster.host('till').stop();
  await run(12 * minuteMs);
  cluster.host('till').start();
  await run(minuteMs);
  expect(observer.told()).toEqual(['firing lisbon', 'resolved lisbon']);
});

test('a failed site also stands for the job of a till that was shut down just before', async () => {
  const { observer, run, switchOff, switchOn } = await startedShop();
  await switchOff('mixed');
  await run(200_000);
  switchOn();
  await run(90_000);
  // The service has too few instances from the shutdown on, a minute before the site fails.
  expect(observer.told()).toEqual(['firing pos', 'firing lisbon', 'resolved pos', 'resolved lisbon']);
});

test('a service that lacks a stopped till is notified if the site keeps answering', async () => {
  const { cluster, observer, run } = await startedShop();
  cluster.host('till-2').stop();
  await run(80_000);
  expect(observer.told()).toEqual(['firing pos']);
});

test('a night sends nothing and is no down time', () => spendNight('stop'));

test('a till and a job that do not return with the shop are notified, and the shop is not', async () => {
  const { observer, run, switchOff, switchOn, close, job } = await startedShop();
  await switchOff('stop');
  await run(30_000);
  await close(3 * minuteMs);
  job.isRunning = false;
  await run(170_000);
  switchOn(1);
  await run(150_000);
  expect(observer.told().sort()).toEqual(['firing sync/run', 'firing till-2']);
});
