/**
 * The response times of targets after 400 days: their memory, their part of a snapshot, and the time of the
 * hourly commands, a snapshot and a restore.
 *
 *     node --expose-gc dist/test/bench/response-times.js [TARGETS]
 *
 * Default: 2,000 targets. One target gets the commands of 400 days, and the others get copies of its row.
 */
import { batchEntriesMax } from '../../proto/schema/rpc/response-times.ts';
import { encodeState, StateBuilder, viewState } from '../../server/state/fsm/snapshot.ts';
import { AvailabilityHarness } from '../server/state/fsm/availability/harness.ts';

const ids = Array.from({ length: Number(process.argv[2] ?? 2_000) }, (_, at) => `website-${at}/http`);
const cluster = new AvailabilityHarness();
const mebibytes = (count: number) => `${(count / 2 ** 20).toFixed(1)} MiB`;

function memoryBytes(): number {
  globalThis.gc?.();
  globalThis.gc?.();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

function timed<Result>(name: string, run: () => Result): Result {
  const beganMs = performance.now();
  const result = run();
  console.log(`${name}: ${(performance.now() - beganMs).toFixed(0)} ms`);
  return result;
}

function addHours(hours: number, of: readonly string[]): void {
  for (let hour = 0; hour < hours; hour++) {
    cluster.pass(3_600);
    const meanMs = 100 + 50 * Math.random();
    const times = { count: 180, lowMs: meanMs / 2, meanMs, highMs: 3 * meanMs, lastMs: meanMs };
    const entries = of.map((id) => ({ id, atWallMs: cluster.wallMs, ...times, agents: ['s1', 's2', 's3'] }));
    while (entries.length > 0) {
      const batchId = `${cluster.fsm.state.index}`;
      cluster.apply({
        kind: 'responseTimes.add',
        v: 1,
        batchId,
        entries: entries.splice(0, batchEntriesMax),
      });
    }
  }
}

addHours(401 * 24, ids.slice(0, 1));
const { responseTimes } = cluster.fsm.state;
const beforeBytes = memoryBytes();
for (const id of ids) responseTimes.set(id, responseTimes.get(ids[0]!)!);
timed('the commands of 24 hours', () => addHours(24, ids));
console.log(`memory: ${mebibytes(memoryBytes() - beforeBytes)}`);

const pieces = timed('snapshot', () => [...encodeState(viewState(cluster.fsm.state))]);
console.log(`snapshot: ${mebibytes(pieces.reduce((sum, { length }) => sum + length, 0))}`);
const builder = new StateBuilder();
timed('loading', () => pieces.map((piece) => builder.addPiece(piece)));

cluster.apply({ kind: 'restore.begin', v: 1, id: 'r' });
for (const [at, records] of pieces.entries())
  cluster.apply({ kind: 'restore.piece', v: 1, id: 'r', number: at + 1, records });
timed('restore, in one step', () =>
  cluster.apply({ kind: 'restore.finish', v: 1, id: 'r', pieces: pieces.length }),
);
