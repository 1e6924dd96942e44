/** A shop with two tills, a printer, a router and a cron job closes, and opens again or does not. */
import { expect, test } from 'vitest';
import { apply, callLeader, targetOf } from '../system/applying.ts';
import { siteOf, webhook } from './cluster.ts';
import { minuteMs, started } from './scenario.ts';

const nightMs = 5 * minuteMs;
const everything = { node: '', service: '', check: '', tag: '', labels: {} };
const silenceOf = (match: object, more = {}) => ({
  ...{ id: 'night', by: 'ann', reason: 'closed', startWallMs: null, durationMs: nightMs, recurring: null },
  match: { ...everything, ...match },
  ...more,
});

async function startedShop(serverFile = {}, others = {}) {
  const services = [{ name: 'pos', min_passing: 2, check: { tcp: 'drawer:80', interval: '10s' } }];
  const till = { site: 'lisbon', services: ['pos'], file: { missing_after: '2m', services } };
  const context = await started({
    servers: 1,
    hosts: { 'till-1': till, 'till-2': till, ...others },
    serverFile,
  });
  const { cluster, system, observer } = context;
  system.devices.add('drawer');
  const slow = { interval: '10s' };
  await apply(system, {
    targets: [
      targetOf(system, 'printer', { from: { select: { node: 'till-*' } } }, slow),
      targetOf(system, 'scale', { from: { site: 'lisbon' } }, slow),
      targetOf(system, 'router', { depends_on: [{ node: 'lisbon' }] }, slow),
    ],
    cron_jobs: [{ name: 'sync', every: '1m', grace: '20s' }],
  });
  const secret = (await callLeader(system, 'cron.secrets', {})).secrets[0]![1];
  const tills = [cluster.host('till-1'), cluster.host('till-2')] as const;
  const job = { isRunning: true };
  const run = async (durationMs: number) => {
    for (let leftMs = durationMs; leftMs > 0; leftMs -= 10_000) {
      const report = { secret, body: '', runId: '', isPost: false, signal: 'success' } as const;
      if (job.isRunning && tills[0].up) void tills[0].api?.cronReports.submit(report);
      await context.run(10_000);
    }
  };
  const switchOff = async (how: string) => {
    for (const host of tills) {
      if (how === 'link') cluster.link('lisbon').isUp = false;
      else if (how === 'stop' || (how === 'mixed' && host === tills[0])) host.stop();
      else host.end('power');
      await context.run(how === 'one by one' ? 70_000 : 3_000);
    }
    system.devices.set('router', false);
  };
  const switchOn = (count = 2) => {
    cluster.link('lisbon').isUp = true;
    system.devices.set('router', true);
    for (const host of tills.slice(0, count)) if (!host.up) host.start();
  };
  const close = (durationMs = nightMs) =>
    callLeader(system, 'agent.maintenance', {
      node: 'lisbon',
      service: '',
      enable: true,
      reason: 'closed',
      durationMs,
    });
  await run(20_000);
  observer.mark();
  return { ...context, run, job, switchOff, switchOn, close };
}

test.each(['stop', 'power', 'link'])('a night sends nothing and is no down time: %s', async (how) => {
  const { system, observer, run, switchOff, switchOn, close, job } = await startedShop();
  const { wallMs: sinceWallMs } = await callLeader(system, 'leader.time', {});
  await close();
  await switchOff(how);
  job.isRunning = false;
  await run(4 * minuteMs);
  const { problems } = await callLeader(system, 'problems.list', {});
  expect(problems.filter(({ isExpected }) => !isExpected)).toEqual([]);
  switchOn();
  await run(100_000);
  job.isRunning = true;
  await run(minuteMs);
  expect(observer.told()).toEqual([]);
  const { rows } = await callLeader(system, 'availability.report', {
    ...{ site: 'lisbon', names: [], text: '', offset: 0, limit: null },
    ...{ sinceWallMs, untilWallMs: null, dayStartsWallMs: [], withIncidents: false },
    kind: '',
  });
  expect(
    rows
      .map(({ name, figures }) => [name, figures.downMs, Math.round(figures.maintenanceMs / minuteMs)])
      .sort(),
  ).toEqual(
    ['lisbon', 'pos', 'printer', 'router', 'scale', 'sync', 'till-1', 'till-2'].map((name) => [name, 0, 5]),
  );
});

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

test('a site whose hosts are shut down is not healthy and is one message, although a laptop runs', async () => {
  const laptop = { site: 'lisbon', file: { remote: { sleeps: true } } };
  const { cluster, system, observer, run, switchOff, switchOn } = await startedShop({}, { laptop });
  await switchOff('stop');
  await run(100_000);
  expect(await cluster.catalog()).toMatchObject({ 'lisbon/serfHealth': 'warning' });
  expect(observer.told()).toEqual([]);
  await run(minuteMs);
  expect(observer.message('firing lisbon').text).toContain(
    'All 2 hosts of site lisbon were shut down and have not returned: till-1, till-2.',
  );
  const { problems } = await callLeader(system, 'problems.list', {});
  expect(problems.filter(({ causes }) => causes.length === 0).map(({ node }) => node)).toEqual(['lisbon']);
  switchOn();
  await run(90_000);
  expect(observer.told()).toEqual(['firing lisbon', 'resolved lisbon']);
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
