import { expect, test } from 'vitest';
import { TargetChecks } from '../../../../agent/local/fleet/target-checks.ts';
import type { ParamsOf } from '../../../../proto/rpc/rpc.ts';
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
