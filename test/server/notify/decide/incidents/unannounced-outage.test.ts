import { expect, test } from 'vitest';
import { sites, Teams, target } from '../../teams.ts';

test('an outage that is too small for a receiver does not make its held-back problem flap', () => {
  const webshop = target('webshop', { receivers: ['shop', '!ops'], depends_on: [{ node: 'router' }] });
  const run = new Teams([target('router'), webshop, ...sites(6).map((name) => target(name))]);
  run.turn(['router', 'webshop'], 'critical', 15);
  run.turn(sites(6), 'critical', 2);
  const members = ['router', 'webshop', ...sites(6)];
  run.write({
    kind: 'outage.begin',
    scope: 'targets',
    members,
    total: 8,
    failing: 8,
    withinMs: 60_000,
  });
  // Each change of the rules, and each new leader, looks at the outage again.
  for (let changes = 0; changes < 6; changes++) {
    run.restart();
    run.seconds(5);
  }
  run.turn('router', 'passing', 90);
  expect(run.firstLines().filter((line) => line.startsWith('shop: webshop'))).toEqual([
    'shop: webshop is down: connection refused',
  ]);
});
