/** When a start period is over, only a new result is told. */
import { expect, test } from 'vitest';
import { type Route, Scenario } from '../../scenario.ts';

/** A new instance of `shop` is critical. No agent answers until `hasResult` is set. */
function starting(...routes: Route[]) {
  const run = new Scenario(...routes);
  const agent = { hasResult: false };
  run.isRechecked = () => agent.hasResult;
  run.restart();
  run.instance('a', 'critical');
  return { run, agent };
}

test('what passes in the run after its start period is not told, and has no events', () => {
  const { run } = starting({ receiver: 'ops', match: { kind: ['check', 'service'] } });
  run.seconds(62);
  expect(run.listed('check-a').withheld?.text).toBe('start period: rollcall waits for a new result');
  run.instance('a', 'passing');
  run.seconds(5);
  run.restart();
  run.seconds(60);
  expect(run.titles()).toEqual([]);
  expect(run.fsm.events.filter(({ Kind }) => /^(problem|alert)\./.test(Kind))).toEqual([]);
});

test('what still fails in that run is told', () => {
  const { run, agent } = starting();
  run.seconds(62);
  expect(run.titles()).toEqual([]);
  agent.hasResult = true;
  run.seconds(1);
  expect(run.titles()).toEqual(['ops shop on web is down']);
});

test('a leader that has not seen the start period waits for a new result too', () => {
  const { run, agent } = starting();
  run.withoutLeader(90);
  run.seconds(2);
  expect(run.titles()).toEqual([]);
  agent.hasResult = true;
  run.seconds(1);
  expect(run.titles()).toEqual(['ops shop on web is down']);
});

test('the old result is told in the end if no leader lasts until there is a new one', () => {
  const { run } = starting();
  for (let minute = 0; minute < 12; minute++) {
    run.restart();
    run.seconds(60);
  }
  expect(run.titles()).toEqual(['ops shop on web is down']);
});
