/**
 * The properties in these tests are written by hand, as systemd 252 reports them. `../units/` replays real
 * recordings.
 */
import { expect, test } from 'vitest';
import type { Sandbox } from '../../../checks/script/sandbox.ts';
import { osServiceCheck } from '../../../checks/types/os-service.ts';
import type { FileFacts } from '../../../proto/runtime/check-host.ts';
import type { SpecOf } from '../../../proto/schema/definitions.ts';
import { define } from '../fakes.ts';
import { context } from '../real-host.ts';

type Properties = Record<string, string | number>;

function unit(state: string, more: Properties = {}): Properties {
  const [ActiveState = '', SubState = ActiveState] = state.split('/');
  const service = {
    Type: 'simple',
    NotifyAccess: 'none',
    RuntimeMaxUSec: 'infinity',
    Result: 'success',
    NRestarts: 0,
  };
  return { Id: 'a.service', LoadState: 'loaded', ActiveState, SubState, ...service, ...more };
}

/**
 * The times, in seconds, at which the process started and ended, and at which the unit left the state
 * `active`.
 */
function times(start: number, exit: number, leftActive: number): Properties {
  return {
    ExecMainStartTimestampMonotonic: start * 1e6,
    ExecMainExitTimestampMonotonic: exit * 1e6,
    ActiveExitTimestampMonotonic: leftActive * 1e6,
  };
}

/** A check whose systemctl prints the units of `host`, or fails with `host.error`. */
function check(keys: object = {}) {
  const host = {
    units: [] as Properties[],
    error: '',
    errorsLeft: Infinity,
    timedOut: false,
    hasSystemd: true,
    nowMs: 0,
  };
  const print = (args: readonly string[]) =>
    args[1] === 'list-units'
      ? host.units
          .map((each) => `${each.Id}  ${each.LoadState} ${each.ActiveState}  ${each.SubState} Some text\n`)
          .join('')
      : host.units
          .filter(({ Id }) => args.includes(String(Id)))
          .map((each) =>
            Object.entries(each)
              .map(([key, value]) => `${key}=${value}\n`)
              .join(''),
          )
          .join('\n');
  const sandbox = {
    async run({ args }: { args: readonly string[] }) {
      if (host.errorsLeft-- === 0) host.error = '';
      const output = Buffer.from(host.error || print(args));
      const exitCode = host.error === '' ? 0 : 1;
      return { ok: true, result: { output, outputBytes: output.length, exitCode, timedOut: host.timedOut } };
    },
  } as unknown as Sandbox;
  const file = async () => (host.hasSystemd ? ({} as FileFacts) : Promise.reject({ code: 'ENOENT' }));
  const fstab = [{ path: '/srv', type: 'ext4', source: '/dev/sdb', options: [] }];
  const mounts = async () => ({ mounts: [], fstab });
  const type = osServiceCheck(sandbox, { nowMs: () => host.nowMs }, { file, mounts });
  const spec = define({ os_service: '*', interval: '30s', ...keys }).spec as SpecOf<'os_service'>;
  return { host, run: () => type.run(spec, context()) };
}

/** Runs a new check once for each state of one unit, `stepS` seconds apart. */
async function statuses(states: Properties[], stepS = 30): Promise<string[]> {
  const { host, run } = check();
  const seen: string[] = [];
  for (const state of states) {
    host.units = [state];
    const [item] = (await run()).items!;
    seen.push(item?.isInconclusive ? 'unknown' : (item?.status ?? 'removed'));
    host.nowMs += stepS * 1_000;
  }
  return seen;
}

const crashed = { Result: 'exit-code', ...times(10, 20, 20.001) };
const stopped = { Result: 'exit-code', ...times(10, 20, 19.999) };
const running = (NRestarts: number) => unit('active/running', { NRestarts });
const waiting = (NRestarts: number, more = crashed) =>
  unit('activating/auto-restart', { NRestarts, ...more });

test.each([
  ['has crashed', unit('failed', { ...crashed, ExecMainStatus: 143 }), 'critical'],
  ['failed to start', unit('failed', { Result: 'timeout', ...times(10, 20, 5) }), 'critical'],
  [
    'is a failed mount',
    { Id: 'data.mount', LoadState: 'loaded', ActiveState: 'failed', SubState: 'failed' },
    'critical',
  ],
  ['was stopped', unit('inactive/dead', crashed), 'passing'],
  ['was deleted after its crash', unit('failed', { ...crashed, LoadState: 'not-found' }), 'passing'],
  ['exited with an error when it was stopped', unit('failed', stopped), 'passing'],
  ['had to be killed when it was stopped', unit('failed', { ...stopped, Result: 'timeout' }), 'passing'],
  ['ran out of memory', unit('failed', { ...stopped, Result: 'oom-kill' }), 'critical'],
  ['ran for too long', unit('failed', { ...stopped, Result: 'timeout', RuntimeMaxUSec: '1s' }), 'critical'],
  ['may have stopped itself', unit('failed', { ...stopped, NotifyAccess: 'main' }), 'critical'],
  ['is starting', unit('activating/start'), 'unknown'],
  ['crashes after seconds, again and again', waiting(3), 'critical'],
  ['crashes after days', waiting(3, { Result: 'exit-code', ...times(10, 1e6, 1e6) }), 'unknown'],
  ['is restarted after a successful exit', waiting(9, { ...crashed, Result: 'success' }), 'unknown'],
])('a unit that %s', async (_, state, status) => {
  expect(await statuses([state])).toEqual([status]);
});

test('restarts are counted while other units come and go, and an error does not repeat the last list', async () => {
  const { host, run } = check();
  const itemsAfter = async (...units: Properties[]) => {
    host.units = units;
    return (await run()).items?.map(({ name, status }) => `${name} ${status}`);
  };
  const job = unit('active/running', { Id: 'job.socket' });
  expect(await itemsAfter(running(0))).toEqual(['a.service passing']);
  expect(await itemsAfter(job, running(2))).toEqual(['job.socket passing', 'a.service passing']);
  expect(await itemsAfter(running(3))).toEqual(['a.service critical']);
  host.timedOut = true;
  expect(await itemsAfter(running(3))).toBeUndefined();
});

test('one crash is no problem, but three restarts in five minutes are, until a unit that is not enabled is stopped', async () => {
  const states = [running(0), waiting(0), running(1), running(3), unit('inactive/dead'), running(3)];
  expect(await statuses(states)).toEqual(['passing', 'unknown', 'passing', 'critical', 'removed', 'unknown']);
});

test.each([
  ['always', '100ms', 10, 'critical'],
  ['always', '10s', 10, 'passing'],
  ['always', '1min 30s', 10, 'passing'],
  ['always', '10s', 70, 'critical'],
  ['on-success', '100ms', 70, 'passing'],
])(
  'with Restart=%s and RestartSec=%s, many restarts in the %i minutes after a successful exit are %s',
  async (Restart, RestartUSec, minutes, status) => {
    const states = [
      unit('activating/auto-restart', { Restart, RestartUSec }),
      unit('active/running', { Restart, RestartUSec, NRestarts: minutes }),
    ];
    expect((await statuses(states, minutes * 60)).at(-1)).toBe(status);
  },
);

test('a unit that does not come back within a minute after a crash is critical', async () => {
  expect(await statuses([waiting(0), waiting(0), waiting(0), running(1)])).toEqual([
    'unknown',
    'unknown',
    'critical',
    'passing',
  ]);
  const starting = (NRestarts: number) => unit('activating/start', { NRestarts });
  expect(await statuses([starting(0), starting(0), starting(1), starting(1)], 80)).toEqual([
    'unknown',
    'unknown',
    'unknown',
    'critical',
  ]);
});

test('after a restart of the agent, a unit with restarts passes only after five quiet minutes or a reset', async () => {
  expect(await statuses([running(7), running(7), running(7)], 150)).toEqual([
    'unknown',
    'unknown',
    'passing',
  ]);
  expect(await statuses([running(7), running(0)])).toEqual(['unknown', 'passing']);
});

test('patterns and exclusions match a service with or without its suffix', async () => {
  const { host, run } = check({ os_service: 'php*-fpm', exclude: ['php7-fpm', '*5*.service'] });
  host.units = ['php5-fpm', 'php7-fpm', 'php8-fpm', 'nginx'].map((name) =>
    unit('failed', { Id: `${name}.service` }),
  );
  expect((await run()).items!.map(({ name }) => name)).toEqual(['php8-fpm.service']);
});

test.each([
  [{ error: 'Failed to connect to bus: No such file or directory' }, 'needs D-Bus'],
  [{ error: 'System has not been booted with systemd as init system (PID 1).' }, 'cannot be listed'],
  [{ timedOut: true }, 'did not answer'],
])('a listing that fails with %j is a warning without items', async (fault, text) => {
  const { host, run } = check();
  Object.assign(host, { units: [running(0)] }, fault);
  expect(await run()).toEqual({ status: 'warning', output: expect.stringContaining(text) });
});

test('a listing that fails only once is repeated', async () => {
  const { host, run } = check();
  Object.assign(host, { units: [running(0)], error: 'Connection reset by peer', errorsLeft: 1 });
  expect(await run()).toMatchObject({ status: 'passing', output: 'Watching 1 unit' });
});

test('a host without systemd has no problem', async () => {
  const { host, run } = check();
  Object.assign(host, {
    error: 'System has not been booted with systemd as init system (PID 1).',
    hasSystemd: false,
  });
  expect(await run()).toMatchObject({ status: 'passing', items: [] });
});

test.each([
  ['*', ['opt.mount']],
  ['*.mount', ['srv.mount', 'opt.mount']],
])(
  'of two failed mounts, of which the disk check reports /srv, the pattern %s finds %j',
  async (os_service, names) => {
    const { host, run } = check({ os_service });
    host.units = ['srv', 'opt'].map((name) => unit('failed', { Id: `${name}.mount`, Where: `/${name}` }));
    expect((await run()).items!.map(({ name }) => name)).toEqual(names);
  },
);

test('no unit is judged while the host shuts down', async () => {
  const { host, run } = check();
  host.units = [unit('failed'), unit('inactive/dead start', { Id: 'shutdown.target' })];
  expect(await run()).toEqual({
    status: 'passing',
    output: 'The host is shutting down',
    isInconclusive: true,
  });
});

test('an enabled service that waits for other units for 15 minutes is critical', async () => {
  const queued = unit('inactive/dead', { UnitFileState: 'enabled', Job: 7 });
  expect(await statuses([queued, queued, queued], 450)).toEqual(['unknown', 'unknown', 'critical']);
});

test('a failed automount of /etc/fstab is reported, with the way to end the problem', async () => {
  const { host, run } = check();
  host.units = [unit('failed', { Id: 'srv.mount', Where: '/srv', TriggeredBy: 'srv.automount' })];
  expect((await run()).items).toMatchObject([
    { status: 'critical', output: expect.stringContaining('To end this problem') },
  ]);
});

test.each([
  ['/usr/lib', 'no', 'passing'],
  ['/usr/lib', 'on-failure', 'critical'],
  ['/etc', 'no', 'critical'],
])(
  'an enabled service in %s with Restart=%s that exits with 0 after a minute is %s',
  async (folder, Restart, status) => {
    const file = { UnitFileState: 'enabled', FragmentPath: `${folder}/systemd/system/a.service`, Restart };
    const ended = unit('inactive/dead', {
      ...file,
      ...times(1, 61, 61),
      InactiveExitTimestampMonotonic: 1e6,
    });
    expect((await statuses([unit('active/running', file), ended, ended], 70)).at(-1)).toBe(status);
  },
);

const enabledAndStarted = { UnitFileState: 'enabled', InactiveExitTimestampMonotonic: 1e6 };

test.each([
  ['a crash', 'critical', crashed],
  ['a watchdog timeout', 'critical', { ...stopped, Result: 'watchdog' }],
  ['a failed start', 'critical', { ...crashed, ...times(10, 20, 0) }],
  ['an error in a stop', 'passing', stopped],
])('a service with Restart=always that stays inactive after %s is %s', async (_title, status, end) => {
  const ended = unit('inactive/dead', { ...enabledAndStarted, Restart: 'always', ...end });
  expect(await statuses([ended])).toEqual([status]);
});

test('a long boot script gets the advice Type=oneshot, which ends its problem', async () => {
  const { host, run } = check();
  const ended = unit('inactive/dead', { ...enabledAndStarted, ...times(1, 61, 61) });
  for (const state of [unit('active/running', enabledAndStarted), ended]) {
    host.units = [state];
    await run();
    host.nowMs += 70_000;
  }
  expect((await run()).items).toMatchObject([
    { status: 'critical', output: expect.stringContaining('Type=oneshot') },
  ]);
  host.units = [{ ...ended, Type: 'oneshot' }];
  expect((await run()).items).toMatchObject([{ status: 'passing' }]);
});
