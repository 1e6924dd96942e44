/** An agent keeps the report of a cron job while its site has no link. */
import { expect, test } from 'vitest';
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
