import { expect, test } from 'vitest';
import type { MethodRequest } from '../../../../../server/api/rpc/method.ts';
import { withFlapping } from '../../../../../server/api/rpc/methods/flapping.ts';
import { listedTitle } from '../../../../../server/notify/word/node-facts.ts';
import { listOpenProblems } from '../../../../../server/state/fsm/problems/list.ts';
import { silenceNodes } from '../../commands.ts';
import { Scenario } from '../../scenario.ts';

test('a list calls a check flapping while it passes, but not once it stays down during a silence', () => {
  const run = new Scenario();
  const { fsm } = run.fsm;
  const titles = () => {
    const request = {
      consensus: { fsm, raftNode: run.fsm },
      context: { clock: { wallMs: () => run.fsm.wallMs } },
    };
    return withFlapping(request as unknown as MethodRequest, listOpenProblems(fsm.state, run.fsm)).map(
      (problem) => listedTitle(fsm.state.catalog, problem).title,
    );
  };
  for (const status of ['critical', 'passing', 'critical', 'passing', 'critical', 'passing'] as const)
    run.disk(status, 20);
  expect(titles()).toEqual(['disk on web is flapping']);
  run.write(silenceNodes('web'));
  run.disk('critical', 20);
  expect(titles()).toEqual(['disk on web is flapping']);
  run.seconds(60);
  expect(titles()).toEqual(['disk on web is critical']);
});
