import { expect, test } from 'vitest';
import { Keepalive, keepaliveMs, missedPingsMax } from '../../../proto/rpc/keepalive.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';

function watch(answers: boolean) {
  const clock = new VirtualClock();
  const seen = { pings: 0, silentAtMs: 0 };
  const keepalive = new Keepalive(
    clock,
    () => {
      seen.pings += 1;
      if (answers) keepalive.received();
    },
    () => {
      seen.silentAtMs = clock.nowMs();
    },
  );
  return { clock, seen, keepalive };
}

test('a quiet peer that answers pings stays connected', () => {
  const { clock, seen } = watch(true);
  clock.runFor(100 * keepaliveMs);
  expect(seen.pings).toBeGreaterThan(40);
  expect(seen.silentAtMs).toBe(0);
});

test('a peer that does not answer pings is reported once', () => {
  const { clock, seen } = watch(false);
  clock.runFor(100 * keepaliveMs);
  expect(seen).toEqual({ pings: missedPingsMax, silentAtMs: (missedPingsMax + 2) * keepaliveMs });
});

test('any received frame counts as contact', () => {
  const { clock, seen, keepalive } = watch(false);
  for (let n = 0; n < 20; n++) {
    clock.runFor(3 * keepaliveMs);
    keepalive.received();
  }
  expect(seen.silentAtMs).toBe(0);
});

test('no pings are sent after the end', () => {
  const { clock, seen, keepalive } = watch(false);
  keepalive.stop();
  clock.runFor(100 * keepaliveMs);
  expect(seen.pings).toBe(0);
});
