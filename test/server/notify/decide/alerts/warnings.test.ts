/** A lasting warning is told once, with what is wrong now. */
import { expect, test } from 'vitest';
import { level8 } from '../../../../../server/state/upgrade/level-8.ts';
import { SeededRandom } from '../../../../sim/machine/random.ts';
import { acknowledge, silenceNodes } from '../../commands.ts';
import { Scenario } from '../../scenario.ts';

const minutes = 60;
const warns = 'ops disk on web has a warning';

/** Sets the status of `disk` once a minute. */
function runEachMinute(run: Scenario, count: number, isWarning: (minute: number) => boolean): void {
  for (let minute = 0; minute < count; minute++)
    run.disk(isWarning(minute) ? 'warning' : 'passing', 1 * minutes);
}

test.each([
  ['1 minute of 3', (minute: number) => minute % 3 === 0],
  ['5 minutes of 15', (minute: number) => minute % 15 >= 10],
  ['9 minutes of 10', (minute: number) => minute % 10 < 9],
])('a warning in %s is told once within an hour, and its end after 15 good minutes', (_, isWarning) => {
  const run = new Scenario();
  runEachMinute(run, 60, isWarning);
  expect(run.titles()).toEqual([warns]);
  run.restart();
  runEachMinute(run, 120, isWarning);
  run.disk('warning', 1);
  run.disk('passing', 15 * minutes - 1);
  expect(run.titles()).toEqual([]);
  run.seconds(2);
  expect(run.sent.map(({ kind }) => kind)).toEqual(['resolved']);
});

test('any 20 minutes of an hour are told within that hour, although the leader changes', () => {
  for (let seed = 1; seed <= 8; seed++) {
    const random = new SeededRandom(seed);
    const run = new Scenario();
    const bad = new Set<number>();
    while (bad.size < 20) bad.add(random.int(0, 60));
    runEachMinute(run, 60, (minute) => {
      if (minute % 7 === 0) run.restart();
      return bad.has(minute);
    });
    expect(run.titles()[0], `seed ${seed}`).toBe(warns);
  }
});

test('a warning for 10 minutes of each hour is not told, and leaves no record', () => {
  const run = new Scenario();
  runEachMinute(run, 240, (minute) => minute % 60 < 10);
  run.seconds(60 * minutes);
  expect(run.titles()).toEqual([]);
  expect([...run.fsm.fsm.state.notify.flaps.keys()]).toEqual([]);
});

test('the time of a warning that was told or silenced does not count for the next one', () => {
  const run = new Scenario();
  runEachMinute(run, 45, (minute) => minute < 24 && minute % 4 > 0);
  expect(run.titles()).toHaveLength(2);
  run.write(silenceNodes('web'));
  runEachMinute(run, 22, (minute) => minute < 20);
  run.write({ kind: 'silence.remove', id: 'web' });
  runEachMinute(run, 30, (minute) => minute < 5);
  expect(run.titles()).toEqual([]);
});

test.each(['name', 'problem', 'message'])(
  'an acknowledgement by %s lasts while the warning comes and goes',
  (way) => {
    const run = new Scenario();
    run.disk('warning', 16 * minutes);
    const id =
      way === 'problem' ? run.fsm.fsm.state.problems.get('web')!.get('disk')!.id : run.sent[0]!.incident;
    run.write(acknowledge(way === 'name' ? { node: 'web', check: 'disk' } : { incident: id }));
    run.seconds(1);
    runEachMinute(run, 60, (minute) => minute % 30 >= 12);
    run.withoutLeader(8 * 24 * 60 * minutes);
    run.seconds(60);
    expect(run.titles()).toEqual([warns, `${warns} (acknowledged by ann)`]);
  },
);

test('the repeats for Alertmanager keep a warning firing while its end waits', () => {
  const run = new Scenario();
  run.traits = { ungrouped: true, refreshMs: 60_000 };
  run.restart();
  run.disk('warning', 16 * minutes);
  run.disk('passing', 14 * minutes);
  expect(new Set(run.sent.map(({ alerts }) => alerts[0]!.resolvedWallMs))).toEqual(new Set([null]));
});

test('a route without a delay tells the end of a warning at once', () => {
  const run = new Scenario({ receiver: 'ops', match: { severity: 'warning' } });
  run.disk('warning', 10);
  run.disk('passing', 1);
  expect(run.sent.map(({ kind }) => kind)).toEqual(['firing', 'resolved']);
});

const answer = (status: string, body = '') => `HTTP GET https://shop/: ${status} Output: ${body}`;
const busy = (body = '') => answer('429 Too Many Requests', body);
const expiring = (time: string) => `the certificate is valid for ${time}\n${answer('200 OK')}`;
const slow = (ms: number) => `the response took ${ms} ms\n${answer('200 OK')}`;

/** The check `disk` has this type, and has begun to warn with `output`. */
function warningOf(type: string, output: string) {
  const run = new Scenario();
  run.check('disk', { type, status: 'warning', output });
  const say = (next: string, seconds: number) => {
    run.record({ kind: 'check.output', check: 'disk', status: 'warning', output: next });
    run.seconds(seconds);
  };
  const outputs = () => run.sent.splice(0).map(({ kind, alerts }) => `${kind} ${alerts[0]!.output}`);
  return { run, say, outputs };
}

test('another kind of finding is told after 15 minutes, at most once an hour, and each kind once', () => {
  const { run, say, outputs } = warningOf('http', busy());
  run.seconds(16 * minutes);
  say(expiring('2 more days'), 15 * minutes - 1);
  expect(outputs()).toEqual([`firing ${busy()}`]);
  run.seconds(2);
  expect(outputs()).toEqual([`firing ${expiring('2 more days')}`]);
  say(slow(900), 59 * minutes);
  expect(outputs()).toEqual([]);
  run.seconds(1 * minutes);
  expect(outputs()).toEqual([`firing ${slow(900)}`]);
  say(busy(), 120 * minutes);
  expect(outputs()).toEqual([]);
});

test('a message about a group has the current output of the warnings that were told before', () => {
  const { run, say } = warningOf('http', busy());
  run.check('disk', { type: 'http' }, 'db');
  run.seconds(5 * minutes);
  run.check('disk', { type: 'http', status: 'warning', output: slow(900) }, 'db');
  run.seconds(11 * minutes);
  say(expiring('2 more days'), 5 * minutes);
  const outputs = run.sent.at(-1)!.alerts.map(({ output }) => output);
  expect(outputs.sort()).toEqual([expiring('2 more days'), slow(900)]);
});

test('another kind of finding is told if it comes and goes, or follows a few good minutes', () => {
  const { run, say, outputs } = warningOf('http', busy());
  run.seconds(16 * minutes);
  run.disk('passing', 5 * minutes);
  run.check('disk', { type: 'http', status: 'warning', output: busy() });
  for (let minute = 0; minute < 40; minute++) say(minute % 2 ? busy() : expiring('9 more days'), 1 * minutes);
  expect(outputs()).toEqual([`firing ${busy()}`, `firing ${expiring('9 more days')}`]);
});

test.each([
  ['http', expiring('2 more days'), expiring('47 more hours')],
  ['http', busy('request abc'), busy('request xyz')],
  ['disk', 'Disk /: 86.0 % of 10.0 GiB used, 1.4 GiB free', 'Disk /: 93.0 % of 10.0 GiB used, 717 MiB free'],
  ['file_age', 'File /backup: written 59 min ago', 'File /backup: written 2 h 3 min ago'],
  ['script', 'fan 1 has failed', 'RAID is degraded'],
])(
  '%s: "%s" and then "%s" is one message, and the reminder has the current output',
  (type, first, second) => {
    const { run, say, outputs } = warningOf(type, first);
    run.seconds(16 * minutes);
    say(second, 120 * minutes);
    run.withoutLeader(7 * 24 * 60 * minutes);
    run.seconds(60);
    expect(outputs()).toEqual([`firing ${first}`, `repeat ${second}`]);
  },
);

test.each([1, 16])('an acknowledgement after %i minutes does not cover another kind of finding', (after) => {
  const { run, say, outputs } = warningOf('http', busy());
  run.seconds(after * minutes);
  run.write(acknowledge({ node: 'web', check: 'disk' }));
  run.seconds(30 * minutes);
  outputs();
  say(expiring('9 more days'), 17 * minutes);
  run.withoutLeader(7 * 24 * 60 * minutes);
  run.seconds(60);
  expect(outputs()).toEqual(['firing', 'repeat'].map((kind) => `${kind} ${expiring('9 more days')}`));
});

test('after the step to level 8, a warning that was stored without findings tells only a further one', () => {
  const { run, say, outputs } = warningOf('http', busy());
  run.seconds(16 * minutes);
  outputs();
  const { notify } = run.fsm.fsm.state;
  for (const [name, incident] of notify.incidents)
    notify.incidents.set(name, {
      ...incident,
      alerts: incident.alerts.map(({ warning, ...old }) => old),
    });
  level8.migrate!(run.fsm.fsm.state);
  run.restart();
  run.seconds(30 * minutes);
  expect(outputs()).toEqual([]);
  say(expiring('9 more days'), 17 * minutes);
  expect(outputs()).toEqual([`firing ${expiring('9 more days')}`]);
});

/** `disk` is critical for 29 minutes of maintenance, and a warning in the last one. */
function afterMaintenance(run = new Scenario()): Scenario {
  run.fleet.setMaintenance('web', true);
  run.disk('critical', 29 * minutes);
  run.disk('warning', 1 * minutes);
  run.fleet.setMaintenance('web', false);
  return run;
}

test('a slow start after long maintenance is not told, also if it passes in between', () => {
  const run = afterMaintenance();
  run.seconds(140);
  run.disk('passing', 30);
  run.disk('warning', 140);
  run.disk('passing', 20 * minutes);
  expect(run.titles()).toEqual([]);
});

test.each([
  [0, 15],
  [10, 5],
])('a warning of %i minutes before maintenance is told %i minutes after it', (before, after) => {
  const run = new Scenario();
  if (before > 0) run.disk('warning', before * minutes);
  afterMaintenance(run).seconds(after * minutes - 5);
  expect(run.titles()).toEqual([]);
  run.seconds(10);
  expect(run.titles()).toEqual([warns]);
});

test('the start period counts toward the 15 minutes of a warning', () => {
  const run = new Scenario();
  run.check('load', { status: 'warning' });
  run.seconds(15 * minutes + 5);
  expect(run.titles()).toEqual(['ops load on web has a warning']);
});
