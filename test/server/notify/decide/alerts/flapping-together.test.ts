import { expect, test } from 'vitest';
import { Scenario } from '../../scenario.ts';

function forPeople(): Scenario {
  const run = new Scenario();
  run.traits = { isForPeople: true };
  run.restart();
  run.seconds(400);
  return run;
}

test('five websites that flap together are told once, and again if they stay down', () => {
  const run = forPeople();
  const members = ['a', 'b', 'c', 'd', 'e'];
  const setAll = (status: 'passing' | 'critical', seconds: number) => {
    for (const name of members) run.fleet.setTarget(name, status);
    run.seconds(seconds);
  };
  for (const name of members) run.fleet.addTarget(name, ['web']);
  setAll('passing', 400);
  for (const status of ['critical', 'passing', 'critical', 'passing'] as const) setAll(status, 20);
  run.titles();
  setAll('critical', 1);
  run.write({
    kind: 'outage.begin',
    scope: 'datacenter dc1',
    members,
    failing: 5,
    total: 6,
    withinMs: 60_000,
  });
  run.seconds(30);
  expect(run.titles()).toEqual(['ops a, b, c and 2 more have a problem (flapping)']);
  run.seconds(60);
  expect(run.titles()).toEqual(['ops a, b, c and 2 more have a problem']);
});

test('the acknowledgement of a flapping check does not say that it is critical', () => {
  const run = forPeople();
  for (const status of ['critical', 'passing', 'critical', 'passing', 'critical'] as const)
    run.disk(status, 20);
  run.titles();
  run.write({ kind: 'notify.acknowledge', incident: '', node: 'web', check: 'disk', by: 'ann' });
  run.seconds(1);
  run.disk('passing', 20);
  expect(run.titles()).toEqual(['ops disk on web is flapping (acknowledged by ann)']);
});
