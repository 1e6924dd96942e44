/** The shop's team hears of the router only because its website depends on that router. */
import { expect, test } from 'vitest';
import { acknowledge } from '../commands.ts';
import { chat, Teams, target } from '../teams.ts';

const webshop = target('webshop', { receivers: ['shop', '!ops'] }, { depends_on: [{ node: 'router' }] });

test('an acknowledgement of the root does not keep the other team from hearing of it once', () => {
  const run = new Teams([target('router'), webshop]);
  run.turn('router', 'critical', 60);
  run.write(acknowledge({ node: 'router', check: 'port' }));
  run.seconds(60);
  run.messages();
  run.turn('webshop', 'critical', 60);
  run.hours(25);
  expect(run.messages()).toEqual([
    expect.stringMatching(/^shop: router is down.*Acknowledged by ann\nAffects: webshop/s),
  ]);
  run.turn(['webshop', 'router'], 'passing', 10);
  expect(run.firstLines()).toEqual(
    ['ops', 'shop'].map((name) => `${name}: router has recovered after 25 h 3 min`),
  );
});

test('an acknowledgement of the root stops the escalation of the other team', () => {
  const run = new Teams([target('router'), webshop], {
    receivers: [chat('ops', { default: true }), chat('shop'), chat('boss')],
    routes: [{ receiver: 'shop', match: { node: 'webshop' }, escalate_after: '5m', escalate_to: 'boss' }],
  });
  run.turn('router', 'critical', 10);
  run.write(acknowledge({ node: 'router', check: 'port' }));
  run.turn('webshop', 'critical', 900);
  expect(run.messages().map((message) => message.split(':')[0])).toEqual(['ops', 'ops', 'shop']);
});

test.each([
  [{}, ['ops']],
  [{ receivers: ['!ops'] }, ['shop']],
])('with a router that has %j, the link that acknowledges goes to %j', (keys, expected) => {
  const run = new Teams([target('router', keys), webshop]);
  run.turn(['router', 'webshop'], 'critical', 60);
  const withLink = run.messages().filter((message) => message.endsWith('[acknowledge]'));
  expect(withLink.map((message) => message.split(':')[0])).toEqual(expected);
});

test('a late message about the root still names the website of the other team', () => {
  const run = new Teams([target('router'), webshop]);
  run.unreachable.add('shop');
  run.turn(['router', 'webshop'], 'critical', 60);
  run.turn(['webshop', 'router'], 'passing', 10);
  run.unreachable.clear();
  run.seconds(90);
  expect(run.messages().at(-1)).toMatch(/^shop: router has recovered.*Affects: webshop/s);
});
