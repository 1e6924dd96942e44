/** A service whose last instance went with its host is expected back. */
import { expect, test } from 'vitest';
import type { AbsenceReason } from '../../../proto/schema/absence.ts';
import { statusNow } from '../../../server/state/fsm/availability/track.ts';
import { identityOf } from '../fsm-harness.ts';
import { Scenario } from './scenario.ts';

const missing = 'ops shop is down';

/** `secondsBefore` is the time from the deregistration to the shutdown, or null if the instance stays. */
function afterShutdown(secondsBefore: number | null): Scenario {
  const run = new Scenario();
  run.instance('shop', 'passing');
  run.seconds(120);
  if (secondsBefore !== null) run.record({ kind: 'service.remove', service: 'shop' });
  run.seconds(secondsBefore ?? 0);
  run.shutDown();
  run.seconds(45);
  return run;
}

function start(run: Scenario, Absence: AbsenceReason): void {
  run.write({ kind: 'node.alive', identity: identityOf('web'), incarnation: 2, evidence: { Absence } });
}

test.each([2, 90, null])(
  'a service that stopped %s s before a reboot is missing until it returns',
  (seconds) => {
    const run = afterShutdown(seconds);
    start(run, 'host_rebooted');
    run.seconds(400);
    expect(run.titles()).toEqual([]);
    run.seconds(300);
    expect(run.render(run.sent[0]!).text).toContain('has not returned since the shutdown of its host');
    expect(run.titles()).toEqual([missing]);
    expect(statusNow(run.fsm.fsm.state.tracks.service.present.get('shop')!)).toBe('down');
    run.instance('shop', 'passing');
    run.seconds(70);
    expect(run.titles()).toEqual([expect.stringContaining('shop has recovered')]);
  },
);

test('`rollcall retire` ends the problem, or the wait', () => {
  for (const [seconds, titles] of [
    [700, 2],
    [10, 0],
  ] as const) {
    const run = afterShutdown(2);
    start(run, 'host_rebooted');
    run.seconds(seconds);
    run.write({ kind: 'service.retire', name: 'shop' });
    run.seconds(900);
    expect(run.titles()).toHaveLength(titles);
  }
});

test.each<[string, number | null, (run: Scenario) => void]>([
  ['only the agent was restarted', 2, (run) => start(run, 'agent_restarted')],
  ['the agent was restarted without it', null, (run) => start(run, 'agent_restarted')],
  ['it was removed long before', 600, (run) => start(run, 'host_rebooted')],
  ['its host is retired', 2, (run) => run.write({ kind: 'node.retire', node: 'web', isLeaving: false })],
  [
    'it has moved',
    2,
    (run) => {
      start(run, 'host_rebooted');
      run.fleet.addHost('db');
      run.instance('shop', 'passing', 'db');
    },
  ],
  [
    'its host is in maintenance',
    2,
    (run) => {
      start(run, 'host_rebooted');
      run.fleet.setMaintenance('web', true);
    },
  ],
])('a service is not missing if %s', (_, seconds, then) => {
  const run = afterShutdown(seconds);
  then(run);
  run.seconds(1_800);
  expect(run.titles()).toEqual([]);
});

test('a reboot that is logged afterwards counts, as that of the only server', () => {
  const run = new Scenario();
  run.instance('shop', 'passing');
  run.record({ kind: 'service.remove', service: 'shop' });
  const goneWallMs = run.fsm.wallMs + 2_000;
  run.fsm.wallMs += 3_600_000;
  const times = { goneWallMs, returnedWallMs: run.fsm.wallMs };
  const { nodeId } = identityOf('web');
  run.write({
    kind: 'node.absence',
    node: 'web',
    nodeId,
    state: 'left',
    ...times,
    evidence: { Absence: 'host_rebooted' },
  });
  run.seconds(30);
  expect(run.titles()).not.toContain(missing);
  run.seconds(400);
  expect(run.titles()).toContain(missing);
});
