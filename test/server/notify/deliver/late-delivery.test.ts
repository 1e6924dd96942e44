/** What a chat gets when rollcall could not reach it, or could not notify at all. */
import { expect, test } from 'vitest';
import { acknowledge } from '../commands.ts';
import { chat, sites, Teams, target } from '../teams.ts';

function cutOff(count: number): Teams {
  const run = new Teams(sites(count).map((name) => target(name)));
  run.unreachable.add('ops');
  return run;
}

function untilSent(run: Teams): void {
  run.sent.length = 0;
  while (run.sent.length === 0) run.seconds(1);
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

test.each([3, 12, 60])(
  'when the uplink returns before %i checks do, a summary and one more message follow',
  (count) => {
    const run = cutOff(count);
    run.turn(sites(count), 'critical', 1);
    run.seconds(180);
    run.unreachable.clear();
    untilSent(run);
    expect(run.messages()).toEqual([
      expect.stringMatching(/ are down.* \(summary.*could not reach ops for about [34] min/s),
    ]);
    run.turn(sites(count), 'passing', 60 / count);
    run.seconds(400);
    expect(run.firstLines()).toEqual([expect.stringMatching(/ have recovered .*all ended/)]);
  },
);

test.each([3, 12])(
  'of %i websites in a summary, one that still fails after its next run has its own message',
  (count) => {
    const run = cutOff(count);
    run.turn(sites(count), 'critical', 1);
    run.seconds(180);
    run.unreachable.clear();
    untilSent(run);
    run.messages();
    run.turn(sites(count - 1), 'passing', 2);
    run.seconds(400);
    expect(run.messages().sort()).toEqual([
      expect.stringMatching(/^ops: site-.* have recovered .*all ended/),
      expect.stringMatching(new RegExp(`^ops: site-${count - 1} is down.*\\[acknowledge\\]$`, 's')),
    ]);
  },
);

test.each([0, 5, 11])(
  'site-%i stays down with another cause, and is told once, also by a new leader',
  (index) => {
    const run = cutOff(12);
    run.turn(sites(12), 'critical', 1);
    run.seconds(180);
    run.unreachable.clear();
    run.restart();
    run.seconds(1);
    expect(run.firstLines()).toEqual([expect.stringContaining('(summary')]);
    run.fleet.setTarget(`site-${index}`, 'critical', 'dial tcp 192.0.2.1:443: connect: no route to host');
    run.turn(sites(12).toSpliced(index, 1), 'passing', 2);
    run.seconds(400);
    expect(run.firstLines().filter((line) => !line.includes('all ended'))).toEqual([
      `ops: site-${index} is down: no route to host`,
    ]);
  },
);

test('a summary does not swallow an acknowledgement', () => {
  const run = cutOff(2);
  run.turn(sites(2), 'critical', 100);
  run.write(acknowledge({ node: 'site-0', check: 'port' }));
  run.seconds(100);
  expect(deliveredLate(run)).toContainEqual(expect.stringMatching(/^ops: site-0 is down.*acknowledged by/));
});

test('a late acknowledgement names what the failure affects, because it replaces the first message', () => {
  const run = new Teams([target('router'), target('cart', { depends_on: [{ node: 'router' }] })]);
  run.unreachable.add('ops');
  run.turn(['cart', 'router'], 'critical', 0);
  run.seconds(200);
  run.write(acknowledge({ node: 'router', check: 'port' }));
  run.seconds(100);
  expect(deliveredLate(run)).toEqual([
    expect.stringMatching(/^ops: router is down.*acknowledged by.*Affects: cart/s),
  ]);
});

test('sending rejected messages again does not call a website recovered that has failed again', () => {
  const run = new Teams([target('blog')]);
  const { answer } = run;
  run.answer = () => ({ kind: 'rejected', reason: 'HTTP 400' });
  run.turn('blog', 'critical', 60);
  run.turn('blog', 'passing', 3_600);
  run.answer = answer;
  run.turn('blog', 'critical', 60);
  run.core.deliveries.retryFailed();
  run.seconds(60);
  expect(run.firstLines()).toEqual(['ops: blog is down: connection refused']);
});

test.each([0, 7 * 24])(
  'a corrected URL gets the open failures that the old one has rejected for %i hours',
  (hours) => {
    const run = new Teams([target('blog'), target('wiki')]);
    const { answer } = run;
    const setUrl = (url: string) => {
      run.restart({ receivers: [chat('ops', { url })] });
      run.seconds(400);
    };
    run.answer = () => ({ kind: 'rejected', reason: 'HTTP 400' });
    run.turn(['blog', 'wiki'], 'critical', 600);
    run.turn('wiki', 'passing', 600);
    run.hours(hours);
    run.answer = answer;
    setUrl('https://chat.example.com/right');
    expect(run.messages()).toEqual([
      expect.stringMatching(/^ops: blog is down: .*\n.*\nThis message is late/),
      ...(hours === 0 ? [expect.stringMatching(/^ops: wiki has recovered after 10 min/)] : []),
    ]);
    setUrl('https://chat.example.com/third');
    run.turn('blog', 'passing', 60);
    expect(run.firstLines()).toEqual([
      'ops: blog is down: connection refused',
      expect.stringMatching(/^ops: blog has recovered/),
    ]);
  },
);

test('a corrected URL gets a rejected summary once', () => {
  const run = new Teams([target('blog'), target('wiki'), target('docs')]);
  const { answer } = run;
  const setUrl = (url: string) => {
    run.restart({ receivers: [chat('ops', { url })] });
    run.seconds(400);
  };
  run.unreachable.add('ops');
  run.turn(['blog', 'wiki', 'docs'], 'critical', 600);
  run.turn('docs', 'passing', 600);
  run.answer = () => ({ kind: 'rejected', reason: 'HTTP 400' });
  setUrl('https://chat.example.com/also-wrong');
  run.unreachable.clear();
  run.answer = answer;
  setUrl('https://chat.example.com/right');
  expect(run.messages().join('\n')).toMatch(/blog is down.*wiki is down.*docs has recovered/s);
  run.turn(['blog', 'wiki'], 'passing', 600);
  expect(run.firstLines().at(-1)).toMatch(/^ops: wiki has recovered/);
  expect(run.core.deliveries.retryFailed()).toBe(0);
});

test('a rejected acknowledgement does not bring back the failure that a later summary has ended', () => {
  const run = new Teams([target('blog')]);
  const { answer } = run;
  run.answer = () => ({ kind: 'rejected', reason: 'HTTP 400' });
  run.turn('blog', 'critical', 60);
  for (const seconds of [10, 600]) {
    run.write(acknowledge({ node: 'blog', check: 'port' }));
    run.seconds(seconds);
    run.turn('blog', 'warning', 3_600);
  }
  run.answer = answer;
  run.core.deliveries.noteRecovery('ops');
  run.seconds(400);
  expect(run.firstLines()).toEqual([expect.stringMatching(/^ops: blog has a warning/)]);
});

test('the removal of a failing website names only the website', () => {
  const run = new Teams([target('blog'), target('wiki')]);
  run.turn('blog', 'critical', 60);
  run.fleet.applyFiles({ targets: [target('wiki')] }, true);
  run.seconds(60);
  expect(run.firstLines().at(-1)).toMatch(/^ops: blog was removed after/);
});

test.each([3, 60])('saving the settings %i s after a summary does not repeat the summary', (seconds) => {
  const run = cutOff(3);
  run.turn(sites(3), 'critical', 100);
  run.turn('site-2', 'passing', 100);
  run.unreachable.clear();
  untilSent(run);
  run.seconds(seconds);
  expect(run.firstLines()).toEqual([expect.stringContaining('(summary')]);
  run.restart({ receivers: [chat('ops')] });
  run.seconds(400);
  expect(run.firstLines()).toEqual(sites(2).map((name) => `ops: ${name} is down: connection refused`));
});

test('a new failure does not wait for the recoveries after a summary', () => {
  const run = cutOff(3);
  run.turn(sites(2), 'critical', 100);
  run.unreachable.clear();
  untilSent(run);
  run.messages();
  run.turn('site-2', 'critical', 15);
  expect(run.firstLines()).toEqual(['ops: site-2 is down: connection refused']);
});

test('a late message about a mass failure does not call a recovered website down', () => {
  const run = cutOff(12);
  run.turn(sites(12), 'critical', 1);
  run.seconds(120);
  run.turn(sites(11), 'passing', 1);
  const named = deliveredLate(run).map((message) => message.match(/site-\d+(?= is down)/g)?.join());
  expect(named).toEqual(['site-11', 'site-11']);
});

test('a route without the ends of problems does not call a recovered website down', () => {
  const run = new Teams([target('blog')], { routes: [{ receiver: 'ops', resolved: false }] });
  run.unreachable.add('ops');
  run.turn('blog', 'critical', 60);
  run.turn('blog', 'passing', 180);
  expect(deliveredLate(run)).toEqual([expect.stringMatching(/^ops: blog has recovered after 1 min .*late/s)]);
});

test('a website that has flapped and is up now is not called down, and its next failure is told', () => {
  const run = cutOff(1);
  for (let failure = 0; failure < 4; failure++) {
    run.turn('site-0', 'critical', 30);
    run.turn('site-0', 'passing', 70);
  }
  run.unreachable.clear();
  run.seconds(65);
  expect(run.messages()).toEqual([
    expect.stringMatching(/^ops: site-0 has recovered.* for about [678] min/s),
  ]);
  run.turn('site-0', 'critical', 10);
  expect(run.firstLines()).toEqual([expect.stringMatching(/^ops: site-0 is down/)]);
});

test('a late message says so, and gives the date of a time that is not of today', () => {
  const run = cutOff(1);
  run.turn('site-0', 'critical', 60);
  run.hours(48);
  expect(deliveredLate(run)).toEqual([
    expect.stringMatching(
      /^ops: site-0 is down(?=.*could not reach ops for about 2 d)(?=.*Since \d{4}-\d\d-\d\d )/s,
    ),
  ]);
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
