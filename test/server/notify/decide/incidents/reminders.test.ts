import { expect, test } from 'vitest';
import { acknowledge } from '../../commands.ts';
import { webhook } from '../../receivers.ts';
import { chat, sites, Teams, target } from '../../teams.ts';

test.each([
  ['a chat', chat('ops'), undefined, 2],
  ['a webhook', webhook('ops'), undefined, 0],
  ['a chat with repeat: never', chat('ops', { repeat: 'never' }), undefined, 0],
  ['a webhook with repeat: 12h', { ...webhook('ops'), repeat: '12h' }, undefined, 4],
  ['a chat with a written route', chat('ops'), [{ receiver: 'ops' }], 2],
  ['a chat with repeat: 12h and a written route', chat('ops', { repeat: '12h' }), [{ receiver: 'ops' }], 4],
  [
    'a chat with repeat: 12h and a route with 48h',
    chat('ops', { repeat: '12h' }),
    [{ receiver: 'ops', repeat: '48h' }],
    1,
  ],
])('the reminders of two days to %s', (_, receiver, routes, count) => {
  const run = new Teams([target('blog')], { receivers: [receiver], ...(routes && { routes }) });
  run.turn('blog', 'critical', 60);
  run.hours(49);
  expect(run.firstLines().slice(1)).toEqual(Array(count).fill('ops: blog is still down: connection refused'));
});

test('an acknowledged problem is not repeated', () => {
  const run = new Teams([target('blog')]);
  run.turn('blog', 'critical', 60);
  run.write(acknowledge({ node: 'blog', check: 'port' }));
  run.hours(25);
  expect(run.firstLines()).toHaveLength(2);
});

test('a mass failure is one reminder a day, and a later failure has its own', () => {
  const run = new Teams([...sites(12), 'blog'].map((name) => target(name)));
  run.turn(sites(12), 'critical', 2);
  run.seconds(600);
  run.turn('blog', 'critical', 60);
  run.messages();
  run.hours(25);
  expect(run.firstLines().sort()).toEqual([
    'ops: blog is still down: connection refused',
    expect.stringMatching(/and 9 more are still down$/),
  ]);
  // The first site had a message of its own, and is not forgotten with the others.
  run.turn(['blog', ...sites(12).slice(1)], 'passing', 1);
  run.seconds(600);
  run.messages();
  run.hours(25);
  expect(run.firstLines()).toEqual(['ops: site-0 is still down: connection refused']);
});

test('a reminder leaves out what is in maintenance', () => {
  const run = new Teams(sites(8).map((name) => target(name)));
  run.turn(sites(8), 'critical', 2);
  run.seconds(600);
  for (const name of sites(7).slice(2)) run.fleet.setAppliedMaintenance(name, true);
  run.messages();
  run.hours(25);
  expect(
    run
      .messages()
      .join()
      .match(/(?<=- )site-\d/g)
      ?.sort(),
  ).toEqual(['site-0', 'site-1', 'site-7']);
});

test('a reminder is not the first message about a warning that has become critical', () => {
  const run = new Teams();
  run.disk('warning', 1_000, '86% used');
  run.hours(48);
  run.messages();
  run.disk('critical', 60, '96% used');
  expect(run.firstLines()).toEqual(['ops: disk on web is critical: 96% used']);
});

test('the first reminder of a failure that was rejected is sent as that failure', () => {
  const run = new Teams([target('blog')]);
  const accept = run.answer;
  run.answer = () => ({ kind: 'rejected', reason: 'HTTP 400' });
  run.turn('blog', 'critical', 60);
  run.answer = accept;
  run.hours(49);
  expect(run.firstLines()).toEqual([
    'ops: blog is down: connection refused',
    'ops: blog is still down: connection refused',
  ]);
});

test('a reminder that takes the place of a rejected failure is tried again like any other', () => {
  const run = new Teams([target('blog')]);
  run.traits = { isForPeople: false, waitingMax: Number.POSITIVE_INFINITY };
  run.restart({ receivers: [{ ...webhook('ops'), repeat: '12h' }] });
  const accept = run.answer;
  run.answer = () => ({ kind: 'rejected', reason: 'HTTP 400' });
  run.turn('blog', 'critical', 60);
  run.answer = accept;
  run.unreachable.add('ops');
  run.hours(13);
  run.unreachable.clear();
  run.hours(1);
  expect(run.firstLines()).toEqual(['ops: blog is down: connection refused']);
});
