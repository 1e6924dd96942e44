import { expect, test } from 'vitest';
import { leaderClock } from '../../../../agent/link/servers/clock-offset.ts';
import { clockCheck } from '../../../../checks/types/clock.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import type { Rpc } from '../../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../../proto/runtime/host.ts';
import { context } from '../../../checks/real-host.ts';

/** A clock whose time the test sets. */
function handClock(wallMs: number): Clock & { pass(ms: number): void } {
  let passedMs = 0;
  return {
    nowMs: () => passedMs,
    wallMs: () => wallMs + passedMs,
    after: () => ({ cancel: () => {} }),
    pass: (ms) => {
      passedMs += ms;
    },
  };
}

test('the duration of the request does not change the offset', async () => {
  const clock = handClock(1_000_000);
  const rpc = {
    call: async () => {
      clock.pass(40);
      const wallMs = clock.wallMs() - 300;
      clock.pass(40);
      return { wallMs };
    },
  } as unknown as Rpc;
  expect(await leaderClock(rpc, clock).measure(1_000)).toEqual({ offsetMs: 300, certainMs: 260 });
});

test('the offset is null without a leader', async () => {
  const rpc = { call: () => Promise.reject(new ExpectedError('NO_LEADER')) } as unknown as Rpc;
  expect(await leaderClock(rpc, handClock(0)).measure(1_000)).toBeNull();
});

test.each([
  [0, [3_000, 2], { status: 'passing', output: 'Clock: 1.0 ms behind the leader' }],
  [0, [3_000, 2_000, 4_000], { status: 'passing', isInconclusive: true }],
  [1_500, [3_000, 2], { status: 'warning' }],
  [-4_000, [3_000], { status: 'warning', isInconclusive: false }],
  [60_000, [3_000], { status: 'critical' }],
])(
  'a clock that is %i ms ahead, with requests that wait %j ms, gives %j',
  async (aheadMs, waitsMs, result) => {
    const clock = handClock(1_000_000);
    const call = async () => {
      if (waitsMs.length === 0) throw new ExpectedError('TIMEOUT');
      clock.pass(waitsMs.shift()!);
      return { wallMs: clock.wallMs() - aheadMs };
    };
    const check = clockCheck(leaderClock({ call } as unknown as Rpc, clock));
    const spec = { type: 'clock', warningMs: 500, criticalMs: 5_000 } as const;
    expect(await check.run(spec, context({ timeoutMs: 10_000 }))).toMatchObject(result);
  },
);
