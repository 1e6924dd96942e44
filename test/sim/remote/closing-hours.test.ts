/** A shop with two tills, a printer, a router and a cron job closes, and opens again or does not. */
import { expect, test } from 'vitest';
import { minuteMs } from './scenario.ts';
import { spendNight, startedShop } from './shop.ts';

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
