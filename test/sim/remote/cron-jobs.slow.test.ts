/** Cron jobs that report from a site or through a remote host. */
import { expect, test } from 'vitest';
import { startedWithJob } from './cron-job.ts';
import { minuteMs } from './scenario.ts';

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
