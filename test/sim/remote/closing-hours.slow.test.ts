/** Each way in which a shop can go dark for the night. */
import { expect, test } from 'vitest';
import { minuteMs } from './scenario.ts';
import { nightMs, spendNight, startedShop } from './shop.ts';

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
