/** An agent keeps the report of a cron job while its site has no link. */
import { expect, test } from 'vitest';
import { apply } from '../system/applying.ts';
import { startedWithJob } from './cron-job.ts';
import { minuteMs } from './scenario.ts';

test('a failed run is notified after the return of the site', async () => {
  const { cluster, observer, run, report } = await startedWithJob();
  await report('lisbon-1');
  cluster.link('lisbon').isUp = false;
  await run(3 * minuteMs);
  await report('lisbon-1', 'fail');
  expect(observer.told()).toEqual(['firing lisbon']);
  cluster.link('lisbon').isUp = true;
  await run(2 * minuteMs);
  expect(observer.told()).toEqual(['firing lisbon', 'resolved lisbon', 'firing backup/run']);
});

test('a job that had failed is notified again when its prune is undone', async () => {
  const { system, observer, run, report } = await startedWithJob();
  await report('r1', 'fail');
  await run(minuteMs / 2);
  await apply(system, {}, true);
  await run(minuteMs / 2);
  const before = observer.told();
  await apply(system, { cron_jobs: [{ name: 'backup', every: '1m', grace: '1h' }] });
  await run(minuteMs);
  expect(before).toEqual(['firing backup/run', 'resolved backup/run']);
  expect(observer.told()).toEqual([...before, 'firing backup/run']);
});
