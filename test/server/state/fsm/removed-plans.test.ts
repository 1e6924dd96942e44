import { expect, test } from 'vitest';
import { plannedMaintenanceCommands } from '../../../../server/leader/planned-maintenance.ts';
import type { CommandBody } from '../../../../server/state/fsm/command.ts';
import { silencesAfterForceLeave } from '../../../../server/state/fsm/enrollment/retire-node.ts';
import { ruleOf } from '../../../../server/state/fsm/former-rules.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { silenceNodes } from '../../notify/commands.ts';
import { Fleet } from '../../notify/fleet.ts';
import { Teams, target } from '../../notify/teams.ts';

test('the successor of a removed target is not in its planned maintenance, and other plans stay', () => {
  const run = new Teams([target('switch'), target('nas')]);
  const { state } = run.fsm.fsm;
  const followPlans = () => run.write(...plannedMaintenanceCommands(state, run.fsm.wallMs));
  for (const node of ['switch', 'nas', 'web', 'db-*']) {
    const { silence } = silenceNodes(node) as Extract<CommandBody, { kind: 'silence.put' }>;
    run.write({ kind: 'silence.putMaintenance', silence, announcement: '', accessorId: '' });
  }
  followPlans();
  run.fleet.applyFiles({ targets: [target('nas')] }, true);
  run.shutDown('web');
  run.write({ kind: 'node.retire', node: 'web', isLeaving: false });
  expect([...state.silences.keys()]).toEqual(['nas', 'db-*']);
  run.fleet.applyFiles({ targets: [target('switch'), target('nas')] });
  followPlans();
  run.turn(['switch', 'nas'], 'critical', 90);
  expect(run.firstLines()).toEqual(['ops: switch is down: connection refused']);
});

test('the removal of a target cancels no maintenance that is over', () => {
  const run = new Teams([target('switch'), target('nas')]);
  const { silence } = silenceNodes('switch') as Extract<CommandBody, { kind: 'silence.put' }>;
  const short = { ...silence, durationMs: 60_000 };
  run.write({ kind: 'silence.putMaintenance', silence: short, announcement: '', accessorId: '' });
  run.seconds(120);
  run.fleet.applyFiles({ targets: [target('nas')] }, true);
  const plans = run.fsm.events.filter(({ Kind }) => Kind === 'maintenance.planned');
  expect(plans.map(({ Evidence }) => Object(Evidence).Action)).toEqual(['added']);
});

const limited = ['once', 'weekly until', 'silence'];

test.each([
  ['keeps those that have an end', [false], limited],
  ['keeps them when it is repeated', [false, false], limited],
  ['ends all with --revoke', [true], []],
  ['ends all if --revoke comes later', [false, true], []],
  ['ends all until the upgrade is finalized', [false], [], 8],
] as const)('of the silences of a host, force-leave %s', (_, revocations, expected, level?: number) => {
  for (const exit of ['failure', 'shutdown']) {
    const harness = new FsmHarness(level);
    const { state } = harness.fsm;
    harness.alive('web');
    const { silence } = silenceNodes('web') as Extract<CommandBody, { kind: 'silence.put' }>;
    const weekly = (endWallMs: number | null) => ({ cron: '0 3 * * 0', timezone: 'UTC', endWallMs });
    const plans = { once: null, 'weekly until': weekly(harness.wallMs + 1e9), weekly: weekly(null) };
    for (const [id, recurring] of Object.entries(plans)) {
      const plan = { ...silence, id, recurring };
      harness.commit({ kind: 'silence.putMaintenance', silence: plan, announcement: '', accessorId: '' });
    }
    harness.commit({ kind: 'silence.put', silence: { ...silence, id: 'silence' } });
    harness.commit({ kind: 'silence.put', silence: { ...silence, id: 'of the host' }, host: 'web' });
    if (exit === 'failure') harness.failed('web');
    else harness.commit({ kind: 'node.left', node: 'web', life: 1, cause: 'leave' });
    for (const isRevocation of revocations) {
      const fields = ruleOf(state, silencesAfterForceLeave)(isRevocation);
      harness.commit({ kind: 'node.retire', node: 'web', isLeaving: false, ...fields });
    }
    expect([...state.silences.keys()]).toEqual(expected);
  }
});

test.each([
  [false, ['once']],
  [true, []],
])('when the last host of a site gets force-leave (--revoke: %s), the site keeps %j', (revokes, expected) => {
  const harness = new FsmHarness();
  const { state } = harness.fsm;
  const fleet = new Fleet(harness);
  fleet.addHost('till', { site: 'lisbon' });
  const { silence } = silenceNodes('') as Extract<CommandBody, { kind: 'silence.put' }>;
  const match = { ...silence.match, labels: { site: 'lisbon' } };
  const plans = { once: null, nightly: { cron: '0 20 * * *', timezone: 'UTC', endWallMs: null } };
  for (const [id, recurring] of Object.entries(plans)) {
    const plan = { ...silence, id, match, recurring };
    harness.commit({ kind: 'silence.putMaintenance', silence: plan, announcement: '', accessorId: '' });
  }
  fleet.failSite('lisbon');
  harness.commit({
    kind: 'node.retire',
    node: 'till',
    isLeaving: false,
    ...silencesAfterForceLeave(revokes),
  });
  expect([state.catalog.node('lisbon'), [...state.silences.keys()]]).toEqual([undefined, expected]);
});
