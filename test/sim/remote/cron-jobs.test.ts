/** When a late cron job in a site is notified, and when its failed host or site is notified instead. */
import { expect, test } from 'vitest';
import { webhook } from './cluster.ts';
import { startedWithJob } from './cron-job.ts';
import { minuteMs } from './scenario.ts';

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

test('the receiver of a job is told about the site', async () => {
  const notify = { receivers: [webhook('ops')], routes: [{ match: { node: 'backup' }, receiver: 'ops' }] };
  const { cluster, observer, run, report } = await startedWithJob({}, { notify });
  await report('lisbon-1');
  cluster.link('lisbon').isUp = false;
  await run(3 * minuteMs);
  expect(observer.told()).toEqual(['firing lisbon']);
});
