import { expect, test } from 'vitest';
import { measureSuspends } from '../../../../agent/run/host/suspended-time.ts';

test('a suspend counts, but a clock that is set and the rounding of the uptime do not', () => {
  const time = { nowMs: 5_000, wallMs: 1e12, uptimeMs: 70_000 };
  const suspendedMs = measureSuspends(
    { nowMs: () => time.nowMs, wallMs: () => time.wallMs },
    () => time.uptimeMs,
  );
  const pass = (nowMs: number, wallMs: number, uptimeMs: number) => {
    time.nowMs += nowMs;
    time.wallMs += wallMs;
    time.uptimeMs += uptimeMs;
    return suspendedMs();
  };
  expect(pass(1_000, 3_601_000, 1_010)).toBe(0);
  expect(pass(1_000, 61_000, 61_000)).toBe(60_000);
  expect(pass(1_000, -3_600_000, 990)).toBe(60_000);
  expect(pass(1_000, 31_000, 31_000)).toBe(90_000);
});
