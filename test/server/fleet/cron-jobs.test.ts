import { expect, onTestFinished, test } from 'vitest';
import type { ParamsOf } from '../../../proto/rpc.ts';
import { pingCommand, watchCronJobs } from '../../../server/fleet/cron-jobs.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { FsmHarness } from '../fsm-harness.ts';

/** A leader whose wall clock the test sets. The job was applied at noon of 2026-11-22. */
async function started(job: object = {}) {
  const harness = new FsmHarness();
  const virtual = new VirtualClock();
  let wallMs = Date.parse('2026-11-22T12:00:00Z');
  const clock = { nowMs: () => virtual.nowMs(), after: virtual.after.bind(virtual), wallMs: () => wallMs };
  const commit = (body: Parameters<FsmHarness['commit']>[0]) => {
    harness.wallMs = wallMs - 1_000;
    return harness.commit(body);
  };
  const define = (more: object) =>
    harness.define({ cron_jobs: [{ name: 'backup', cron: '0 3 * * *', grace: '1h', ...more }] });
  define(job);
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const state = () => harness.fsm.state;
  void watchCronJobs({ clock, state, propose: async (body) => commit(body) }, stop.signal);
  await virtual.settleFor(15_000);
  const secret = () => state().cronRuns.get('backup')!.secret;
  /** `time`: `DAY HH:MM:SS` in November, UTC. Returns the check at that time. */
  const at = async (time: string, signal?: ParamsOf<'cron.ping'>['signal'], body = '') => {
    wallMs = Date.parse(`2026-11-${time.replace(' ', 'T')}Z`);
    const ping =
      signal === undefined ? null : pingCommand(state(), { secret: secret(), signal, body }, wallMs);
    if (ping !== null) commit({ kind: 'cron.ping', v: 1, ...ping });
    await virtual.settleFor(2_500);
    const { status, output } = state().catalog.check('backup', 'run')!;
    return `${status} ${output}`.trim();
  };
  return { at, define, secret };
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
  expect(await at('24 04:00:00')).toMatch(/^critical .* Its last run ended at 2026-11-23T02:59:55Z/);
});

test('a failure is critical at once, with its exit code and text, and a new start does not end it', async () => {
  const { at } = await started();
  await at('23 03:00:00', 'start');
  expect(await at('23 03:02:00', 3, 'disk full')).toBe(
    'critical The job failed with exit code 3 after 2m0s.\ndisk full',
  );
  expect(await at('24 03:00:00', 'start')).toMatch(/^critical/);
  expect(await at('24 03:00:05', 'success')).toBe('passing The job succeeded after 5s.');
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
