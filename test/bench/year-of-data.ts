/**
 * Gives all targets of a running cluster a year of uptime and response times, with outages and maintenance, so
 * that one can look at the pages. Add the targets first, and then run:
 *
 *     rollcall snapshot save now.snap
 *     node test/bench/year-of-data.ts now.snap year.snap
 *     rollcall snapshot restore year.snap
 *
 * The charts of 2 and 24 hours still begin when the agent first checked the target.
 */
import { createReadStream, writeFileSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { loadArchive } from '../../agent/cli/backup/saved-snapshot.ts';
import { snapshotBytes } from '../../proto/runtime/store/snapshot-file.ts';
import { targetCheckId } from '../../proto/schema/constants.ts';
import { responseSeriesOf } from '../../proto/schema/network-checks.ts';
import { captureState, encodeState } from '../../server/state/fsm/snapshot.ts';
import { AvailabilityHarness } from '../server/state/fsm/availability/harness.ts';

const [input, output] = process.argv.slice(2) as [string, string];
const hourMs = 3_600_000;
const hours = 380 * 24;
/** Hours before now, minutes, and what happened. Each further target has these a few hours earlier. */
const incidents = [
  [5, 12, 'critical'],
  [30, 45, 'maintenance'],
  [4 * 24, 200, 'critical'],
  [19 * 24, 180, 'maintenance'],
  [26 * 24, 35, 'critical'],
  [70 * 24, 52 * 60, 'critical'],
  [150 * 24, 8 * 60, 'maintenance'],
  [250 * 24, 6 * 60, 'critical'],
] as const;

const { header, state } = await loadArchive(input, createReadStream(input));
const targets = [...state.fleet.targets.keys()];
const endWallMs = Math.floor(Date.now() / hourMs) * hourMs;
const year = new AvailabilityHarness();
year.wallMs = endWallMs - hours * hourMs;
year.apply({ kind: 'level.raise', v: 1, level: state.level });
year.define({
  targets: targets.map((name) => ({ name, checks: [{ id: 'c', tcp: 'a:80', interval: '1m' }] })),
});

function setStatus(target: string, status: 'passing' | 'critical' | 'maintenance'): void {
  year.apply({ kind: 'fleet.maintenance', v: 1, node: target, enable: status === 'maintenance', reason: '' });
  if (status === 'maintenance') return;
  const update = { target, revision: year.fsm.state.fleetRevision, check: 'c', output: '', evidence: null };
  year.apply({ kind: 'targets.status', v: 1, updates: [{ ...update, status }] });
}

const steps: Array<readonly [atWallMs: number, run: () => void]> = [];
for (const [number, target] of targets.entries()) {
  setStatus(target, 'passing');
  const spans = incidents.map(([hoursAgo, minutes, status]) => {
    const fromWallMs = endWallMs - (hoursAgo + 3 * number) * hourMs;
    const untilWallMs = fromWallMs + minutes * 60_000;
    steps.push(
      [fromWallMs, () => setStatus(target, status)],
      [untilWallMs, () => setStatus(target, 'passing')],
    );
    return { fromWallMs, untilWallMs, status };
  });
  const checks = state.catalog.checksOf(target).filter(({ type }) => responseSeriesOf(type) !== null);
  for (let hour = 0; hour < hours; hour++) {
    const atWallMs = endWallMs - (hours - hour) * hourMs;
    const isDown = ({ fromWallMs, untilWallMs, status }: (typeof spans)[number]) =>
      status === 'critical' && fromWallMs <= atWallMs && atWallMs + hourMs <= untilWallMs;
    if (spans.some(isDown)) continue;
    // A daily rhythm, a slow drift, and a release that made the target faster.
    const trend = (1 + 0.25 * Math.sin(hour / 3.82) + hour / hours) * (hour > 0.7 * hours ? 0.6 : 1);
    const meanMs = (60 + 70 * (number % 5)) * trend * (0.95 + 0.1 * Math.random());
    const highMs = meanMs * (1.3 + Math.random() + 4 * Math.random() ** 60);
    const times = { atWallMs, count: 60, lowMs: 0.7 * meanMs, meanMs, highMs, lastMs: meanMs, agents: [] };
    const entries = checks.map(({ id }) => ({ ...times, id: targetCheckId(target, id) }));
    steps.push([
      atWallMs,
      () => year.apply({ kind: 'responseTimes.add', v: 1, batchId: `${target} ${hour}`, entries }),
    ]);
  }
}
steps.push([Date.now(), () => year.apply({ kind: 'responseTimes.add', v: 1, batchId: 'end', entries: [] })]);
for (const [atWallMs, run] of steps.sort((a, b) => a[0] - b[0])) {
  year.pass((atWallMs - year.wallMs) / 1_000);
  run();
}

const { recordTime, tracks, responseTimes } = year.fsm.state;
// A restore adds only the uptime of another cluster.
const events = { ...state.events, logId: 'a year of data' };
const content = encodeState(captureState({ ...state, events, recordTime, tracks, responseTimes }));
writeFileSync(output, await buffer(snapshotBytes({ ...header, logId: events.logId }, content)));
