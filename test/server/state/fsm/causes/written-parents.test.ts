/** What a host learns about the parents of the check `door` before a repair, and what counts as a parent's cause. */
import { expect, test } from 'vitest';
import { parentsVerdictOf } from '../../../../../server/state/fsm/causes/written-parents.ts';
import { listOpenProblems } from '../../../../../server/state/fsm/problems/list.ts';
import { FsmHarness } from '../../../fsm-harness.ts';
import { type CheckKeys, Fleet } from '../../../notify/fleet.ts';
import { Scenario } from '../../../notify/scenario.ts';

const db = { service: 'db' };
const door = { node: 'web', check: 'door' };
const neverWorked = { workedWallMs: -Infinity, restarted: [] };

function setDb(fleet: Fleet, node: string, status: 'passing' | 'critical', keys: CheckKeys = {}): void {
  fleet.addService(node, 'db');
  fleet.setCheck(node, 'db', status, { ...db, ...keys });
}

test.for<[string, CheckKeys['depends_on'] & {}, (fleet: Fleet) => void, down: string, harmless: number]>([
  ['a failed service', [db], (fleet) => setDb(fleet, 'db-1', 'critical'), 'service db', 0],
  [
    'a working service, whose existence is not revealed',
    [db],
    (fleet) => setDb(fleet, 'db-1', 'passing'),
    '',
    0,
  ],
  [
    'a service that works here and elsewhere',
    [db],
    (fleet) => {
      for (const node of ['web', 'db-1']) setDb(fleet, node, 'passing');
    },
    '',
    1,
  ],
  ['a service that only this host has', [db], (fleet) => setDb(fleet, 'web', 'passing'), '', 0],
  ['a failed host', [{ node: 'db-1' }], (fleet) => fleet.fail('db-1'), 'node db-1', 0],
  ['a host that was shut down', [{ node: 'db-1' }], (fleet) => fleet.shutDown('db-1'), 'node db-1', 0],
  [
    'a host in maintenance',
    [{ node: 'db-1' }],
    (fleet) => fleet.setMaintenance('db-1', true),
    'node db-1',
    0,
  ],
  [
    'a cycle across hosts',
    [db],
    (fleet) => setDb(fleet, 'db-1', 'critical', { depends_on: [{ node: 'web', check: 'door' }] }),
    '',
    1,
  ],
  [
    'the check of a program',
    [{ node: 'web', check: 'nginx' }],
    (fleet) => fleet.setCheck('web', 'nginx', 'critical', { labels: { covers: '80' } }),
    '',
    0,
  ],
  ['the own host', [], (fleet) => fleet.fail('web'), '', 0],
])('%s', ([, depends_on, change, down, harmless]) => {
  const { fleet, fsm } = new Scenario();
  fleet.addHost('db-1');
  fleet.setCheck('web', 'door', 'critical', { depends_on });
  change(fleet);
  const verdict = parentsVerdictOf(fsm.fsm.state, door, neverWorked);
  expect([verdict.down, verdict.harmless.length]).toEqual([down, harmless]);
});

test.for<[string, (fleet: Fleet) => void, isOutlived: boolean]>([
  ['has a failed check', (fleet) => setDb(fleet, 'db-1', 'critical'), true],
  ['has lost its agent', (fleet) => fleet.fail('db-1'), true],
  ['was shut down', (fleet) => fleet.shutDown('db-1'), true],
  ['is in maintenance', (fleet) => fleet.setMaintenance('db-1', true), false],
])('a check that has worked for long while its parent %s', ([, change, isOutlived]) => {
  const run = new Scenario();
  const { fleet, fsm } = run;
  fleet.addHost('db-1');
  setDb(fleet, 'db-1', 'passing');
  run.seconds(120);
  change(fleet);
  const failedWallMs = fsm.wallMs;
  run.seconds(17 * 60);
  fleet.setCheck('web', 'door', 'critical', { depends_on: [db] });
  const downAfter = (minutes: number) =>
    parentsVerdictOf(fsm.fsm.state, door, { workedWallMs: failedWallMs + minutes * 60_000, restarted: [] })
      .down;
  expect([downAfter(14), downAfter(16)]).toEqual(['service db', isOutlived ? '' : 'service db']);
});

test('a check of the program that the repair restarts holds nothing back', () => {
  const { fleet, fsm } = new Scenario();
  fleet.setCheck('web', 'unit', 'critical');
  fleet.setCheck('web', 'door', 'critical', { depends_on: [{ check: 'unit' }] });
  const downWith = (...restarted: string[]) =>
    parentsVerdictOf(fsm.fsm.state, door, { ...neverWorked, restarted }).down;
  expect([downWith(), downWith('unit')]).toEqual(['check unit', '']);
});

test('the `depends_on` of a node counts for its checks', () => {
  const { fleet, fsm } = new Scenario();
  fleet.addHost('switch-1');
  fleet.addHost('till', { meta: { depends_on: 'switch-1' } });
  fleet.setCheck('till', 'door', 'critical');
  fleet.fail('switch-1');
  expect(parentsVerdictOf(fsm.fsm.state, { node: 'till', check: 'door' }, neverWorked)).toMatchObject({
    down: 'node switch-1',
    hasNodeParents: true,
  });
});

test.for<[string, CheckKeys['depends_on'] & {}, 'passing' | 'critical', string]>([
  ['the service', [db], 'critical', 'db'],
  ['its check', [{ check: 'db' }], 'critical', 'db'],
  ['another dependent', [{ service: 'api' }], 'critical', 'db'],
  ['something else', [{ check: 'disk' }], 'critical', 'db proxy'],
  ['a service that it alone keeps out of discovery', [db], 'passing', 'proxy'],
])(
  'the causes of a service, beside a check of its host that depends on %s',
  ([, depends_on, status, causes]) => {
    const run = new Scenario();
    const { fleet } = run;
    setDb(fleet, 'web', 'passing');
    fleet.addService('web', 'api');
    fleet.setCheck('web', 'api', 'critical', { service: 'api', depends_on: [db] });
    fleet.setCheck('web', 'proxy', 'critical', { depends_on });
    fleet.setCheck('web', 'db', status, db);
    run.seconds(120);
    const problems = listOpenProblems(run.fsm.fsm.state, run.fsm);
    const service = problems.find(({ kind, serviceName }) => kind === 'service' && serviceName === 'db')!;
    const checks = problems.flatMap(({ key, check }) => (service.causes.includes(key) ? check : []));
    expect(checks.sort().join(' ')).toBe(causes);
  },
);

test('until the upgrade is finalized, a dependent check of the host stays among the causes', () => {
  const harness = new FsmHarness(8);
  const fleet = new Fleet(harness);
  fleet.addHost('web');
  setDb(fleet, 'web', 'passing');
  fleet.setCheck('web', 'proxy', 'critical', { depends_on: [db] });
  fleet.setCheck('web', 'db', 'critical', db);
  const service = listOpenProblems(harness.fsm.state, harness).find(({ kind }) => kind === 'service');
  expect(service!.causes).toHaveLength(2);
});
