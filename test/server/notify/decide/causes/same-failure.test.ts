/** A root explains only what fails with it. */
import { expect, test } from 'vitest';
import { acknowledge } from '../../commands.ts';
import { Teams, target } from '../../teams.ts';

const onRouter = { depends_on: [{ node: 'router' }] };

/** `router` has just failed, and somebody has acknowledged that. */
function afterRouter(...targets: ReturnType<typeof target>[]): Teams {
  const run = new Teams([target('router'), ...targets]);
  run.turn('router', 'critical', 10);
  run.write(acknowledge({ node: 'router', check: 'port' }));
  run.seconds(10);
  run.messages();
  return run;
}

test.each([
  [14, []],
  [17, ['ops: blog is down: connection refused']],
])('a website that has worked for %i minutes after its parent failed: %j', (minutes, told) => {
  const run = afterRouter(target('blog', {}, onRouter));
  run.withoutLeader(minutes * 60);
  run.turn('blog', 'critical', 90);
  expect(run.firstLines()).toEqual(told);
});

test('a website at the address of a host whose agent has died long ago is told, repeated and ended', () => {
  const run = new Teams([target('intranet', {}, { tcp: '192.0.2.7:80' })]);
  run.fleet.addHost('a1', { address: '192.0.2.7' });
  run.fleet.fail('a1');
  run.seconds(120);
  run.write(acknowledge({ node: 'a1' }));
  run.hours(1);
  run.messages();
  run.turn('intranet', 'critical', 90);
  run.hours(25);
  run.turn('intranet', 'passing', 10);
  expect(run.firstLines().map((line) => line.replace(/(down|recovered).*/, '$1'))).toEqual([
    'ops: intranet is down',
    'ops: intranet is still down',
    'ops: intranet has recovered',
  ]);
});

test('a parent that keeps recovering for a moment hides no later failure', () => {
  const run = afterRouter(target('blog', {}, onRouter));
  for (let round = 0; round < 8; round++) {
    run.turn('router', 'passing', 10);
    run.turn('router', 'critical', 170);
  }
  run.turn('blog', 'critical', 90);
  expect(run.firstLines()).toContain('ops: blog is down: connection refused');
});

test('what fails with a website that has outlived its own parent is held back by that website', () => {
  const run = afterRouter(target('db', {}, onRouter), target('blog', {}, { depends_on: [{ node: 'db' }] }));
  run.hours(2);
  run.turn(['db', 'blog'], 'critical', 1);
  run.seconds(90);
  expect(run.firstLines()).toEqual(['ops: db is down: connection refused']);
});

test.each([
  [{ interval: '6h' }, 5, false],
  [{ interval: '6h' }, 8, true],
  [{ interval: undefined, cron: '0 0 1 1 *' }, 8, false],
  [{ interval: undefined, cron: '0 * * * *' }, 8, true],
])('a check with %j that fails after %i hours has had a run since: %s', (keys, hours, isTold) => {
  const run = afterRouter(target('blog', {}, { ...onRouter, ...keys }));
  run.hours(hours);
  run.turn('blog', 'critical', 90);
  expect(run.firstLines()).toHaveLength(Number(isTold));
});

test('a website is told if its parent has noticed an old root late', () => {
  const daily = target('db', {}, { ...onRouter, interval: '24h' });
  const run = afterRouter(daily, target('blog', {}, { depends_on: [{ node: 'db' }] }));
  run.hours(20);
  run.turn(['db', 'blog'], 'critical', 1);
  run.seconds(90);
  expect(run.firstLines()).toEqual(['ops: blog is down: connection refused']);
});

test.each([
  [undefined, true],
  ['7200s', false],
])("a host's check that has last worked %s before it fails an hour later is told: %s", (Interval, isTold) => {
  const run = afterRouter();
  const definition = { DependsOn: [{ Node: 'router' }], StartPeriodMs: 0 };
  run.check('backup', { status: 'passing', definition });
  run.hours(1);
  run.check('backup', { status: 'critical', definition: { ...definition, ...(Interval && { Interval }) } });
  run.seconds(90);
  expect(run.firstLines()).toHaveLength(Number(isTold));
});

test.each([true, false])('a late cron job is told if it has run since its parent failed: %s', (hasRun) => {
  const run = new Teams([target('router')]);
  run.fleet.addJob('backup', onRouter);
  run.turn('router', 'critical', 10);
  run.write(acknowledge({ node: 'router', check: 'port' }));
  run.hours(1);
  if (hasRun) run.fleet.report('backup', 'passing');
  run.messages();
  // More misses than the servers keep runs.
  for (let day = 0; day < 12; day++) {
    run.hours(24);
    run.fleet.miss('backup');
    run.seconds(90);
  }
  expect(run.firstLines()).toHaveLength(hasRun ? 12 : 0);
});

test('maintenance also holds back what fails hours after its start', () => {
  const run = new Teams([target('router'), target('blog', {}, onRouter)]);
  run.fleet.setAppliedMaintenance('router', true, 4 * 3_600_000);
  run.turn('router', 'critical', 10);
  run.hours(2);
  run.turn('blog', 'critical', 90);
  expect(run.firstLines()).toEqual([]);
});
