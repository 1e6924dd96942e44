/**
 * The record of availability for 10,000 nodes (as for 5,000 hosts and 5,000 targets) after 400 days: its
 * memory, its part of a snapshot, and the time of a command, a report and a restore.
 *
 *     node --expose-gc dist/test/bench/availability.js [INCIDENTS_PER_DAY]
 *
 * Default: one incident a week for every node. One node gets the commands, and the others get copies of its
 * track.
 */
import { fullAccess } from '../../proto/acl/access.ts';
import { decode, encode } from '../../proto/encoding/codec.ts';
import { readReport } from '../../server/state/fsm/availability/read.ts';
import type { Track } from '../../server/state/fsm/availability/track.ts';
import { encodeState, viewState } from '../../server/state/fsm/snapshot.ts';
import { AvailabilityHarness } from '../server/state/fsm/availability/harness.ts';

const nodes = 10_000;
const perDay = Number(process.argv[2] ?? 1 / 7);

function memoryBytes(): number {
  // Buffers are freed by the collection after the one that finds them unused.
  globalThis.gc?.();
  globalThis.gc?.();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

function timeSteps(name: string, steps: Iterable<unknown>): void {
  const beganMs = performance.now();
  let [lastMs, longestMs] = [beganMs, 0];
  for (const _ of steps) {
    longestMs = Math.max(longestMs, performance.now() - lastMs);
    lastMs = performance.now();
  }
  console.log(
    `${name}: ${(performance.now() - beganMs).toFixed(0)} ms, longest step ${longestMs.toFixed(1)} ms`,
  );
}

const cluster = new AvailabilityHarness();
const incidents = Math.round(400 * perDay);
const beganMs = performance.now();
for (let n = 0; n < incidents; n++) {
  cluster.target('first', 'critical');
  cluster.pass(60);
  cluster.target('first', 'passing');
  cluster.pass(Math.round(86_400 / perDay) - 60);
}
console.log(`command: ${(((performance.now() - beganMs) * 500) / incidents).toFixed(0)} µs`);

const { state } = cluster.fsm;
const bytes = encode(state.tracks.node.present.get('first'));
const beforeBytes = memoryBytes();
for (let n = 1; n < nodes; n++)
  state.tracks.node.present.set(`node-${n}`, decode(new Uint8Array(bytes)) as Track);
cluster.loadOwnSnapshot();
state.tracks.node.present.clear();
const mebibytes = (count: number) => `${(count / 2 ** 20).toFixed(1)} MiB`;
console.log(
  `memory: ${mebibytes(memoryBytes() - beforeBytes)}; snapshot: ${mebibytes(bytes.length * nodes)}`,
);

timeSteps('snapshot', encodeState(viewState(cluster.fsm.state)));
const all = { kind: '', names: [], text: '', offset: 0, limit: null, withIncidents: false } as const;
const query = {
  ...all,
  sinceWallMs: cluster.wallMs - 30 * 86_400_000,
  untilWallMs: null,
  dayStartsWallMs: [],
};
timeSteps(
  'report',
  readReport(() => [cluster.fsm.state, cluster.now], query, fullAccess),
);

const next = new AvailabilityHarness();
next.wallMs = cluster.wallMs + 60_000;
next.fsm.state.events.logId = 'another log';
next.apply({ kind: 'restore.begin', v: 1, id: 'r' });
let pieces = 0;
for (const records of encodeState(viewState(cluster.fsm.state)))
  next.apply({ kind: 'restore.piece', v: 1, id: 'r', number: ++pieces, records });
const restoreMs = performance.now();
next.apply({ kind: 'restore.finish', v: 1, id: 'r', pieces });
console.log(`restore into a new cluster: ${(performance.now() - restoreMs).toFixed(0)} ms in one step`);
