/** What a chat gets when rollcall could not reach it, or could not notify at all. */
import { expect, test } from 'vitest';
import { sites, Teams, target } from '../teams.ts';

function cutOff(count: number): Teams {
  const run = new Teams(sites(count).map((name) => target(name)));
  run.unreachable.add('ops');
  return run;
}

function deliveredLate(run: Teams): string[] {
  run.unreachable.clear();
  run.seconds(400);
  return run.messages();
}

test.each([2, 12, 60])('%i websites that failed and recovered meanwhile are one message', (count) => {
  const run = cutOff(count);
  run.turn(sites(count), 'critical', 1);
  run.seconds(600);
  run.turn(sites(count).reverse(), 'passing', 1);
  const [message, ...others] = deliveredLate(run);
  expect(others).toEqual([]);
  expect(message).toMatch(
    new RegExp(`^ops: .*${count > 3 ? `${count - 3} more` : ''} have recovered .*all ended`),
  );
  expect(message).toMatch(/could not reach ops for about 1\d min\n.*Before: connection refused/);
});

test('a website that is still down has its own message, after the one about its earlier failures', () => {
  const run = cutOff(1);
  for (const seconds of [100, 20]) {
    run.turn('site-0', 'critical', seconds);
    run.turn('site-0', 'passing', 400);
  }
  run.turn('site-0', 'critical', 20);
  expect(deliveredLate(run)).toEqual([
    expect.stringMatching(/^ops: site-0 has recovered after 2 min \(summary/),
    expect.stringMatching(/^ops: site-0 is down.*\[acknowledge\]$/s),
  ]);
});

test('a late message about a mass failure does not call a recovered website down', () => {
  const run = cutOff(12);
  run.turn(sites(12), 'critical', 1);
  run.seconds(120);
  run.turn(sites(11), 'passing', 1);
  expect(
    deliveredLate(run)
      .join('\n')
      .match(/site-\d+(?= is down)/g),
  ).toEqual(['site-11']);
});

test.each([
  [true, ['ops: disk on web has recovered after 30 s']],
  [false, ['ops: disk on web is critical: full', 'ops: disk on web has recovered after 30 s']],
])('a failure that was over before there was a leader says so (for people: %s)', (isForPeople, titles) => {
  const run = new Teams();
  run.traits = { isForPeople };
  run.restart();
  run.check('disk', { status: 'critical', output: 'full' });
  run.withoutLeader(30);
  run.check('disk', { status: 'passing' });
  run.withoutLeader(100);
  run.seconds(60);
  const messages = run.messages();
  expect(messages.map((message) => message.split('\n')[0])).toEqual(titles);
  expect(messages[0]).toContain('This was over before it could be notified, and lasted about 30 s');
});

test('a failure that has ended in a warning is not called down', () => {
  const run = cutOff(1);
  run.turn('site-0', 'critical', 120);
  run.fleet.setTarget('site-0', 'warning');
  run.seconds(120);
  expect(deliveredLate(run)).toEqual([expect.stringMatching(/^ops: site-0 is up again with a warning/)]);
});

test('a mail that one recipient defers is not late for the others', () => {
  const run = new Teams([target('blog')]);
  run.answer = () => ({ kind: 'retry', reason: '452 mailbox full', accepted: ['ann@example.com'] });
  run.turn('blog', 'critical', 120);
  run.turn('blog', 'passing', 120);
  expect([...new Set(run.sent.map(({ kind }) => kind))]).toEqual(['firing', 'resolved']);
});
