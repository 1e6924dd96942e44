/** Cron jobs that report from a site or through a remote host. */
import { expect, test } from 'vitest';
import { apply, callLeader } from '../system/applying.ts';
import { siteOf, webhook } from './cluster.ts';
import { minuteMs, started } from './scenario.ts';

/** The job `backup` is late 70 s after its last report. */
async function startedWithJob(job: object = {}, serverFile = {}) {
  const context = await started({ servers: 1, hosts: { ...siteOf('lisbon', 2), r1: {} }, serverFile });
  const { cluster, system, run } = context;
  await apply(system, { cron_jobs: [{ name: 'backup', every: '1m', grace: '10s', ...job }] });
  const secret = (await callLeader(system, 'cron.secrets', {})).secrets[0]![1];
  const fields = { secret, body: '', runId: '', isPost: false };
  const report = async (host: string, signal: 'success' | 'fail' = 'success') => {
    void cluster.host(host).api!.cronReports.submit({ ...fields, signal });
    await run(2_000);
  };
  return { ...context, report, fields };
}

test.each([0, 65_000])(
  'a job that runs on is not notified if its site fails %i ms after a report',
  async (waitMs) => {
    const { cluster, observer, run, report } = await startedWithJob();
    await report('lisbon-1');
    await run(waitMs);
    cluster.link('lisbon').isUp = false;
    await run(3 * minuteMs);
    expect(await cluster.catalog()).toMatchObject({ 'backup/run': 'critical' });
    await report('lisbon-1');
    cluster.link('lisbon').isUp = true;
    await run(minuteMs);
    expect(observer.told()).toEqual(['firing lisbon', 'resolved lisbon']);
  },
);

test.each(['missing', 'failed'])(
  'a run that is %s is notified after the return of the site',
  async (result) => {
    const { cluster, observer, run, report } = await startedWithJob();
    await report('lisbon-1');
    cluster.link('lisbon').isUp = false;
    await run(3 * minuteMs);
    if (result === 'failed') await report('lisbon-1', 'fail');
    expect(observer.told()).toEqual(['firing lisbon']);
    cluster.link('lisbon').isUp = true;
    await run(2 * minuteMs);
    expect(observer.told()).toEqual(['firing lisbon', 'resolved lisbon', 'firing backup/run']);
  },
);

test('a late job is notified while its remote host answers', async () => {
  const { observer, run, report } = await startedWithJob();
  await report('r1');
  await run(2 * minuteMs);
  expect(observer.told()).toEqual(['firing backup/run']);
});

test('a late job waits behind its failed host', async () => {
  const { cluster, observer, run, report } = await startedWithJob();
  await report('r1');
  cluster.host('r1').end('power');
  await run(3 * minuteMs);
  expect(observer.told()).toEqual(['firing r1']);
});

test('a job waits behind the site in its metadata until it reports a failure', async () => {
  const { cluster, observer, run, report } = await startedWithJob({ meta: { site: 'lisbon' } });
  cluster.link('lisbon').isUp = false;
  await run(3 * minuteMs);
  expect(observer.told()).toEqual(['firing lisbon']);
  await report('s1', 'fail');
  await run(minuteMs);
  expect(observer.told()).toEqual(['firing lisbon', 'firing backup/run']);
});

test('a remote host holds back no job that has moved, or that the host may not report', async () => {
  const { cluster, observer, run, report, fields } = await startedWithJob();
  await report('r1');
  await report('s1');
  const ping = { ...fields, signal: 'start', sender: 'x', sequence: 1, ageMs: 0, isDelayed: false } as const;
  const refusals = [
    { ...ping, secret: '', job: 'backup', remoteHost: 'r1' },
    { ...ping, remoteHost: 'lisbon-1' },
  ].map((params) =>
    cluster
      .host('r1')
      .api!.rpc.call('cron.ping', params)
      .catch((error: unknown) => error),
  );
  await run(2_000);
  expect(await Promise.all(refusals)).toMatchObject([
    { code: 'PERMISSION_DENIED' },
    { code: 'PERMISSION_DENIED' },
  ]);
  cluster.host('r1').end('power');
  await run(3 * minuteMs);
  expect(observer.told().sort()).toEqual(['firing backup/run', 'firing r1']);
});

test('the receiver of a job is told about the site', async () => {
  const notify = { receivers: [webhook('ops')], routes: [{ match: { node: 'backup' }, receiver: 'ops' }] };
  const { cluster, observer, run, report } = await startedWithJob({}, { notify });
  await report('lisbon-1');
  cluster.link('lisbon').isUp = false;
  await run(3 * minuteMs);
  expect(observer.told()).toEqual(['firing lisbon']);
});
