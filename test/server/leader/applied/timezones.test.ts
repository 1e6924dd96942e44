import { expect, test } from 'vitest';
import { cronJobStatus, pingCommand } from '../../../../server/leader/applied/cron-jobs.ts';
import { effectsOf } from '../../../../server/leader/applied/effects.ts';
import { planNotify } from '../../../../server/leader/applied/notify-plan.ts';
import { commandOf, planApply } from '../../../../server/leader/applied/plan.ts';
import { parsed } from '../../../../server/state/fsm/applied/definitions.ts';
import { TestCluster, until } from '../../cluster.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { cronReport } from './cron-report.ts';
import { type Definitions, finish, sourcesOf } from './sources.ts';

const berlin = 'Europe/Berlin';
const job = { name: 'backup', cron: '0 3 * * *', grace: '1h' };
const check = { id: 'nightly', tcp: 'example.com:80', cron: '0 3 * * *' };
const all = { cron_jobs: [job], fleet_checks: [check], targets: [{ name: 'blog', checks: [check] }] };

/** Without a zone, the definitions are stored as 1.6 has stored them. */
function apply(harness: FsmHarness, definitions: Definitions, zone?: string) {
  const { state } = harness.fsm;
  const plan = finish(planApply(state, sourcesOf(definitions), false, null, false, undefined, zone));
  const kept = finish(effectsOf(state, plan)).warnings.filter((text) => text.includes('keeps the time zone'));
  harness.commit({ kind: 'definitions.store', ...commandOf(plan, { by: '', token: '' }, 'dc1') });
  return { changed: plan.changed.length, kept: kept.length, zones: zonesIn(harness) };
}

function zonesIn({ fsm: { state } }: FsmHarness) {
  const { cron_jobs, fleet_checks, targets } = state.applied;
  return [
    ...[...cron_jobs.values()].map((row) => Object(parsed('cron_jobs', row).schedule).timezone),
    ...[...fleet_checks.values()].map((row) => parsed('fleet_checks', row).definition.cron!.timezone),
    ...[...targets.values()].map((row) => parsed('targets', row).checks[0]!.definition.cron!.timezone),
  ];
}

test('a schedule without a zone is stored with that of the cluster, and an unchanged file never moves it', () => {
  const harness = new FsmHarness();
  const zones = [berlin, berlin, berlin];
  expect(apply(harness, all, berlin)).toEqual({ changed: 3, kept: 0, zones });
  expect(apply(harness, all, berlin)).toEqual({ changed: 0, kept: 0, zones });
  expect(apply(harness, all, 'Asia/Tokyo')).toEqual({ changed: 0, kept: 3, zones });
});

test('what was stored without a zone stays in UTC until its time or zone is written anew', () => {
  const harness = new FsmHarness();
  apply(harness, all);
  expect(apply(harness, all, berlin)).toEqual({ changed: 0, kept: 3, zones: ['UTC', 'UTC', 'UTC'] });
  const zoneWith = (more: object) => apply(harness, { cron_jobs: [{ ...job, ...more }] }, berlin).zones[0];
  expect([{ grace: '2h' }, { cron: '0 4 * * *' }, { timezone: 'Asia/Tokyo' }].map(zoneWith)).toEqual([
    'UTC',
    berlin,
    'Asia/Tokyo',
  ]);
});

test('the hours of a new route are in the zone of the cluster, and those of a stored route do not move', () => {
  const receivers = [{ name: 'ops', type: 'slack', url: 'https://example.com/hook' }];
  const [noon, night] = ['12:00-12:59', '22:00-06:00'].map((hours) => ({ receiver: 'ops', hours }));
  const state = {
    appliedNotify: JSON.stringify({ receivers, routes: [noon] }),
    pageReceivers: new Map(),
    level: 8,
  };
  const plan = (routes: unknown[]) =>
    planNotify(state, JSON.stringify({ receivers, routes }), {
      prune: false,
      datacenter: 'dc1',
      timezone: berlin,
    });
  expect(plan([noon]).changes).toEqual([]);
  const { block, warnings } = plan([night, noon, { receiver: 'ops' }]);
  expect(block!.routes!.map(({ timezone }) => timezone)).toEqual([berlin, undefined, undefined]);
  expect(warnings).toContainEqual(expect.stringContaining('keeps the time zone UTC'));
});

test.each([
  // Each run is `UTC TIME and zone of the host`. Berlin is an hour ahead in November.
  ['a first run by hand on its host', ['14:00 America/New_York'], 'America/New_York', '23T08:00'],
  ['a run on time in Tokyo', ['02:00 Europe/Berlin', '18:00 Asia/Tokyo'], 'Asia/Tokyo', '23T18:00'],
  ['a run on time in the next zone', ['02:00 Europe/Berlin', '03:00 UTC'], 'UTC', '23T03:00'],
  ['a test from a laptop and a run by curl', ['01:00 Asia/Tokyo', '02:00'], berlin, '23T02:00'],
  ['a later run by hand from a laptop', ['02:00 Europe/Berlin', '14:00 Asia/Tokyo'], berlin, '23T02:00'],
  ['a run on time in a container with UTC', ['02:00 UTC'], berlin, '23T02:00'],
  ['a zone that does not exist', ['14:00 Mars/Olympus'], berlin, '23T02:00'],
])('after %s, a job is expected in the right zone', (_, runs, zone, next) => {
  const harness = new FsmHarness();
  harness.wallMs = Date.parse('2026-11-22T00:00:00Z');
  apply(harness, { cron_jobs: [job] }, berlin);
  const { state } = harness.fsm;
  const status = () => cronJobStatus(state, state.cronRuns.get('backup')!);
  for (const [time, timezone] of runs.map((run) => run.split(' '))) {
    harness.wallMs = Date.parse(`2026-11-22T${time}:02Z`);
    const report = cronReport(state.cronRuns.get('backup')!.secret, { timezone });
    harness.commit({ kind: 'cron.ping', ...pingCommand(state, report, harness.wallMs, berlin)! });
  }
  expect(status()).toMatchObject({ Schedule: `0 3 * * * (${zone})`, NextRun: `2026-11-${next}:00.000Z` });
  apply(harness, { cron_jobs: [{ ...job, timezone: 'Europe/Lisbon' }] }, berlin);
  expect(status().Schedule).toContain('Europe/Lisbon');
});

test('a cluster keeps the zone of its first leader', async () => {
  const cluster = new TestCluster('zone');
  const first = await cluster.grow(1, { timezone: berlin });
  await cluster.settle(2_000);
  await first.stop();
  Object.assign(first.config, { timezone: 'Asia/Tokyo' });
  await first.start();
  await cluster.settle(5_000);
  expect(await until(cluster, first.rpc.call('status', {}))).toMatchObject({ timezone: berlin });
});
