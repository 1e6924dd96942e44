/** A problem waits until the check of a parent target could have failed. */
import { expect, test } from 'vitest';
import { Teams, target } from '../../teams.ts';

const behindRouter = (routerKeys: object) =>
  new Teams([target('router', {}, routerKeys), target('app', { depends_on: [{ node: 'router' }] })]);

test('a parent that hangs, and so needs two timeouts, is told in place of what fails at once', () => {
  const run = behindRouter({ interval: '5s' });
  run.turn('app', 'critical', 25);
  run.turn('router', 'critical', 60);
  expect(run.messages()).toEqual([expect.stringMatching(/^ops: router is down.*Affects: app/s)]);
});

test.each([
  [{ interval: '5s' }, 33],
  [{ interval: '10m' }, 60],
  [{ interval: '1s', timeout: '1s', failures_before_critical: 1 }, 10],
  [{ interval: '10m', affects_discovery: false }, 10],
])('behind a healthy parent with %j, a failure is told after %i s', (keys, seconds) => {
  const run = behindRouter(keys);
  run.turn('app', 'critical', seconds - 1);
  expect(run.firstLines()).toEqual([]);
  run.seconds(2);
  expect(run.firstLines()).toEqual([expect.stringMatching(/^ops: app is down/)]);
});

test('a failure that ends during that wait is still told', () => {
  const run = behindRouter({ interval: '10m' });
  run.turn('app', 'critical', 40);
  run.turn('app', 'passing', 1);
  expect(run.firstLines()).toEqual([expect.stringMatching(/^ops: app .*40 s/)]);
});
