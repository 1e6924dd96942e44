import { expect, onTestFinished, test } from 'vitest';
import type { ParamsOf } from '../../../../proto/rpc/rpc.ts';
import { runAtOnce } from '../../../../proto/runtime/slices/scheduler.ts';
import { parseCron } from '../../../../proto/time/cron.ts';
import { cronJobStatus, monitorCronJobs, pingCommand } from '../../../../server/leader/applied/cron-jobs.ts';
import { effectsOf } from '../../../../server/leader/applied/effects.ts';
import { commandOf, planApply } from '../../../../server/leader/applied/plan.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { cronReport } from './cron-report.ts';
import { sourcesOf } from './sources.ts';

type Report = Partial<ParamsOf<'cron.ping'>>;

/** A leader whose wall clock the test sets. The job was applied at noon of 2026-11-22. */
async function started(job: object = {}) {
  const harness = new FsmHarness();
  const virtual = new VirtualClock();
  let wallMs = Date.parse('2026-11-22T12:00:00Z');
  let pausedMs = 0;
  const nowMs = () => virtual.nowMs() + pausedMs;
  const clock = { nowMs, after: virtual.after.bind(virtual), wallMs: () => wallMs };
  const commit = (body: Parameters<FsmHarness['commit']>[0]) => {
    harness.wallMs = wallMs - 1_000;
    return harness.commit(body);
  };
  const define = (more: object) => {
    harness.wallMs = wallMs - 1_000;
    const schedule = 'every' in more ? {} : { cron: '0 3 * * *' };
    harness.define({ cron_jobs: [{ name: 'backup', ...schedule, grace: '1h', ...more }] });
  };
  define(job);
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const state = () => harness.fsm.state;
  void monitorCronJobs(
    { clock, state, onChange: harness.onChange, propose: async (body) => commit(body) },
    stop.signal,
  );
  await virtual.settleFor(35_000);
  const secret = () => state().cronRuns.get('backup')!.secret;
  /** `time`: `DAY HH:MM:SS` in November, UTC. Returns the check at that time. */
  const at = async (time: string, signal?: ParamsOf<'cron.ping'>['signal'], more: Report = {}) => {
    wallMs = Date.parse(`2026-11-${time.replace(' ', 'T')}Z`);
    const ping =
      signal === undefined ? null : pingCommand(state(), cronReport(secret(), { signal, ...more }), wallMs);
    if (ping !== null) commit({ kind: 'cron.ping', ...ping });
    await virtual.settleFor(2_500);
    const { status, output } = state().catalog.check('backup', 'run')!;
    return `${status} ${output}`.trim();
  };
  const changes = () => harness.newEvents().filter((event) => event.startsWith('check.changed'));
  const pause = (ms: number) => {
    pausedMs += ms;
  };
  /** Prunes the job at `from`, and applies it again at `until`. */
  const pruneFor = async (from: string, until: string) => {
    const applyWithPrune = (cron_jobs: object[]) => {
      const plan = runAtOnce(planApply(state(), sourcesOf({ cron_jobs }), true));
      commit({ kind: 'definitions.store', ...commandOf(plan, { by: '', token: '' }, 'dc1'), prune: {} });
    };
    await at(from);
    const { source } = state().applied.cron_jobs.get('backup')!;
    applyWithPrune([]);
    wallMs = Date.parse(`2026-11-${until.replace(' ', 'T')}Z`);
    applyWithPrune([JSON.parse(source)]);
    return at(until);
  };
  return { at, commit, define, secret, changes, pause, pruneFor, virtual, harness };
}

test('a job that has never run is critical when its first grace time ends, in its time zone', async () => {
  const { at } = await started({ timezone: 'Europe/Berlin' });
  expect(await at('23 02:59:59')).toBe('pending');
  expect(await at('23 03:00:00')).toMatch(
    /^critical The job was due at 2026-11-23T02:00:00Z, .* never reported/,
  );
  expect(await at('23 08:00:00', 'success')).toBe('passing The job succeeded.');
});

test('a success counts until the next grace time ends, also from a host whose clock is ahead', async () => {
  const { at } = await started();
  await at('23 02:59:55', 0);
  expect(await at('24 03:59:59', 'log')).toMatch(/^passing/);
  expect(await at('24 04:00:00')).toMatch(/^critical .* Its last reported run ended at 2026-11-23T02:59:55Z/);
});

test('a failure is critical at once, with its exit code and text, and a new start does not end it', async () => {
  const { at } = await started();
  await at('23 03:00:00', 'start');
  expect(await at('23 03:02:00', 3, { body: 'disk full' })).toBe(
    'critical The job failed with exit code 3 after 2 min.\ndisk full',
  );
  expect(await at('24 03:00:00', 'start')).toMatch(/^critical/);
  expect(await at('24 03:00:05', 'success')).toBe('passing The job succeeded after 5 s.');
});

test('a run outside the schedule that reports no end is critical after the grace time', async () => {
  const { at } = await started();
  await at('22 15:00:00', 'start');
  expect(await at('22 15:59:59')).toBe('pending');
  expect(await at('22 16:00:00')).toMatch(/^critical The job started at 2026-11-22T15:00:00Z/);
});

test('a change keeps the URL; a new schedule counts from then on, and other changes keep the deadline', async () => {
  const { at, define, secret } = await started();
  const before = secret();
  await at('22 20:00:00');
  define({ cron: '0 14 * * *' });
  expect(await at('22 20:00:01')).toBe('pending');
  await at('23 14:30:00');
  define({ cron: '0 14 * * *', labels: { team: 'db' } });
  await at('23 14:30:01');
  expect(await at('23 15:00:00')).toMatch(/^critical/);
  expect(secret()).toBe(before);
});

test.each([
  ['a longer grace time', { grace: '2h' }, '23 05:00:00'],
  ['another time', { cron: '0 2 * * *' }, '23 04:00:00'],
  ['another time zone', { timezone: 'Asia/Tokyo' }, '23 04:00:00'],
  ['an interval instead of the expression', { every: '48h' }, '23 04:00:00'],
])('%s does not forgive a run that is already due', async (_, change, deadline) => {
  const { at, define } = await started();
  await at('23 03:30:00');
  define(change);
  expect(await at(deadline.replace(/\d:00:00/, (time) => `${Number(time[0]) - 1}:59:59`))).toBe('pending');
  expect(await at(deadline)).toMatch(/^critical The job was due at 2026-11-23T03:00:00Z/);
});

test('a changed interval counts from the last report, and a changed grace time from the start of a run', async () => {
  const { at, define } = await started({ every: '10h' });
  await at('22 13:00:00', 'success');
  await at('22 20:00:00');
  define({ every: '12h' });
  expect(await at('23 01:59:59')).toMatch(/^passing/);
  expect(await at('23 02:00:00')).toMatch(/^critical/);
  await at('23 03:00:00', 'success');
  await at('23 04:00:00', 'start');
  await at('23 04:30:00');
  define({ every: '12h', grace: '2h' });
  expect(await at('23 05:59:59')).toMatch(/^passing/);
  expect(await at('23 06:00:00')).toMatch(/^critical The job started at 2026-11-23T04:00:00Z/);
});

test('no run is expected in the second pass of a repeated hour', async () => {
  // In Havana, the hour from 05:00 UTC on 2026-11-01 repeats the one before it.
  const { at, define } = await started();
  await at('01 04:00:00');
  define({ cron: '*/15 * * * *', timezone: 'America/Havana', grace: '5m' });
  await at('01 04:45:01', 'success');
  expect(await at('01 06:04:59')).toMatch(/^passing/);
  expect(await at('01 06:05:00')).toMatch(/^critical The job was due at 2026-11-01T06:00:00Z/);
});

test('the end of one run does not hide another run that hangs, and the next success ends the failure', async () => {
  const { at } = await started();
  await at('23 03:00:00', 'start', { runId: 'A' });
  await at('23 03:10:00', 'start', { runId: 'B' });
  expect(await at('23 03:20:00', 'success', { runId: 'A' })).toBe('passing The job succeeded after 20 min.');
  expect(await at('23 04:09:59')).toMatch(/^passing/);
  expect(await at('23 04:10:00')).toMatch(/^critical The run B started at 2026-11-23T03:10:00Z/);
  await at('24 03:00:00', 'start', { runId: 'C' });
  await at('24 03:01:00', 'success');
  expect(await at('24 12:00:00')).toBe('passing The job succeeded after 1 min.');
});

test('a job with post_only refuses other methods', async () => {
  const { at } = await started({ post_only: true });
  await at('23 03:00:00', 'fail');
  await expect(at('23 03:01:00', 'success', { isPost: false })).rejects.toThrow('send the report with POST');
  expect(await at('23 03:02:00')).toMatch(/^critical/);
});

test('a report that is sent again is applied once', async () => {
  const { at, changes } = await started();
  await at('23 03:00:00', 'fail', { sequence: 1e6 });
  await at('23 03:01:00', 'success', { sender: 'agent-2' });
  await at('23 03:02:00', 'fail', { sequence: 1e6, ageMs: 120_000, isDelayed: true });
  expect(changes()).toEqual(['check.changed pending>critical', 'check.changed critical>passing']);
});

test('kept reports that arrive after a newer one are logged, but do not decide the status', async () => {
  const { at, changes } = await started();
  const kept = { sender: 'agent-2', ageMs: 600_000, isDelayed: true };
  await at('23 03:05:00', 'success');
  changes();
  await at('23 03:10:00', 'start', kept);
  await at('23 03:11:00', 'fail', kept);
  expect(changes()).toEqual(['check.changed passing>critical', 'check.changed critical>passing']);
  await at('23 03:12:00', 'start', kept);
  expect(await at('23 12:00:00')).toBe('passing The job succeeded.');
  await at('23 12:01:00', 'fail');
  expect(await at('23 12:02:00', 'success', kept)).toBe('critical The job failed.');
});

test('a kept report counts for the run at its own time, not for a later run that was missed', async () => {
  const { at } = await started();
  expect(await at('24 05:00:00', 'success', { ageMs: 26 * 3_600_000, isDelayed: true })).toBe(
    'passing The job succeeded. It reported this at 2026-11-23T03:00:00Z.',
  );
  expect(await at('24 05:00:10')).toMatch(/^critical The job was due at 2026-11-24T03:00:00Z/);
});

test('the event of a kept report and the last run have the time at which the job sent the report', async () => {
  const { at, harness } = await started();
  const kept = { sender: 'agent-2', ageMs: 600_000, isDelayed: true };
  await at('23 03:10:00', 'fail', kept);
  expect(harness.fsm.state.cronRuns.get('backup')?.lastEnd?.atWallMs).toBe(
    Date.parse('2026-11-23T03:00:00Z'),
  );
  await at('23 03:15:00', 'success');
  await at('23 03:22:00', 'fail', kept);
  const changes = harness.events.filter(({ Kind }) => Kind === 'check.changed');
  expect(changes.map(({ To, ObservedAt }) => [To, ObservedAt])).toEqual([
    ['critical', '2026-11-23T03:00:00.000Z'],
    ['passing', ''],
    ['critical', '2026-11-23T03:12:00.000Z'],
    ['passing', '2026-11-23T03:15:00.000Z'],
  ]);
});

test('a start that a paused server reads late is still ended by the kept end of its run', async () => {
  const { at } = await started();
  await at('23 03:10:00', 'start', { sequence: 1e6 });
  await at('23 03:10:01', 'start', { sequence: 1e6, ageMs: 601_000, isDelayed: true });
  await at('23 03:10:02', 'success', { sequence: 1e6 + 1, ageMs: 542_000, isDelayed: true });
  expect(await at('23 12:00:00')).toMatch(/^passing The job succeeded after 1 min/);
});

test('a success that a paused server reads late does not count for a run that was missed meanwhile', async () => {
  const { at } = await started({ cron: '0 * * * *', grace: '5m' });
  await at('22 14:10:00', 'success', { sequence: 1e6 });
  await at('22 14:10:01', 'success', { sequence: 1e6, ageMs: 70 * 60_000, isDelayed: true });
  expect(await at('22 14:10:20')).toMatch(/^critical The job was due at 2026-11-22T14:00:00Z/);
});

test('a leader that was paused waits for kept reports before it marks a job as late', async () => {
  const { at, pause, virtual } = await started();
  pause(100_000);
  expect(await at('23 04:00:00')).toBe('pending');
  await virtual.settleFor(30_000);
  expect(await at('23 04:00:30')).toMatch(/^critical/);
});

const hourly = { every: '1h' };
const [succeeded, failed, late] = [
  /^passing The job succ/,
  /^critical .* code 3/,
  /^critical The job was due/,
];

// The job reports at 12:30 on the 22nd. It is then due at 03:00 or at 13:30, and has an hour of grace.
test.each<[string, object, 0 | 3, from: string, until: string, RegExp, deadline: string]>([
  ['between two runs', {}, 0, '22 13:00', '22 20:00', succeeded, '23T04:00'],
  ['within its interval', hourly, 0, '22 13:00', '22 13:20', succeeded, '22T14:30'],
  ['after a failure', {}, 3, '22 13:00', '22 13:05', failed, '23T04:00'],
  ['for days after a failure', {}, 3, '22 13:00', '25 13:00', failed, '26T04:00'],
  ['when it was late', {}, 0, '23 05:00', '25 13:00', late, '23T04:00'],
  ['when its interval was over', hourly, 0, '22 15:00', '22 15:05', late, '22T14:30'],
  ['for a part of its grace time', {}, 0, '23 03:30', '23 03:35', succeeded, '23T04:00'],
  ['when a run became due', {}, 0, '23 02:55', '23 03:05', /^pending$/, '24T04:00'],
  ['when its deadline passed', {}, 0, '23 03:30', '23 04:30', /^pending$/, '24T04:00'],
  ['for several intervals', hourly, 0, '22 13:00', '22 18:10', /^pending$/, '22T20:10'],
])('a job that was pruned %s', async (_, job, exitCode, from, until, result, deadline) => {
  const { at, pruneFor, harness } = await started(job);
  await at('22 12:30:00', exitCode);
  expect(await pruneFor(`${from}:00`, `${until}:00`)).toMatch(result);
  const { state } = harness.fsm;
  const { LastRun, LateAfter } = cronJobStatus(state, state.cronRuns.get('backup')!);
  expect([LastRun.slice(8, 16), LateAfter.slice(8, 16)]).toEqual(['22T12:30', deadline]);
  expect(await at(`${deadline.replace('T', ' ')}:59`)).toMatch(/^critical/);
});

test('a run that was in progress may have ended while its job was pruned', async () => {
  const { at, pruneFor } = await started();
  await at('23 03:00:00', 'start');
  await pruneFor('23 03:10:00', '23 03:20:00');
  expect(await at('24 03:59:59')).toBe('pending');
  expect(await at('24 04:00:00')).toMatch(late);
});

test.each(['23 04:30:00', '23 06:00:00'])(
  'a run that a maintenance has excused stays excused after a prune at %s',
  async (from) => {
    const { at, commit, pruneFor } = await started();
    commit({
      kind: 'fleet.maintenance',
      node: 'backup',
      reason: '',
      enable: true,
      durationMs: 17 * 3_600_000,
    });
    if (from > '23 05') {
      await at('23 05:00:01');
      commit({ kind: 'maintenance.expire' });
    }
    await pruneFor(from, '23 06:10:00');
    expect(await at('24 03:59:59')).toBe('pending');
  },
);

test('apply warns about an expression that cron reads in another way', () => {
  const { state } = new FsmHarness().fsm;
  const jobs = [
    { name: 'monthly', cron: '0 3 * * 1#2' },
    { name: 'weekly', cron: '0 3 * * wed' },
  ];
  const plan = runAtOnce(planApply(state, sourcesOf({ cron_jobs: jobs }), false));
  expect(runAtOnce(effectsOf(state, plan)).warnings).toEqual([
    expect.stringMatching(/^cron_jobs monthly: .* every Monday/),
  ]);
});

test.each([
  [{}, 'fleet.pause', '27 03:59:59', '27 04:00:00'],
  [{ every: '2h' }, 'fleet.maintenance', '26 14:59:59', '26 15:00:00'],
] as const)(
  'the paused job %j is not late, and its schedule starts anew after %s',
  async (job, kind, before, late) => {
    const { at, commit, harness } = await started(job);
    const jobs = harness.fsm.state.applied.cron_jobs;
    jobs.set('backup', { ...jobs.get('backup')!, isFromPage: true });
    await at('22 12:30:00', 'success');
    await at('22 12:40:00', 'start');
    commit({ kind: 'fleet.pause', node: 'backup', enable: true, reason: '' });
    expect(await at('26 12:00:00')).toMatch(/^passing/);
    commit({ kind, node: 'backup', enable: false, reason: '' });
    expect(await at(before)).toMatch(/^passing/);
    expect(await at(late)).toMatch(/^critical The job was due/);
  },
);

test.each([
  [{ every: '1m', grace: '20s' }, '22 12:10:00', '22 12:11:19', '22 12:11:21'],
  [{ cron: '*/5 * * * *', grace: '20s' }, '22 12:11:00', '22 12:15:19', '22 12:15:21'],
  [{ cron: '0 3 * * *' }, '23 05:00:00', '24 03:59:59', '24 04:00:01'],
  [{ every: '24h' }, '23 18:00:00', '24 12:59:59', '24 13:00:01'],
])('after its maintenance, a job with %j has until its next run', async (job, end, inTime, late) => {
  const lengthMs = Date.parse(`2026-11-${end.replace(' ', 'T')}Z`) - Date.parse('2026-11-22T12:00:00Z');
  // The maintenance ends by itself, has no end, or is ended early.
  for (const durationMs of [lengthMs, undefined, 2 * lengthMs]) {
    const { at, commit } = await started(job);
    const maintenance = { kind: 'fleet.maintenance', node: 'backup', reason: '' } as const;
    commit({ ...maintenance, enable: true, ...(durationMs && { durationMs }) });
    expect(await at(end)).toBe('pending');
    commit(durationMs === lengthMs ? { kind: 'maintenance.expire' } : { ...maintenance, enable: false });
    expect(await at(inTime)).toBe('pending');
    expect(await at(late)).toMatch(/^critical The job was due/);
  }
});

test.each([300_000, undefined])(
  'a maintenance (for %s ms) that begins after a run was due only gives that run its grace time again',
  async (durationMs) => {
    const { at, commit } = await started({ cron: '0 3 * * *' });
    const maintenance = { kind: 'fleet.maintenance', node: 'backup', reason: '' } as const;
    await at('23 03:30:00');
    commit({ ...maintenance, enable: true, ...(durationMs && { durationMs }) });
    await at('23 03:35:00');
    commit(durationMs ? { kind: 'maintenance.expire' } : { ...maintenance, enable: false });
    expect(await at('23 04:34:59')).toBe('pending');
    expect(await at('23 04:35:01')).toMatch(/^critical The job was due/);
  },
);

test.each([
  ['2026-11-23T03:01:00Z', 'rollcall was off when the job was due, until 2026-11-23T03:01:00Z'],
  ['2026-11-23T03:30:00Z', 'rollcall was off for a part of that time, until 2026-11-23T03:30:00Z'],
  ['2026-11-23T02:59:00Z', undefined],
])('a late job tells of a stop of all servers for 90 s until %s', async (until, text) => {
  const { at, harness } = await started();
  const { state } = harness.fsm;
  Object.assign(state.clock, { stops: [{ untilWallMs: Date.parse(until), lengthMs: 90_000 }] });
  expect(/rollcall was off .*?Z/.exec(await at('23 04:00:00'))?.[0]).toBe(text);
});

test.each([
  ['0 3 * * * /usr/local/bin/invoices', 'the first five fields'],
  ['0 3 * * * root curl https://example.com', 'the first five fields'],
  ['@daily backup.sh', '@daily'],
])('the whole crontab line %j is recognized', (line, part) => {
  expect(parseCron(line, 'UTC')).toMatchObject({ message: expect.stringContaining(`enter only ${part}.`) });
  expect(parseCron('0 0 3 * * MON', 'UTC').ok).toBe(true);
});
