import { expect, test } from 'vitest';
import { plannedMaintenanceCommands } from '../../../../server/leader/planned-maintenance.ts';
import type { CommandBody } from '../../../../server/state/fsm/command.ts';
import { silenceNodes } from '../../notify/commands.ts';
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
