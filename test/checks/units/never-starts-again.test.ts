/**
 * Timers and daemons that systemd does not call failed. The answers are built by hand, after those of
 * systemd 252.
 */
import { expect, test } from 'vitest';
import { Replay } from './replay.ts';

type Properties = Record<string, string>;
const active = (SubState: string, more: Properties = {}) => ({ ActiveState: 'active', SubState, ...more });
const calendar = (value: string) => ({ TimersCalendar: `{ OnCalendar=${value} ; next_elapse=(null) }` });
const monotonic = (name: string) => ({ TimersMonotonic: `{ ${name}=1h ; next_elapse=0 }` });
const defaults = { LoadState: 'loaded', ActiveState: 'inactive', SubState: 'dead', UnitFileState: 'enabled' };

/** Runs the checks at each of the times, and returns all changes. */
async function changesAt(seconds: number[], units: Properties[], replay = new Replay()) {
  const all = units.map((unit): Properties => ({ ...defaults, ...unit }));
  const list = all
    .map((unit) => `${unit.Id} ${unit.LoadState} ${unit.ActiveState} ${unit.SubState}`)
    .join('\n');
  const textOf = (unit: Properties) =>
    Object.entries(unit)
      .map((pair) => pair.join('='))
      .join('\n');
  const shown = Object.fromEntries(all.map((unit) => [unit.Id, textOf(unit)]));
  const changes: Properties = {};
  for (const second of seconds)
    Object.assign(changes, await replay.changesAfter({ nowMs: second * 1_000, list, shown }));
  return changes;
}

test.each([
  ['an error in its file', active('elapsed', { LoadState: 'bad-setting' }), {}, 'critical'],
  ['no first run', active('elapsed', monotonic('OnUnitActiveUSec')), {}, 'critical'],
  ['a job that stays active', active('running', calendar('*-*-* *:00:00')), active('exited'), 'critical'],
  [
    'an active job that is not due',
    active('running', calendar('*-*-* 00:00:00')),
    active('exited'),
    'passing',
  ],
  ['one run that stays active', active('running', monotonic('OnBootUSec')), active('exited'), 'passing'],
  ['one run in each boot', active('elapsed', monotonic('OnBootUSec')), {}, 'passing'],
  ['only past dates', active('elapsed', calendar('2020-*-* 00:00:00')), {}, 'passing'],
  ['a running job', active('elapsed', monotonic('OnUnitInactiveUSec')), active('running'), 'passing'],
  ['a queued job', active('elapsed', monotonic('OnUnitActiveUSec')), { Job: '7' }, 'passing'],
])('a timer with %s', async (_, timer, job, status) => {
  const changes = await changesAt(
    [10, 4_000, 4_030],
    [
      { Id: 'a.timer', Unit: 'report.service', InactiveExitTimestampMonotonic: '1', ...timer },
      { Id: 'report.service', TriggeredBy: 'a.timer', Type: 'oneshot', UnitFileState: 'static', ...job },
    ],
  );
  expect([changes['a.timer'] ?? 'passing', changes['os_service: report'] ?? 'passing']).toEqual([
    status,
    status,
  ]);
});

test.each([
  ['simple', 'a restart', 'critical'],
  ['simple', 'a reboot', 'critical'],
  ['oneshot', 'a reboot', 'passing'],
])('a working %s service that a condition skips at %s is %s', async (Type, event, status) => {
  const replay = new Replay();
  const service = { Id: 'a.service', Type, RemainAfterExit: Type === 'oneshot' ? 'yes' : 'no' };
  await changesAt([10], [active(Type === 'oneshot' ? 'exited' : 'running', service)], replay);
  if (event === 'a reboot') replay.restartAgent();
  const InactiveExitTimestampMonotonic = event === 'a reboot' ? '0' : '1';
  const skipped = {
    ...service,
    InactiveExitTimestampMonotonic,
    ConditionResult: 'no',
    ConditionTimestampMonotonic: '2',
  };
  expect((await changesAt([20, 50], [skipped], replay)).a ?? 'passing').toBe(status);
});
