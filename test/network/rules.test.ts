import { expect, test } from 'vitest';
import { checkFailures, checkProblemEvents, checkTransitions, type LoggedEvent, webCheck } from './rules.ts';
import { Truth } from './truth.ts';

function event(atMs: number, fields: Partial<LoggedEvent> = {}): LoggedEvent {
  return {
    Offset: 1,
    Time: new Date(atMs).toISOString(),
    ObservedAt: '',
    Kind: 'node.failed',
    Node: 'a1',
    Check: '',
    To: 'failed',
    Output: '',
    Evidence: null,
    Ref: 0,
    ...fields,
  };
}

test('a failure is accepted only while the host is cut from a majority of the servers', () => {
  const truth = new Truth();
  truth.cut(['a1'], ['s1'], 0);
  truth.cut(['s2'], ['a1'], 20_000);
  truth.repair(40_000);
  const problems = [10_000, 30_000, 50_000].map((atMs) => checkFailures([event(atMs)], truth).length);
  expect(problems).toEqual([1, 0, 1]);
  expect(checkFailures([event(30_000, { Node: 's1' })], truth)).toHaveLength(1);
});

test('a lost, repeated or wrongly dated change of a check is a problem', () => {
  const truth = new Truth();
  truth.checkChanges.push({ host: 'a1', status: 'critical', atMs: 0 });
  const late = event(9_000, { Kind: 'check.changed', Check: webCheck, To: 'critical' });
  const right = { ...late, ObservedAt: new Date(0).toISOString() };
  const problems = [[right], [], [right, right], [late]].map(
    (events) => checkTransitions(events, truth).length,
  );
  expect(problems).toEqual([0, 1, 1, 1]);
});

test('a problem must be about a host that was absent, and must be resolved once', () => {
  const truth = new Truth();
  truth.setRunning('a1', false, 0);
  const opened = event(9_000, { Kind: 'problem.opened', To: 'critical' });
  const resolved = event(20_000, { Kind: 'problem.resolved', To: 'passing', Offset: 2, Ref: 1 });
  const logs = [
    [opened, resolved],
    [opened],
    [opened, resolved, resolved],
    [{ ...opened, Node: 'a2' }, resolved],
  ];
  expect(logs.map((events) => checkProblemEvents(events, truth).length)).toEqual([0, 1, 1, 1]);
});
