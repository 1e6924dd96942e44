/** What holds a problem back, in stories with fixed steps. */
import { describe, expect, test } from 'vitest';
import { notifyConfigOf } from '../../../../../proto/schema/notify/config-of.ts';
import { explain } from '../../../../../server/notify/decide/explain.ts';
import { readAvailability } from '../../../../../server/state/fsm/availability/read.ts';
import { FsmHarness } from '../../../fsm-harness.ts';
import { acknowledge, silenceNodes } from '../../commands.ts';
import { type CheckKeys, Fleet } from '../../fleet.ts';
import { type Route, Scenario, settingsOf } from '../../scenario.ts';
import { listEntries, listedProblems } from './listed.ts';

const onlyCart: Route = { receiver: 'ops', match: { check: 'cart' } };
const onPostgres = { depends_on: [{ service: 'postgres' }] };

/** The problems that were notified since the last call, as `receiver node/check`. */
function told(run: Scenario): string[] {
  return run.sent
    .splice(0)
    .filter(({ kind }) => kind === 'firing')
    .flatMap(({ receiver, alerts }) => alerts.map(({ node, check }) => `${receiver} ${node}/${check}`));
}

function addPostgres({ fleet }: Scenario, node: string): void {
  fleet.addService(node, 'postgres');
  fleet.setCheck(node, 'ready', 'passing', { service: 'postgres' });
}

/** The check `cart` on `web` passes, and then fails for five minutes. */
function failCart(run: Scenario, keys: CheckKeys): void {
  run.fleet.setCheck('web', 'cart', 'passing', keys);
  run.seconds(90);
  run.fleet.setCheck('web', 'cart', 'critical', keys);
  run.seconds(300);
}

test('a check that does not affect discovery does not make its service a failed parent', () => {
  const run = new Scenario();
  addPostgres(run, 'db-1');
  run.fleet.setCheck('db-1', 'backup', 'critical', { service: 'postgres', affects_discovery: false });
  failCart(run, onPostgres);
  expect(told(run)).toEqual(['ops db-1/backup', 'ops web/cart']);
});

test('a paused parent that is failing holds a problem back for 24 hours', () => {
  const run = new Scenario();
  run.fleet.addTarget('switch', ['web']);
  run.fleet.setPaused('switch', true);
  run.fleet.setTarget('switch', 'critical');
  failCart(run, { depends_on: [{ node: 'switch' }] });
  run.withoutLeader(24 * 3_600 - 330);
  run.seconds(20);
  expect(told(run)).toEqual([]);
  run.seconds(60);
  expect(told(run)).toEqual(['ops web/cart']);
});

test.each([
  ['a remote host', { site: '' }, ['ops backup/run', 'ops printer/port']],
  ['a client host', {}, ['ops printer/port']],
])('the maintenance of %s that is shut down holds back what needs its reports', (_, options, missing) => {
  const run = new Scenario();
  const { fleet } = run;
  fleet.addHost('office', options);
  fleet.addTarget('printer', ['office']);
  if ('site' in options) fleet.addJob('backup', {}, 'office');
  fleet.setMaintenance('office', true);
  fleet.shutDown('office');
  fleet.setTarget('printer', 'stale');
  if ('site' in options) fleet.miss('backup');
  run.seconds(300);
  expect(told(run)).toEqual([]);
  fleet.start('office');
  fleet.setMaintenance('office', false);
  run.seconds(60);
  expect(told(run).sort()).toEqual(missing);
});

test('a failed instance is the root, and not one in maintenance, whatever their names', () => {
  for (const [planned, failed] of [
    ['db-1', 'db-2'],
    ['db-2', 'db-1'],
  ] as const) {
    const run = new Scenario(onlyCart);
    for (const node of ['db-1', 'db-2']) addPostgres(run, node);
    run.fleet.setMaintenance(planned, true, 'postgres');
    run.fleet.setCheck(failed, 'ready', 'critical', { service: 'postgres' });
    failCart(run, onPostgres);
    expect(told(run)).toEqual([`ops ${failed}/ready`]);
  }
});

test('the instance that failed last is the root, and not one that was acknowledged before', () => {
  for (const [first, last] of [
    ['db-1', 'db-2'],
    ['db-2', 'db-1'],
  ] as const) {
    const run = new Scenario(onlyCart);
    for (const node of ['db-1', 'db-2']) addPostgres(run, node);
    run.fleet.setCheck(first, 'ready', 'critical', { service: 'postgres' });
    run.seconds(90);
    run.write(acknowledge({ node: first, check: 'ready' }));
    run.fleet.setCheck(last, 'ready', 'critical', { service: 'postgres' });
    failCart(run, onPostgres);
    expect(told(run)).toEqual([`ops ${last}/ready`]);
  }
});

test('dependents on other nodes do not count toward the limit for the node of the root', () => {
  const run = new Scenario(onlyCart);
  const keys = { depends_on: [{ node: 'db-1', check: 'ready' }] };
  for (let n = 0; n < 101; n++) run.fleet.setCheck('app', `page-${n}`, 'passing', keys);
  run.fleet.setCheck('db-1', 'lag', 'passing', keys);
  run.fleet.setCheck('db-1', 'ready', 'critical');
  failCart(run, keys);
  expect(told(run)).toEqual(['ops db-1/ready']);
});

test('of two failed parents, the one without a silence is the root, whatever their order', () => {
  for (const parents of [
    ['nas', 'switch'],
    ['switch', 'nas'],
  ]) {
    const run = new Scenario(onlyCart);
    run.write(silenceNodes('nas'));
    for (const node of parents) run.fleet.addHost(node);
    for (const node of parents) run.fleet.fail(node);
    failCart(run, { depends_on: parents.map((node) => ({ node })) });
    expect(told(run)).toEqual(['ops switch/']);
  }
});

test('explain names the receiver that hears of a site through a route for its hosts', () => {
  const route = { receiver: 'ops', match: { node: 'till-*' } };
  const run = new Scenario(route);
  for (const node of ['till-1', 'till-2']) run.fleet.addHost(node, { site: 'lisbon' });
  const { fsm, wallMs } = run.fsm;
  const site = { node: 'lisbon', check: '' };
  const { Receivers } = explain(fsm.state, notifyConfigOf(settingsOf(route)), site, wallMs);
  run.fleet.failSite('lisbon');
  run.seconds(120);
  expect(told(run)).toEqual(['ops lisbon/']);
  expect(Receivers).toMatchObject([{ Receiver: 'ops' }]);
});

test('a route for whole services does not keep the root of a check from the same receiver', () => {
  const run = new Scenario(onlyCart, { receiver: 'ops', match: { kind: 'service' } });
  addPostgres(run, 'db-1');
  run.seconds(90);
  run.fleet.fail('db-1');
  failCart(run, { depends_on: [{ node: 'db-1' }] });
  expect(told(run)).toContain('ops db-1/');
});

describe('three checks that depend on a failed host are part of its entry in the list', () => {
  async function entries(host: { site?: string }): Promise<string[]> {
    const run = new Scenario();
    run.fleet.addHost('nas', host);
    const setChecks = (status: 'passing' | 'critical') => {
      for (const id of ['cart', 'mail', 'wiki'])
        run.fleet.setCheck('web', id, status, { depends_on: [{ node: 'nas' }] });
      run.seconds(120);
    };
    setChecks('passing');
    run.fleet.fail('nas');
    setChecks('critical');
    return listEntries(run);
  }
  test('a remote host', async () => expect(await entries({ site: '' })).toEqual(['nas/ +3']));
  test('a client agent', async () => expect(await entries({})).toEqual(['nas/ +3']));
});

test('the list does not call a problem acknowledged because its root is', async () => {
  const run = new Scenario();
  run.fleet.addHost('nas');
  run.fleet.fail('nas');
  failCart(run, { depends_on: [{ node: 'nas' }] });
  run.write(acknowledge({ node: 'nas' }));
  const { problems } = await listedProblems(run);
  expect(problems.map(({ node, acknowledgedBy }) => [node, acknowledgedBy]).sort()).toEqual([
    ['nas', 'ann'],
    ['web', ''],
  ]);
});

test('the maintenance of one instance is not explained as that of its node', async () => {
  const run = new Scenario();
  addPostgres(run, 'db-1');
  run.fleet.setMaintenance('db-1', true, 'postgres');
  failCart(run, onPostgres);
  const { problems } = await listedProblems(run);
  expect(problems.map(({ withheld }) => withheld?.text)).toEqual([
    'held back while there is maintenance on service postgres on db-1',
  ]);
});

describe.each([
  {
    kind: 'target',
    add: (fleet: Fleet) => fleet.addTarget('router', ['web']),
    set: (fleet: Fleet, status: 'passing' | 'critical') => fleet.setTarget('router', status),
  },
  {
    kind: 'cron job',
    add: (fleet: Fleet) => fleet.addJob('router'),
    set: (fleet: Fleet, status: 'passing' | 'critical') => fleet.report('router', status),
  },
])('the target shop depends on a $kind', ({ add, set }) => {
  function addBoth(fleet: Fleet): void {
    add(fleet);
    fleet.addTarget('shop', ['web'], { depends_on: [{ node: 'router' }] });
  }

  function started(): Scenario {
    const run = new Scenario();
    addBoth(run.fleet);
    run.seconds(90);
    return run;
  }

  test('a paused parent that works holds nothing back', () => {
    const run = started();
    run.fleet.setPaused('router', true);
    run.fleet.setTarget('shop', 'critical');
    run.seconds(120);
    expect(told(run)).toEqual(['ops shop/port']);
  });

  test('maintenance without an end is a pause', () => {
    const run = started();
    run.fleet.setAppliedMaintenance('router', true);
    run.fleet.setTarget('shop', 'critical');
    run.seconds(120);
    expect(told(run)).toEqual(['ops shop/port']);
  });

  test('a paused parent holds shop back until that parent recovers', () => {
    const run = started();
    run.fleet.setPaused('router', true);
    set(run.fleet, 'critical');
    run.fleet.setTarget('shop', 'critical');
    run.seconds(300);
    expect(told(run)).toEqual([]);
    set(run.fleet, 'passing');
    run.seconds(120);
    expect(told(run)).toEqual(['ops shop/port']);
  });

  test('maintenance with an end holds shop back, although the parent works', () => {
    const run = started();
    run.fleet.setAppliedMaintenance('router', true, 3_600_000);
    run.fleet.setTarget('shop', 'critical');
    run.seconds(300);
    expect(told(run)).toEqual([]);
  });

  /** The status in the uptime history of shop, which has failed behind a paused parent that works. */
  function recorded(): string | undefined {
    const harness = new FsmHarness();
    const fleet = new Fleet(harness);
    fleet.addHost('web');
    addBoth(fleet);
    fleet.setPaused('router', true);
    harness.alive('web');
    fleet.setTarget('shop', 'critical');
    const now = { wallMs: harness.wallMs + 300_000, clusterMs: harness.clusterMs + 300_000 };
    const query = { kind: 'node', name: 'shop', sinceWallMs: 0, dayStartsWallMs: [] } as const;
    const { spans } = readAvailability(harness.fsm.state, query, { ...now, leaderlessSinceWallMs: null });
    return spans.at(-1)?.status;
  }

  test('the failure counts in the uptime', () => expect(recorded()).toBe('critical'));
});
