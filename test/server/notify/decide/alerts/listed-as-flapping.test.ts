import { expect, test } from 'vitest';
import { runAtOnce } from '../../../../../proto/runtime/slices/scheduler.ts';
import { notifyConfigOf } from '../../../../../proto/schema/notify/settings.ts';
import type { MethodRequest } from '../../../../../server/api/rpc/method.ts';
import { withFlapping } from '../../../../../server/api/rpc/methods/flapping.ts';
import { notificationsOf } from '../../../../../server/notify/decide/withheld.ts';
import { listedTitle } from '../../../../../server/notify/word/node-facts.ts';
import { listOpenProblems } from '../../../../../server/state/fsm/problems/list.ts';
import { silenceNodes } from '../../commands.ts';
import { Scenario, settingsOf } from '../../scenario.ts';

function listed({ fsm: node }: Scenario) {
  const request = {
    consensus: { fsm: node.fsm, raftNode: node },
    context: { clock: { wallMs: () => node.wallMs } },
  };
  return withFlapping(request as unknown as MethodRequest, listOpenProblems(node.fsm.state, node));
}

function flapping(): Scenario {
  const run = new Scenario();
  for (const status of ['critical', 'passing', 'critical', 'passing', 'critical', 'passing'] as const)
    run.disk(status, 20);
  return run;
}

test('a list calls a check flapping while it passes, but not once it stays down during a silence', () => {
  const run = flapping();
  const titles = () => listed(run).map((problem) => listedTitle(run.fsm.fsm.state.catalog, problem).title);
  expect(titles()).toEqual(['disk on web is flapping']);
  run.write(silenceNodes('web'));
  run.disk('critical', 20);
  expect(titles()).toEqual(['disk on web is flapping']);
  run.seconds(60);
  expect(titles()).toEqual(['disk on web is critical']);
});

test('a list does not promise a new receiver a message while a flapping check passes', () => {
  const run = flapping();
  const problems = listed(run);
  const config = notifyConfigOf(settingsOf({ receiver: ['ops', 'boss'] }));
  const of = runAtOnce(notificationsOf(run.fsm.fsm.state, problems, config, run.fsm));
  expect(of(problems[0]!).withheld?.text).toBe('boss will be told if it fails again');
});
