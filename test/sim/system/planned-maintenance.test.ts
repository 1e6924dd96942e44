import { expect, test } from 'vitest';
import { about, minuteMs } from './clock-scenario.ts';
import { startedForPlans } from './planned-maintenance.ts';

test('planned maintenance is no down time, and what still fails at its end is notified', async () => {
  const { clock, devices, plan, recorded, told } = await startedForPlans();
  await plan('a1', { startWallMs: clock.wallMs() + 10_000, durationMs: 50_000 });
  await clock.settleFor(15_000);
  for (const name of ['db', 'app']) devices.set(name, false);
  await clock.settleFor(44_000);
  expect(told()).toEqual({});
  await clock.settleFor(11_000);
  expect(told()).toEqual({ 'a1 db': about(minuteMs), 'service db': about(minuteMs) });
  expect(await recorded()).toMatchObject({
    a1: { down: 0, maintenance: 5 },
    db: { down: 1, maintenance: 5 },
  });
});
