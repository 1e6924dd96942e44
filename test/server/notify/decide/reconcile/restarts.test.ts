/**
 * From the records of agents to the messages: what keeps restarting is notified, and what starts in time is
 * not.
 */
import { expect, test } from 'vitest';
import { serviceOf } from '../../../fsm-harness.ts';
import { Scenario } from '../../scenario.ts';

const serviceDown = expect.stringMatching(/^ops shop is down/);

test.each([2, 40])(
  'a check that never passes is notified although its agent keeps stopping for %i s',
  (seconds) => {
    const run = new Scenario({ receiver: 'ops' }, { receiver: 'boss', match: { kind: 'service' } });
    for (let round = 0; round < 6; round++) {
      run.instance('a', 'critical');
      run.seconds(20);
      run.shutDown();
      run.seconds(seconds);
      run.fsm.alive('web');
    }
    expect(run.titles().sort()).toEqual([
      'boss shop is down',
      expect.stringMatching(/^ops alive.* on web is down/),
    ]);
  },
);

test('a crash loop that moves from node to node is one notification', () => {
  const run = new Scenario();
  for (let round = 0; round < 20; round++) {
    run.instance('a', 'critical', `web-${round}`);
    run.seconds(15);
    run.record({ kind: 'service.remove', service: 'a' }, `web-${round}`);
    run.seconds(2);
  }
  expect(run.titles()).toEqual([serviceDown]);
});

test.each([false, true])('short runs with growing pauses are notified (on other nodes: %s)', (moves) => {
  const run = new Scenario();
  for (const pause of [35, 60, 120, 240]) {
    const node = moves ? `web-${pause}` : 'web';
    run.instance(`task-${pause}`, 'critical', node);
    run.seconds(5);
    run.record({ kind: 'service.remove', service: `task-${pause}` }, node);
    run.seconds(pause);
  }
  // The service stays down after its last run. On one node, the check is notified first, and later reported
  // as removed.
  expect(run.sent.map(({ kind }) => kind).slice(0, -1)).toEqual(moves ? [] : ['firing', 'resolved']);
  expect(run.titles().at(-1)).toBe('ops shop is down');
});

/** An instance of `shop` on `web` that never passes, and is removed after `runS`. */
function failToStart(run: Scenario, id: string, runS: number, pauseS: number): void {
  run.instance(id, 'critical');
  run.seconds(runS);
  run.record({ kind: 'service.remove', service: id });
  run.seconds(pauseS);
}

test.each([
  [1, 310],
  [20, 310],
  [50, 3_600],
])('runs of %i s with pauses of %i s are notified at the fourth run, until a run passes', (runS, pauseS) => {
  const run = new Scenario({ receiver: 'ops', match: { kind: 'service' } });
  for (let round = 0; round < 9; round++) {
    failToStart(run, `task-${round}`, runS, pauseS);
    expect(run.sent.filter(({ kind }) => kind !== 'repeat')).toHaveLength(round < 3 ? 0 : 1);
  }
  expect(run.titles()[0]).toEqual(serviceDown);
  run.instance('repaired', 'passing');
  run.seconds(10);
  expect(run.titles()).toEqual([expect.stringContaining('has recovered')]);
});

test('a crash loop with long pauses is notified although another instance passes', () => {
  const run = new Scenario();
  run.instance('healthy', 'passing', 'web-2');
  for (let round = 0; round < 4; round++) failToStart(run, `task-${round}`, 20, 400);
  expect(run.titles()).toEqual([
    expect.stringMatching(/ on web is down/),
    expect.stringMatching(/was removed/),
  ]);
});

test('cancelled deployments are not notified if a deployment works now and then', () => {
  const run = new Scenario();
  for (let round = 0; round < 3; round++) {
    for (const id of ['a', 'b', 'c']) failToStart(run, id, 40, 400);
    run.instance('good', 'critical');
    run.seconds(55);
    run.instance('good', 'passing');
    run.seconds(10);
    run.record({ kind: 'service.remove', service: 'good' });
    run.seconds(100);
  }
  expect(run.titles()).toEqual([]);
});

test.each([
  [4, []],
  [3, ['ops shop has too few healthy instances']],
])('a service with min_passing 4 that starts %i instances one after the other', (count, titles) => {
  const run = new Scenario();
  for (let n = 0; n < count; n++) {
    run.instance(`task-${n}`, 'critical', 'web', { minPassing: 4 });
    run.seconds(40);
    run.instance(`task-${n}`, 'passing', 'web', { minPassing: 4 });
    run.seconds(10);
  }
  run.seconds(60);
  expect(run.titles()).toEqual(titles);
});

test('the service of a failed node is not notified while it waits for its first result after the return', () => {
  const run = new Scenario();
  run.instance('a', 'passing');
  run.fsm.failed('web');
  run.seconds(300);
  run.record({
    kind: 'check.status',
    check: 'check-a',
    status: 'pending',
    output: '',
    cause: 'check',
    sinceRestartMs: 0,
  });
  run.fsm.alive('web');
  run.seconds(10);
  run.instance('a', 'passing');
  run.seconds(10);
  expect(run.take()).toEqual(['ops firing 1: web (1)', 'ops resolved 2: web (1)']);
});

test('a service does not recover between the registration of an instance and that of its check', () => {
  const run = new Scenario({ receiver: 'ops', match: { kind: 'service' } });
  const register = () => run.record({ kind: 'service.put', service: serviceOf('a', { name: 'shop' }) });
  for (let round = 0; round < 10; round++) {
    register();
    run.seconds(0.1);
    run.instance('a', 'critical');
    run.seconds(15);
    run.record({ kind: 'service.remove', service: 'a' });
    run.seconds(2);
  }
  expect(run.titles()).toEqual([serviceDown]);
  register();
  run.seconds(10);
  expect(run.titles()).toEqual([expect.stringContaining('has recovered')]);
});
