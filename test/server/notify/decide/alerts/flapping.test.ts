import { expect, test } from 'vitest';
import { runAtOnce } from '../../../../../proto/runtime/slices/scheduler.ts';
import { notifyConfigOf } from '../../../../../proto/schema/notify/config-of.ts';
import type { Problem } from '../../../../../proto/schema/rpc/problems.ts';
import { notificationsOf } from '../../../../../server/notify/decide/withheld.ts';
import { listedTitle } from '../../../../../server/notify/word/node-facts.ts';
import { findOpenProblems } from '../../../../../server/state/fsm/problems/list.ts';
import { acknowledge, silenceNodes } from '../../commands.ts';
import { Scenario, settingsOf } from '../../scenario.ts';

const flapping = 'disk on web is flapping';
const critical = 'disk on web is critical';

function listed({ fsm: node }: Scenario): Problem[] {
  const all = findOpenProblems(node.fsm.state, node, () => true, true);
  return all.filter(({ ended }) => ended === null);
}

/** The titles in `rollcall problems` and on the page. */
function list(run: Scenario): Array<string | undefined> {
  return listed(run).map((problem) => listedTitle(run.fsm.fsm.state.catalog, problem).title);
}

function openAlerts(run: Scenario): number {
  return [...run.fsm.fsm.state.announced.keys()].filter((name) => name.startsWith('alert ')).length;
}

/** The kinds of the notifications that the receiver has got. */
function kinds(run: Scenario, name = 'ops'): string {
  return run.sent.flatMap(({ receiver, kind }) => (receiver === name ? kind : [])).join(' ');
}

function flap(run: Scenario, times: number, failingS = 20, passingS = 20): Scenario {
  for (let n = 0; n < times; n++) {
    run.disk('critical', failingS);
    run.disk('passing', passingS);
  }
  return run;
}

function flapRecords(run: Scenario): string[] {
  return [...run.fsm.fsm.state.notify.flaps.keys()];
}

test.each([
  [440, [flapping]],
  [460, []],
])('three failures that begin %i s apart are listed as %j', (apartS, titles) => {
  const run = flap(new Scenario(), 2, 20, apartS - 20);
  expect(list(flap(run, 1))).toEqual(titles);
});

test('without any receiver, the list has a flapping check for as long as its alert is open', () => {
  const run = new Scenario();
  run.restart({});
  flap(run, 3, 20, 0);
  run.seconds(299);
  expect([list(run), openAlerts(run)]).toEqual([[flapping], 1]);
  run.seconds(1);
  expect([list(run), openAlerts(run)]).toEqual([[], 0]);
});

test('a check has one record for all receivers, which is deleted after 15 quiet minutes', () => {
  const run = flap(new Scenario({ receiver: ['ops', 'boss'] }), 3);
  expect(flapRecords(run)).toHaveLength(1);
  run.seconds(960);
  expect(flapRecords(run)).toEqual([]);
});

test('a receiver that is added later hears of flapping, and of its end together with the others', () => {
  const run = flap(new Scenario({ receiver: 'ops' }), 3);
  run.restart(settingsOf({ receiver: ['ops', 'boss'] }));
  flap(run, 3, 20, 299);
  expect(kinds(run, 'boss')).toBe('flapping');
  run.sent.length = 0;
  run.seconds(1);
  expect([kinds(run), kinds(run, 'boss'), list(run)]).toEqual(['steady', 'steady', []]);
});

test('a list does not promise a new receiver a message while a flapping check passes', () => {
  const run = flap(new Scenario(), 3);
  const problems = listed(run);
  const config = notifyConfigOf(settingsOf({ receiver: ['ops', 'boss'] }));
  const of = runAtOnce(notificationsOf(run.fsm.fsm.state, problems, config, run.fsm));
  expect(of(problems[0]!).withheld?.text).toBe('boss will be notified if it fails again');
});

test.each([
  ['a route with `flapping: false`', false, {}],
  ['Alertmanager', true, { refreshMs: 3_600_000 }],
])('%s gets every change of a check that is listed as flapping', (_, routeFlaps, traits) => {
  const run = new Scenario({ receiver: 'ops', flapping: routeFlaps });
  run.traits = traits;
  run.restart();
  flap(run, 5);
  expect([kinds(run), list(run)]).toEqual([Array(5).fill('firing resolved').join(' '), [flapping]]);
});

test('after a failure that has lasted, the check stays listed until the chat reads of its recovery', () => {
  const run = flap(new Scenario(), 3);
  run.disk('critical', 120);
  expect(list(run)).toEqual([critical]);
  run.sent.length = 0;
  run.disk('passing', 299);
  expect([list(run), openAlerts(run), kinds(run)]).toEqual([[flapping], 1, '']);
  run.seconds(1);
  expect([list(run), openAlerts(run), kinds(run)]).toEqual([[], 0, 'resolved']);
});

test('a list calls a check flapping during a silence, but not once it stays down', () => {
  const run = flap(new Scenario(), 3);
  run.write(silenceNodes('web'));
  run.disk('critical', 20);
  expect(list(run)).toEqual([flapping]);
  run.seconds(60);
  expect(list(run)).toEqual([critical]);
});

test('failures during a silence do not make the next failure flap', () => {
  const run = new Scenario();
  run.write(silenceNodes('web'));
  expect(list(flap(run, 4, 20, 70))).toEqual([]);
  run.write({ kind: 'silence.remove', id: 'web' });
  expect(kinds(flap(run, 1))).toBe('firing resolved');
});

test('a flapping warning that becomes critical is told and listed as critical', () => {
  const run = new Scenario({ receiver: 'ops' });
  for (let n = 0; n < 3; n++) for (const status of ['warning', 'passing'] as const) run.disk(status, 10);
  expect(list(run)).toEqual([flapping]);
  run.titles();
  run.disk('critical', 10);
  expect([list(run), run.titles()]).toEqual([[critical], [`ops ${critical}`]]);
});

test('a failure while there is no leader keeps a check flapping', () => {
  const run = flap(new Scenario(), 3, 20, 280);
  run.sent.length = 0;
  run.check('disk', { status: 'critical' });
  run.withoutLeader(10);
  run.disk('passing', 100);
  expect([kinds(run), list(run)]).toEqual(['', [flapping]]);
});

test('a flapping check that fails throughout its start period is told as failing when that ends', () => {
  const run = flap(new Scenario(), 3);
  run.titles();
  run.shutDown();
  run.fleet.start('web');
  run.disk('critical', 55);
  expect(run.titles()).toEqual([]);
  run.seconds(10);
  expect([list(run), run.titles()]).toEqual([[critical], [`ops ${critical}`]]);
});

/** `db` keeps the group open, and `disk` has joined it as flapping. */
function flappingInGroup(): Scenario {
  const run = flap(new Scenario({ receiver: 'ops', group: 'datacenter', group_interval: '6m' }), 3);
  run.set('db', 'critical');
  return flap(flap(run, 10), 1, 20, 0);
}

test('a check that fails for good just after it was steady is told, although its group had not told the end', () => {
  const run = flappingInGroup();
  run.seconds(310);
  run.sent.length = 0;
  run.disk('critical', 70);
  expect(run.sent).toMatchObject([{ kind: 'firing', total: 2 }]);
});

test('an acknowledgement that a lasting failure has ended does not return while a group waits', () => {
  const run = flappingInGroup();
  run.write(acknowledge({ node: 'web', check: 'disk' }));
  run.disk('critical', 20);
  expect(run.listed('disk').acknowledgedBy).toBe('ann');
  run.seconds(50);
  run.disk('passing', 5);
  run.disk('critical', 5);
  expect(run.listed('disk').acknowledgedBy).toBe('');
});

test('checks that flap together are told as flapping, and again when they keep failing', () => {
  const run = new Scenario();
  const nodes = Array.from({ length: 8 }, (_, n) => `host-${n}`);
  const setAll = (status: 'critical' | 'passing', seconds: number) => {
    for (const node of nodes) run.check('disk', { status }, node);
    run.seconds(seconds);
  };
  const round = () => {
    run.sent.length = 0;
    setAll('passing', 90);
    setAll('critical', 30);
    return new Set(kinds(run).split(' '));
  };
  round();
  round();
  expect(round()).toEqual(new Set(['resolved', 'flapping']));
  expect(round()).toEqual(new Set(['']));
  run.seconds(40);
  const told = run.sent.flatMap(({ kind, alerts }) => alerts.map(({ node }) => `${kind} ${node}`));
  expect(told.sort()).toEqual(nodes.map((node) => `firing ${node}`));
});

test.each([
  ['passing', 'steady'],
  ['critical', 'firing'],
] as const)('alerts that flap continue without the record of their check, which stays %s', (status, kind) => {
  const run = flap(new Scenario(), 3);
  run.sent.length = 0;
  run.fsm.fsm.state.notify.flaps.clear();
  run.restart();
  run.seconds(1);
  expect(list(run)).toEqual([flapping]);
  expect(kinds(flap(run, 2))).toBe('');
  run.disk(status, 400);
  expect(kinds(run)).toBe(kind);
});

test.each([
  ['passes', 'passing', ['web has failed']],
  ['fails', 'critical', [critical, 'web has failed']],
] as const)(
  'a flapping check that %s when its host dies no longer flaps in the list',
  (_, status, titles) => {
    const run = flap(new Scenario(), 3);
    run.disk(status, 5);
    expect(list(run)).toEqual([flapping]);
    run.fleet.fail('web');
    expect(list(run)).toEqual(titles);
  },
);

test('the list says that a flapping host is down while it is', () => {
  const run = new Scenario();
  for (let n = 0; n < 3; n++) {
    run.fleet.fail('web');
    run.seconds(40);
    run.fleet.start('web');
    run.seconds(90);
  }
  expect(list(run)).toEqual(['web is flapping']);
  run.fleet.fail('web');
  run.seconds(10);
  expect(list(run)).toEqual(['web has failed (flapping)']);
});
