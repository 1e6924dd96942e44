/**
 * The service `shop` has an instance with the labels of its team on `web`, and one with other labels on
 * `app`, which sorts first.
 */

import { expect, test } from 'vitest';
import { KnownProblems, problemAt } from '../../../../../server/notify/decide/reconcile/known-problems.ts';
import { registeredSubjects } from '../../../../../server/notify/decide/routing/instance-subjects.ts';
import { allRows } from '../../../../../server/state/fsm/problems/state.ts';
import { silence } from '../../commands.ts';
import { type Route, Scenario } from '../../scenario.ts';

function failBoth(...routes: Route[]): Scenario {
  const run = new Scenario(...routes);
  for (const status of ['passing', 'critical'] as const) {
    for (const [node, team] of Object.entries({ web: 'shop', app: 'other' })) {
      if (status === 'passing') run.instance('a', status, node, { tags: [team], meta: { team } });
      run.check('check-a', { serviceId: 'a', status, definition: { Labels: { team } } }, node);
    }
  }
  return run;
}

const kind = 'service';
const down = ['ops shop is down'];

test.each([{ labels: { team: 'shop' } }, { meta: { team: 'shop' } }, { tag: 'shop' }, { tag: '!other' }])(
  'the problem of a service matches the route %j if any instance does',
  (match) => {
    const run = failBoth({ receiver: 'ops', match: { kind, ...match } });
    run.seconds(4);
    expect(run.sent[0]?.alerts[0]?.labels.team).toBe('shop');
    expect(run.titles()).toEqual(down);
  },
);

test('one instance must match all keys of a route', () => {
  const run = failBoth({ receiver: 'ops', match: { kind, tag: 'shop', labels: { team: 'other' } } });
  run.seconds(10);
  expect(run.titles()).toEqual([]);
});

test('a failed instance that was deregistered still selects its route', () => {
  const run = failBoth({ receiver: 'ops', match: { kind, labels: { team: 'shop' } }, delay: '2m' });
  run.seconds(70);
  run.record({ kind: 'service.remove', service: 'a' });
  run.seconds(60);
  expect(run.titles()).toEqual(down);
});

test('a deregistered instance keeps the labels of its first check, although another check has failed', () => {
  const run = failBoth({ receiver: 'ops', match: { kind, labels: { team: 'first' } }, delay: '2m' });
  run.check('a-first', { serviceId: 'a', status: 'passing', definition: { Labels: { team: 'first' } } });
  run.seconds(70);
  run.record({ kind: 'service.remove', service: 'a' });
  run.seconds(60);
  expect(run.titles()).toEqual(down);
});

test('the instances are matched again after a change of labels, but not after a change of health', () => {
  const run = failBoth({ receiver: 'ops', match: { kind, labels: { team: 'new' } } });
  run.seconds(10);
  const { fsm } = run.fsm;
  const problems = new KnownProblems();
  for (const row of allRows(fsm.state)) problems.set(row);
  const problem = problemAt(fsm.state, fsm.state.problems.get('')!.get('shop')!, run.fsm);
  const before = problems.routedInstances([], fsm.state, problem);
  const report = (team: string) =>
    run.check('check-a', {
      serviceId: 'a',
      status: 'critical',
      output: 'new',
      definition: { Labels: { team } },
    });
  report('shop');
  run.disk('critical', 10);
  expect(problems.routedInstances([], fsm.state, problem)).toBe(before);
  expect(run.titles()).toEqual([]);
  report('new');
  run.seconds(4);
  expect(run.titles()).toEqual(down);
});

test('one instance cannot move the problem of its service to a slower route', () => {
  const run = failBoth(
    { receiver: 'ops', match: { tag: 'other' }, delay: '1h' },
    { receiver: 'ops', match: { kind } },
  );
  run.seconds(4);
  expect(run.titles()).toEqual(down);
});

test('the tag of one instance does not put its service under a silence', () => {
  const run = failBoth({ receiver: 'ops', match: { kind } });
  run.write(silence('s', { tag: 'other' }));
  run.seconds(4);
  expect(run.titles()).toEqual(down);
});

test.each([
  ['web', []],
  ['app', down],
])('a crash loop on web, whose instances are removed, during a silence for %s: %j', (node, told) => {
  const run = new Scenario({ receiver: 'ops', match: { kind } });
  run.instance('a', 'passing');
  run.seconds(100);
  run.write(silence('s', { node, service: 'shop' }));
  for (let count = 0; count < 8; count++) {
    run.instance('a', 'critical');
    run.seconds(15);
    run.record({ kind: 'service.remove', service: 'a' });
    run.seconds(320);
  }
  expect(run.titles().slice(-1)).toEqual(told);
});

test('after a change of one instance, the others are not described again', () => {
  const run = failBoth({ receiver: 'ops', match: { kind } });
  const { state } = run.fsm.fsm;
  const subjects = () => [...registeredSubjects(state, state.problems.get('')!.get('shop')!.subject)];
  const before = subjects();
  run.check('check-a', { serviceId: 'a', status: 'critical', definition: { Labels: { team: 'new' } } });
  expect(subjects().filter((subject) => !before.includes(subject))).toMatchObject([
    { labels: { team: 'new' } },
  ]);
});
