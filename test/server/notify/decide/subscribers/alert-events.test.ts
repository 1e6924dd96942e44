import { expect, test } from 'vitest';
import type { Access } from '../../../../../proto/acl/access.ts';
import { readableEvent } from '../../../../../proto/acl/event-access.ts';
import { compileEventFilter, everyEvent } from '../../../../../proto/filter/event-filter.ts';
import { silenceCommand } from '../../../../sim/histories/commands.ts';
import { Scenario } from '../../scenario.ts';

/** The alerts since the last call. `Scenario` also has a webhook with the default routes. */
function alertsOf({ fsm }: Scenario): string[] {
  const alerts = fsm.log.splice(0).filter(({ Kind }) => Kind.startsWith('alert.'));
  return alerts.map(({ Kind, Output }) => `${Kind} ${Output.split('.')[0]}`);
}

test('a stopped service is one alert, although its check and the service are both problems', () => {
  const scenario = new Scenario();
  for (const status of ['passing', 'critical', 'passing'] as const) {
    scenario.instance('a', status);
    scenario.seconds(20);
  }
  expect(alertsOf(scenario)).toEqual([
    'alert.opened web: alive (shop) is critical',
    'alert.resolved web: alive (shop) has recovered after 20 s',
  ]);
  expect(scenario.sent).toHaveLength(2);
});

test('neither a silence nor two crashes of its agent announce a known failure again', () => {
  const scenario = new Scenario();
  scenario.disk('critical', 10);
  scenario.write(silenceCommand('s', 'web', 30_000));
  for (const life of [1, 2]) {
    scenario.seconds(60);
    scenario.fsm.failed('web', life);
    scenario.seconds(60);
    scenario.restart();
    scenario.fsm.alive('web');
  }
  scenario.seconds(60);
  scenario.disk('passing', 10);
  expect(alertsOf(scenario).filter((line) => line.includes('disk'))).toEqual([
    'alert.opened web: disk is critical',
    'alert.resolved web: disk has recovered after 5 min',
  ]);
});

test('a failure that begins in a silence is an alert when the silence ends', () => {
  const scenario = new Scenario();
  scenario.write(silenceCommand('s', 'web', 30_000));
  scenario.disk('critical', 29);
  expect(alertsOf(scenario)).toEqual([]);
  scenario.seconds(2);
  expect(alertsOf(scenario)).toEqual(['alert.opened web: disk is critical']);
});

test('a warning is an alert only while it is critical', () => {
  const scenario = new Scenario();
  for (const status of ['warning', 'critical', 'warning', 'passing'] as const) scenario.disk(status, 60);
  scenario.seconds(15 * 60);
  expect(alertsOf(scenario)).toEqual([
    'alert.opened web: disk is critical',
    'alert.resolved web: disk has a warning',
  ]);
  expect(scenario.sent.map(({ kind }) => kind)).toEqual(['firing', 'firing', 'resolved']);
});

test('a flapping check has as many alerts as the webhook has incidents', () => {
  const scenario = new Scenario();
  for (let change = 0; change < 20; change++) scenario.disk(change % 2 === 0 ? 'critical' : 'passing', 10);
  scenario.seconds(400);
  expect(scenario.sent.map(({ kind }) => kind)).toEqual([
    'firing',
    'resolved',
    'firing',
    'resolved',
    'flapping',
    'steady',
  ]);
  expect(alertsOf(scenario)).toHaveLength(6);
});

test('a filter by service gets the alert of a host with that service, if its token may read the service', () => {
  const scenario = new Scenario();
  scenario.instance('a', 'passing');
  scenario.fsm.failed('web');
  scenario.seconds(30);
  scenario.fsm.alive('web');
  scenario.seconds(30);
  const accessOf = (mayRead: boolean) =>
    ({
      allows: (right: string) => mayRead || right === 'node:read',
      readsWhole: () => mayRead,
    }) as unknown as Access;
  const kindsFor = (service: string, mayRead: boolean) =>
    scenario.fsm.log
      .flatMap((event) => readableEvent(accessOf(mayRead), event) ?? [])
      .filter(compileEventFilter({ ...everyEvent, kinds: ['alert.*'], services: [service] }, () => undefined))
      .map(({ Kind }) => Kind);
  expect(kindsFor('shop', true)).toEqual(['alert.opened', 'alert.resolved']);
  expect([kindsFor('blog', true), kindsFor('shop', false)]).toEqual([[], []]);
});

test.each([1, 2, 3])(
  'if a leader saves only %i commands of a large pass, the next leader loses and repeats nothing',
  (saved) => {
    const scenario = new Scenario();
    const checks = Array.from({ length: 200 }, (_, at) => `check-${at}`);
    for (const status of ['passing', 'critical', 'passing'] as const) {
      for (const check of checks) scenario.check(check, { status, output: 'x'.repeat(2_000) });
      scenario.withoutLeader(10);
    }
    const batches = [];
    while (batches.length === 0) batches.push(...(scenario.core.run(scenario.fsm) ?? []));
    expect(batches.length).toBeGreaterThan(saved);
    for (const batch of batches.slice(0, saved)) scenario.write({ kind: 'notify.store', ...batch });
    scenario.restart();
    scenario.seconds(60);
    for (const kind of ['alert.opened', 'alert.resolved', 'problem.opened', 'problem.resolved'])
      expect(
        scenario.fsm.log
          .filter(({ Kind }) => Kind === kind)
          .map(({ Check }) => Check)
          .sort(),
        kind,
      ).toEqual(checks.toSorted());
  },
);

test('each step of an alert has the title that a receiver gets', () => {
  const scenario = new Scenario();
  scenario.instance('a', 'passing');
  const titles: string[] = [];
  const step = (change: () => void) => {
    change();
    scenario.seconds(90);
    titles.push(...scenario.titles().map((title) => title.replace('ops ', '')));
  };
  const script = { name: 'Accepts writes', serviceId: 'a', notes: 'Call Ada' };
  step(() => scenario.check('check-a', { ...script, status: 'critical', output: 'OOM\nmore' }));
  step(() => scenario.check('check-a', { ...script, status: 'passing', output: 'OK' }));
  step(() => scenario.fsm.failed('web', 1));
  step(() => scenario.fsm.alive('web'));
  step(() => scenario.disk('critical'));
  step(() => scenario.disk('warning'));
  expect(titles).toEqual([
    'shop on web is down: OOM',
    'shop on web has recovered after 2 min',
    'web has failed',
    expect.stringContaining('web has recovered after'),
    'disk on web is critical',
    'disk on web has a warning',
  ]);
  expect(scenario.fsm.log.filter(({ Title }) => Title !== undefined).map(({ Title }) => Title)).toEqual(
    titles,
  );
});

test('a token that may not read what has failed does not get its title', () => {
  const scenario = new Scenario();
  scenario.fleet.addHost('db');
  const onDb = { depends_on: [{ node: 'db' }] };
  scenario.fleet.setCheck('web', 'cart', 'passing', onDb);
  scenario.seconds(90);
  scenario.fleet.fail('db');
  scenario.fleet.setCheck('web', 'cart', 'critical', onDb);
  scenario.seconds(60);
  const access = { allows: (_: string, name: string) => name === 'web' } as unknown as Access;
  const alert = scenario.fsm.log.findLast(({ Kind }) => Kind.startsWith('alert.'))!;
  expect([alert.Title, readableEvent(access, alert)?.Title]).toEqual([
    'db has failed',
    'A problem that affects web has begun',
  ]);
});
