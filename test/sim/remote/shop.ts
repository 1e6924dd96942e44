import { expect } from 'vitest';
import { apply, callLeader, targetOf } from '../system/applying.ts';
import { minuteMs, started } from './scenario.ts';

export const nightMs = 5 * minuteMs;
export async function startedShop(serverFile = {}, others = {}) {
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

/** `how` is `stop`, `power` or `link`. */
export async function spendNight(how: string): Promise<void> {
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
}
