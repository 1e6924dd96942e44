import { expect, test } from 'vitest';
import { TargetChecks } from '../../../../agent/local/applied/target-checks.ts';
import type { ParamsOf } from '../../../../proto/rpc/rpc.ts';
import { targetCheckId } from '../../../../proto/schema/constants.ts';
import { Reports } from '../../../../server/leader/targets/reports.ts';
import { every10s, FakeCheckTypes } from '../../../checks/fakes.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

test('a report of many targets reaches the leader in several requests', async () => {
  const clock = new VirtualClock();
  const reports = new Reports();
  const sizes: number[] = [];
  const call = async (_: string, report: ParamsOf<'targets.report'>) => {
    sizes.push(report.results.length);
    return { wantsAll: !reports.receive(report), index: 1 };
  };
  const targets = new TargetChecks({
    ...{ node: 'a', nodeId: 'id', runId: 'r', clock, checkTypes: new FakeCheckTypes(clock) },
    ...{ rpc: () => ({ call }) as never, onRun() {}, onIndex() {} },
  });
  const definition = every10s();
  const checks = Array.from({ length: 501 }, (_, at) => ({ target: `t${at}`, revision: 1, definition }));
  targets.set(checks, { bytesMax: 4_096, discard: false });
  void targets.report(new AbortController().signal);
  await clock.settleFor(30);
  expect(sizes).toEqual([500, 1]);
  expect(checks.filter(({ target }) => !reports.resultOf('a', target, definition.id, 1))).toEqual([]);
});

/** Assigns targets with one check each, and records when each run starts. Every run fails. */
function assigned(count: number, interval = '5m') {
  const clock = new VirtualClock();
  const runs: Array<{ id: string; ms: number }> = [];
  const beginMs = clock.nowMs();
  const run = async (_: unknown, { checkId }: { checkId: string }) => {
    runs.push({ id: checkId, ms: clock.nowMs() - beginMs });
    return { status: 'critical', output: '' };
  };
  const checkTypes = { classOf: () => 'network', load: async () => ({ run }) } as never;
  const ports = { node: 'a', nodeId: 'id', runId: 'r', clock, checkTypes, onRun() {}, onIndex() {} };
  const targets = new TargetChecks({ ...ports, rpc: () => ({}) as never });
  const definition = { ...every10s({ interval }), repeatAfterMs: 3_000 };
  const assign = (length: number) =>
    targets.set(
      Array.from({ length }, (_, at) => ({ target: `t${at}`, revision: 1, definition })),
      { bytesMax: 4_096, discard: false },
    );
  assign(count);
  const idOf = (at: number) => targetCheckId(`t${at}`, definition.id);
  const timesOf = (at: number) => runs.filter(({ id }) => id === idOf(at)).map(({ ms }) => ms);
  return { clock, targets, assign, idOf, timesOf };
}

test.each([
  [1, '5m', 2_000, 1],
  [30, '5m', 47_000, 5],
  [200, '5m', 47_000, 33],
  [30, '10s', 10_000, 20],
])(
  'the first runs of %i targets with interval %s come within %i ms, at most %i in 5 s, and are repeated on time',
  async (count, interval, withinMs, inFiveSecondsMax) => {
    const { clock, timesOf } = assigned(count, interval);
    await clock.settleFor(51_000);
    const all = Array.from({ length: count }, (_, at) => timesOf(at));
    const first = all.map((times) => times[0]!);
    expect(Math.max(...first)).toBeLessThanOrEqual(withinMs);
    const counts = first.map((from) => first.filter((ms) => ms >= from && ms < from + 5_000).length);
    expect(Math.max(...counts)).toBeLessThanOrEqual(inFiveSecondsMax);
    for (const [firstMs, repeatMs] of all) expect(repeatMs! - firstMs!).toBeCloseTo(3_000, -2);
  },
);

test('a recheck and a single new target do not wait for the first runs of other targets', async () => {
  const { clock, targets, assign, idOf, timesOf } = assigned(30);
  assign(31);
  targets.runner.recheck(idOf(29), 1);
  await clock.settleFor(2_000);
  expect([28, 29, 30].map((at) => timesOf(at).length)).toEqual([0, 1, 1]);
});
