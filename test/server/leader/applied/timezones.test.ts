import { expect, test } from 'vitest';
import { commandLevels } from '../../../../proto/version.ts';
import { cronJobStatus, pingCommand } from '../../../../server/leader/applied/cron-jobs.ts';
import { effectsOf } from '../../../../server/leader/applied/effects.ts';
import { exportedSource } from '../../../../server/leader/applied/job-zone.ts';
import { planNotify } from '../../../../server/leader/applied/notify-plan.ts';
import { commandOf, planApply } from '../../../../server/leader/applied/plan.ts';
import { planStatusPage } from '../../../../server/leader/applied/status-page-plan.ts';
import { parsed } from '../../../../server/state/fsm/applied/definitions.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { cronReport } from './cron-report.ts';
import { type Definitions, finish, sourcesOf } from './sources.ts';

const [berlin, tokyo, newYork] = ['Europe/Berlin', 'Asia/Tokyo', 'America/New_York'];
const job = { name: 'backup', cron: '0 3 * * *', grace: '1h' };
const check = { id: 'nightly', tcp: 'example.com:80', cron: '0 3 * * *' };
const allWith = (more: object = {}) => ({
  cron_jobs: [{ ...job, ...more }],
  fleet_checks: [{ ...check, ...more }],
  targets: [{ name: 'blog', checks: [{ ...check, ...more }] }],
});
const thrice = (zone: string) => [zone, zone, zone];
const author = { by: '', token: '' };
const finalize = (harness: FsmHarness) =>
  harness.commit({ kind: 'level.raise', level: commandLevels.supported });

/** Without a zone, the definitions are stored as 1.6 has stored them. */
function apply(harness: FsmHarness, definitions: Definitions, zone?: string) {
  const { state } = harness.fsm;
  const plan = finish(planApply(state, sourcesOf(definitions), false, null, false, undefined, zone));
  const kept = finish(effectsOf(state, plan)).warnings.filter((text) => text.includes('keeps the time zone'));
  harness.commit({ kind: 'definitions.store', ...commandOf(plan, author, 'dc1') });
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

function zonesAfterMove(harness: FsmHarness, timezone: string) {
  harness.commit({ kind: 'zones.follow', timezone });
  return zonesIn(harness);
}

test('a schedule follows the cluster exactly while no zone is written', () => {
  const harness = new FsmHarness();
  expect(apply(harness, allWith(), berlin)).toEqual({ changed: 3, kept: 0, zones: thrice(berlin) });
  expect(zonesAfterMove(harness, tokyo)).toEqual(thrice(tokyo));
  expect(apply(harness, allWith(), tokyo)).toEqual({ changed: 0, kept: 0, zones: thrice(tokyo) });
  expect(apply(harness, allWith({ timezone: tokyo }), tokyo).changed).toBe(3);
  expect(zonesAfterMove(harness, berlin)).toEqual(thrice(tokyo));
  expect(apply(harness, allWith(), berlin)).toEqual({ changed: 3, kept: 0, zones: thrice(berlin) });
});

test.each([
  ['2.0 has added', allWith(), tokyo, tokyo],
  ['a person has written', allWith({ timezone: tokyo }), berlin, tokyo],
  ['1.6 has left out', allWith(), undefined, 'UTC'],
  ['is an abbreviation that 2.0 has added', allWith(), 'EST', 'EST'],
])('a zone that %s stays through the upgrade, and with the unchanged file', (_, file, zoneThen, zone) => {
  const harness = new FsmHarness(commandLevels.previous);
  apply(harness, file, zoneThen);
  const unchanged = { changed: 0, kept: 'timezone' in file.cron_jobs[0]! ? 0 : 3, zones: thrice(zone) };
  expect(apply(harness, file, berlin)).toEqual(unchanged);
  finalize(harness);
  expect(zonesAfterMove(harness, berlin)).toEqual(thrice(zone));
  expect(apply(harness, file, berlin)).toEqual(unchanged);
  const zoneWith = (more: object) => apply(harness, { cron_jobs: [{ ...job, ...more }] }, berlin).zones[0];
  expect([{ grace: '2h' }, {}, { cron: '0 4 * * *' }].map(zoneWith)).toEqual([zone, zone, berlin]);
  expect(zonesAfterMove(harness, newYork)).toEqual([newYork, zone, zone]);
});

test('an abbreviation is refused in each kind of definition', () => {
  for (const [kind, list] of Object.entries(allWith({ timezone: 'BST' })))
    expect(() => apply(new FsmHarness(), { [kind]: list }, berlin)).toThrow(/timezone: .* Europe\/London/);
});

test('a route from before the upgrade keeps its zone, and passes it to no other route', () => {
  const harness = new FsmHarness(commandLevels.previous);
  const { state } = harness.fsm;
  const receivers = ['ops', 'dev'].map((name) => ({ name, type: 'slack', url: 'https://example.com/hook' }));
  const store = (routes: object[], timezone: string) => {
    const given = JSON.stringify({ receivers, routes: [...routes, { receiver: 'ops' }] });
    const plan = planNotify(state, given, { prune: false, datacenter: 'dc1', timezone });
    const others = { after: state.appliedRevision, given: [], changed: [], removed: [] };
    harness.commit({ kind: 'definitions.store', ...commandOf(others, author, 'dc1', plan) });
    const zones = plan.block!.routes!.slice(0, -1).map((route) => route.timezone);
    return [
      plan.changes.length,
      plan.warnings.filter((text) => text.includes('keeps the time')).length,
      zones,
    ];
  };
  const noon = { receiver: 'ops', hours: '12:00-12:59' };
  const ofDev = { ...noon, receiver: 'dev' };
  store([noon], 'UTC');
  finalize(harness);
  expect(store([noon], berlin)).toEqual([0, 1, ['UTC']]);
  expect(store([ofDev, noon], berlin)).toEqual([1, 1, [undefined, 'UTC']]);
  expect(store([{ ...noon, repeat: '1h' }, ofDev], berlin)).toEqual([1, 1, ['UTC', undefined]]);
  expect(store([{ ...noon, timezone: tokyo }], berlin)).toEqual([1, 0, [tokyo]]);
  expect(store([noon], berlin)).toEqual([1, 0, [undefined]]);
  expect(() => store([{ ...noon, timezone: 'EST' }], berlin)).toThrow(
    /^notify.routes\[0\].timezone: must not/,
  );
});

test('the notices of a status page from before the upgrade keep their zone, also with --prune', () => {
  const harness = new FsmHarness(commandLevels.previous);
  const { state } = harness.fsm;
  const page = { incidents: [{ title: 'Work', start: '2027-01-01 14:15' }] };
  const store = (block: object, zone: string) => {
    const { source } = planStatusPage(state, JSON.stringify(block), true, false, zone);
    const others = { after: state.appliedRevision, given: [], changed: [], removed: [] };
    harness.commit({ kind: 'definitions.store', ...commandOf(others, author, 'dc1'), statusPage: source });
    return JSON.parse(source).timezone;
  };
  store(page, tokyo);
  finalize(harness);
  const zones = [page, { ...page, timezone: newYork }, page].map((block) => store(block, berlin));
  expect(zones).toEqual([tokyo, newYork, undefined]);
});

/** Each run is the time in UTC, and the zone that its host reports. Berlin is an hour ahead in November. */
function jobIn(harness: FsmHarness, more: object = {}) {
  harness.wallMs = Date.parse('2026-11-22T00:00:00Z');
  apply(harness, { cron_jobs: [{ ...job, ...more }] }, berlin);
  const { state } = harness.fsm;
  const status = () => cronJobStatus(state, state.cronRuns.get('backup')!);
  let day = 21;
  return {
    status,
    zone: () => /\((.*)\)/.exec(status().Schedule)![1],
    run(run: string) {
      const [time, timezone] = run.split(' ');
      day += 1;
      harness.wallMs = Date.parse(`2026-11-${day}T${time}:02Z`);
      const report = cronReport(state.cronRuns.get('backup')!.secret, { timezone });
      harness.commit({ kind: 'cron.ping', ...pingCommand(state, report, harness.wallMs, berlin)! });
    },
  };
}

const moves = 'follows the cluster';
const written = { timezone: berlin };

test.each<[string, object, string[], string]>([
  ['no run', {}, [], moves],
  ['a first run by hand on its host', {}, [`14:00 ${newYork}`], newYork],
  ['a first run by hand in the zone of the cluster', {}, [`14:00 ${berlin}`], berlin],
  ['a first run by hand with curl', {}, ['14:00'], moves],
  ['a first run by hand in a container', {}, ['14:00 UTC'], moves],
  ['a run on time with curl', {}, ['02:20'], berlin],
  ['a run with curl that would be on time anywhere', { cron: '0 * * * *' }, ['02:00'], moves],
  ['a run on time in Tokyo', {}, [`02:00 ${berlin}`, `18:00 ${tokyo}`], tokyo],
  ['a run on time in the next zone', {}, [`02:00 ${berlin}`, '03:00 UTC'], 'UTC'],
  ['a test from a laptop and a run by curl', {}, [`01:00 ${tokyo}`, '02:00'], berlin],
  ['a test from a laptop and a run in a container', {}, [`01:00 ${tokyo}`, '02:00 UTC'], berlin],
  ['a later run by hand from a laptop', {}, [`02:00 ${berlin}`, `14:00 ${tokyo}`], berlin],
  ['a run on time in a container with UTC', {}, ['02:00 UTC'], berlin],
  ['a zone that does not exist', {}, ['14:00 Mars/Olympus'], moves],
  ['a written zone and a test from a laptop', written, [`14:00 ${newYork}`], berlin],
  ['a written zone and runs on time in another', written, [`08:00 ${newYork}`, `08:00 ${newYork}`], berlin],
])('the zone of a job after %s', (_, more, runs, expected) => {
  const harness = new FsmHarness();
  const { run, zone } = jobIn(harness, more);
  for (const each of runs) run(each);
  expect(zone()).toBe(expected === moves ? berlin : expected);
  harness.commit({ kind: 'zones.follow', timezone: 'Europe/Lisbon' });
  expect(zone()).toBe(expected === moves ? 'Europe/Lisbon' : expected);
  apply(harness, { cron_jobs: [{ ...job, ...written }] }, berlin);
  expect(zone()).toBe(berlin);
});

test('the next run is computed in the zone that a run shows, and anew when the job follows the cluster', () => {
  const [shown, following] = [new FsmHarness(), new FsmHarness()];
  const jobs = [jobIn(shown), jobIn(following)];
  jobs[0]!.run(`14:00 ${newYork}`);
  jobs[1]!.run('14:00');
  expect(jobs.map(({ status }) => status().NextRun.slice(8, 16))).toEqual(['23T08:00', '23T02:00']);
  for (const harness of [shown, following]) harness.commit({ kind: 'zones.follow', timezone: tokyo });
  expect(jobs.map(({ status }) => status().NextRun.slice(8, 16))).toEqual(['23T08:00', '']);
});

/** A job that a run in New York has moved before the upgrade. */
function movedJob(more: object) {
  const harness = new FsmHarness(commandLevels.previous);
  const moved = jobIn(harness, more);
  moved.run(`14:00 ${newYork}`);
  const { state } = harness.fsm;
  const dryRun = (definition: object, zone = berlin) => {
    const sources = sourcesOf({ cron_jobs: [definition] });
    const plan = finish(planApply(state, sources, false, null, false, undefined, zone));
    const { changes, warnings } = finish(effectsOf(state, plan));
    const zones = changes.flatMap(({ before, after }) =>
      [before, after].map((each) => JSON.parse(each!).timezone),
    );
    return { zones, warnings };
  };
  const exported = () => JSON.parse(exportedSource(state, state.applied.cron_jobs.get('backup')!));
  return { ...moved, harness, dryRun, exported };
}

test.each([written, {}])('a job with %j that 2.0 has moved stays there, until a zone is applied', (more) => {
  const { harness, run, zone, status, dryRun, exported } = movedJob(more);
  const before = status();
  finalize(harness);
  expect(status()).toEqual(before);
  expect(exported().timezone).toBe(newYork);
  expect(dryRun(exported())).toEqual({ zones: [], warnings: [] });
  const warnings = [expect.stringContaining(`keeps the time zone ${newYork}`)];
  expect(dryRun(job, tokyo)).toEqual({ zones: [], warnings });
  apply(harness, { cron_jobs: [{ ...job, grace: '2h' }] }, berlin);
  for (const each of [`18:00 ${tokyo}`, `02:00 ${berlin}`]) run(each);
  expect(zone()).toBe(newYork);
  expect(dryRun({ ...job, ...written })).toEqual({ zones: [newYork, berlin], warnings: [] });
  harness.wallMs += 3_600_000;
  apply(harness, { cron_jobs: [{ ...job, ...written }] }, berlin);
  expect([zone(), status().NextRun]).toEqual([berlin, '']);
  run(`08:00 ${newYork}`);
  expect([zone(), status().NextRun.slice(11, 16)]).toEqual([berlin, '02:00']);
});

test('a job that 2.0 has moved keeps the zone of its host when its time is changed', () => {
  const { harness, zone } = movedJob({});
  finalize(harness);
  apply(harness, { cron_jobs: [{ ...job, cron: '30 3 * * *' }] }, berlin);
  expect(zone()).toBe(newYork);
});

test.each([written, {}])('before the finalization, apply names the zone of a moved job with %j', (more) => {
  const { dryRun, exported } = movedJob(more);
  const warnings = [expect.stringContaining(`is expected in the time zone ${newYork}`)];
  expect(dryRun({ ...job, ...more }, tokyo)).toEqual({ zones: [], warnings });
  expect(exported().timezone).toBe(newYork);
});

test('a move by 2.0 does not come back when its zone is written again later', () => {
  const harness = new FsmHarness(commandLevels.previous);
  const { run, zone } = jobIn(harness);
  run(`14:00 ${newYork}`);
  finalize(harness);
  apply(harness, { cron_jobs: [{ ...job, timezone: newYork }] }, berlin);
  run(`08:00 ${newYork}`);
  apply(harness, { cron_jobs: [{ ...job, ...written }] }, berlin);
  expect(zone()).toBe(berlin);
});
