/** An outage is told in the same way, whether the check is passing or a warning before and after it. */
import { expect, test } from 'vitest';
import { acknowledge, silenceNodes } from '../commands.ts';
import { Scenario } from '../scenario.ts';
import { listedProblems } from './causes/listed.ts';

const minutes = 60;
const days = 24 * 60 * minutes;
const ackDisk = acknowledge({ node: 'web', check: 'disk' });

function chat(): Scenario {
  const run = new Scenario();
  run.traits = { isForPeople: true };
  run.restart();
  return run;
}

test('the end of an acknowledged outage is told, and the warning that remains is repeated until it is acknowledged', () => {
  const run = chat();
  run.disk('critical', 2 * minutes);
  run.write(ackDisk);
  run.seconds(5 * minutes);
  run.disk('warning', 1);
  expect(run.titles()).toEqual([
    'ops disk on web is critical',
    'ops disk on web is critical (acknowledged by ann)',
    'ops disk on web has a warning',
  ]);
  run.withoutLeader(7 * days);
  run.seconds(1 * minutes);
  run.write(ackDisk);
  run.seconds(1 * minutes);
  run.withoutLeader(7 * days);
  run.seconds(1 * minutes);
  expect(run.titles()).toEqual([
    'ops disk on web still has a warning',
    'ops disk on web has a warning (acknowledged by ann)',
  ]);
});

test('a website whose outages interrupt a warning flaps, and the last message has its time as down', () => {
  const run = chat();
  run.fleet.addTarget('shop', ['web']);
  const set = (status: 'warning' | 'critical', seconds: number) => {
    run.fleet.setTarget('shop', status);
    run.seconds(seconds);
  };
  set('warning', 20 * minutes);
  run.titles();
  for (let outage = 0; outage < 20; outage++) {
    set('critical', 30);
    set('warning', 150);
  }
  run.seconds(10 * minutes);
  expect(run.titles()).toEqual([
    'ops shop has a problem',
    'ops shop is up again with a warning after 30 s',
    'ops shop has a problem',
    'ops shop is up again with a warning after 30 s',
    'ops shop has a problem (flapping)',
    'ops shop is up again with a warning after 9 min',
  ]);
});

test('the recovery after an outage that ends through a short warning does not wait for 15 minutes', () => {
  const run = chat();
  run.disk('critical', 5 * minutes);
  run.disk('warning', 10);
  run.disk('passing', 11);
  expect(run.titles().at(-1)).toBe('ops disk on web has recovered after 5 min');
});

test.each([
  [5, []],
  [120, ['Since 03:32 UTC (1 min)']],
])('a warning of %i s soon after a recovery does not repeat the outage', (seconds, texts) => {
  const run = chat();
  run.disk('critical', 20 * minutes);
  run.disk('passing', 30);
  run.titles();
  run.disk('warning', seconds);
  run.disk('passing', 5 * minutes);
  expect(run.sent.map((queued) => run.render(queued).text.split('\n')[0])).toEqual(texts);
});

test('a webhook gets an outage in the incident of the warning before it, and a later warning in another', () => {
  const run = new Scenario();
  run.check('disk', {}, 'db');
  run.disk('warning', 20 * minutes);
  run.disk('critical', 60);
  run.check('disk', { status: 'warning' }, 'db');
  run.seconds(20 * minutes);
  run.disk('passing', 60);
  expect(run.take()).toEqual([
    'ops firing 1: web (1)',
    'ops firing 2: web (1)',
    'ops firing 1: db (1)',
    'ops resolved 3: web (1)',
  ]);
});

test('the list does not count a told warning as the message about an outage', async () => {
  const run = chat();
  run.disk('warning', 20 * minutes);
  run.fleet.setMaintenance('web', true);
  run.disk('critical', 60);
  const { problems } = await listedProblems(run);
  expect(problems.find(({ check }) => check === 'disk')?.notified).toEqual([]);
});

test('the end of an outage is told during a silence, with the new output', () => {
  const run = chat();
  run.disk('critical', 60, '99 % used');
  run.write(silenceNodes('web'));
  run.disk('warning', 1, '91 % used');
  expect(run.sent.map(({ alerts }) => alerts[0]!.output)).toEqual(['99 % used', '91 % used']);
});

/** `app` on `web` depends on `parent`, and has been a warning for two days. */
function withOldWarning(parent: string) {
  const run = chat();
  const set = (status: 'passing' | 'warning' | 'critical', seconds: number) => {
    run.fleet.setCheck('web', 'app', status, { depends_on: [{ node: parent }] });
    run.seconds(seconds);
  };
  run.fleet.addHost(parent);
  set('passing', 1);
  set('warning', 20 * minutes);
  run.withoutLeader(2 * days);
  run.titles();
  return { run, set };
}

test('an outage after a long warning waits for the verdict about its parent', () => {
  const { run, set } = withOldWarning('router');
  set('critical', 6);
  run.fleet.fail('router');
  run.seconds(60);
  expect(run.titles()).toEqual(['ops router has failed']);
});

test('an outage does not name the parent for which only the warning before it has waited', () => {
  const { run, set } = withOldWarning('router');
  run.fleet.fail('router');
  run.seconds(60);
  run.fleet.start('router');
  run.seconds(120);
  set('critical', 20);
  expect(run.render(run.sent.at(-1)!)).toMatchObject({
    title: 'app on web is critical',
    text: expect.not.stringContaining('router'),
  });
});

test('the time as a warning does not use up the 24 hours for which maintenance holds an outage back', () => {
  const { run, set } = withOldWarning('web-1');
  run.fleet.setMaintenance('web-1', true);
  set('critical', 5 * minutes);
  set('warning', 5 * minutes);
  expect(run.titles()).toEqual([]);
});

test('an outage does not continue one from before a long warning, also if the check has passed in between', () => {
  const run = chat();
  run.disk('critical', 10 * minutes);
  run.disk('warning', 60 * minutes);
  run.disk('passing', 10);
  run.titles();
  run.disk('critical', 2);
  run.disk('warning', 60);
  expect(run.titles()).toEqual([]);
});

test.each(['passing', 'warning'] as const)(
  'a check that was %s has its start period after a reboot',
  (good) => {
    const run = chat();
    run.disk(good, 20 * minutes);
    run.shutDown();
    run.seconds(60);
    run.fleet.start('web');
    run.titles();
    run.disk('critical', 40);
    run.disk(good, 60);
    expect(run.titles()).toEqual([]);
  },
);

test.each([0, 1, 30])(
  '30 websites that fail together are one message and one end, if %i have a warning',
  (count) => {
    const run = chat();
    const names = Array.from({ length: 30 }, (_, n) => `site-${n}`);
    const set = (isDown: boolean, seconds: number) => {
      for (const [at, name] of names.entries())
        run.fleet.setTarget(name, isDown ? 'critical' : at < count ? 'warning' : 'passing');
      run.seconds(seconds);
    };
    for (const name of names) run.fleet.addTarget(name, ['web']);
    set(false, 20 * minutes);
    run.titles();
    set(true, 2 * minutes);
    set(false, 1);
    expect(run.take().map((line) => line.replace(/ \d+:.* /, ' '))).toEqual([
      'ops firing (30)',
      'ops resolved (30)',
    ]);
    run.seconds(2 * minutes);
    expect(run.sent.map(({ total }) => total)).toEqual(count === 0 ? [] : [count]);
  },
);

test('an outage that was acknowledged before it was told leaves the warning unacknowledged', () => {
  const { run, set } = withOldWarning('router');
  set('critical', 2);
  run.write(acknowledge({ node: 'web', check: 'app' }));
  run.seconds(60);
  set('warning', 60);
  run.withoutLeader(7 * days);
  run.seconds(60);
  expect(run.titles()).toEqual(['ops app on web still has a warning']);
});

test('an acknowledged warning is not told again after an outage during maintenance', () => {
  const run = chat();
  run.disk('warning', 20 * minutes);
  run.write(ackDisk);
  run.seconds(60);
  run.titles();
  run.fleet.setMaintenance('web', true);
  run.disk('critical', 5 * minutes);
  run.disk('warning', 60);
  run.fleet.setMaintenance('web', false);
  run.seconds(30 * minutes);
  expect(run.titles()).toEqual([]);
});

test('a written route without `severity` counts the time as a warning toward its delay', () => {
  const run = new Scenario({ receiver: 'ops', delay: '5m' });
  run.disk('warning', 4 * minutes);
  run.disk('critical', 1 * minutes + 1);
  expect(run.titles()).toEqual(['ops disk on web is critical']);
});
