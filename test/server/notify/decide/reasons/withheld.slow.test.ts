import { expect, test, vi } from 'vitest';
import { Scenario } from '../../scenario.ts';

test('a parent service with 600 failed instances withholds its consequences, and is read once for all of them', () => {
  const run = new Scenario({ receiver: 'ops', match: { node: 'web' } });
  for (let n = 0; n < 600; n++) run.instance('a', 'critical', `db-${n}`);
  const definition = { DependsOn: [{ Service: 'shop' }], StartPeriodMs: 0 };
  for (const id of ['x', 'y', 'z']) run.check(id, { status: 'critical', definition });
  const reads = vi.spyOn(run.fsm.fsm.state.catalog, 'nodesWithService');
  run.seconds(15);
  expect(run.titles()).toEqual([]);
  // Saving the result of the first pass raises the Raft index, so the second pass reads the service again.
  expect(reads).toHaveBeenCalledTimes(2);
});
