/** Invents a past for a snapshot: an outage of a minute each week, and a response time for each hour and day. */
import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { readArchive, writeArchive } from '../../../proto/runtime/store/snapshot-archive.ts';
import { type SnapshotHeader, snapshotBytes } from '../../../proto/runtime/store/snapshot-file.ts';
import { targetCheckId } from '../../../proto/schema/constants.ts';
import { pastOf } from '../../../server/state/fsm/availability/past.ts';
import type { Period } from '../../../server/state/fsm/availability/periods.ts';
import { dayMs } from '../../../server/state/fsm/availability/time.ts';
import {
  byDay,
  byHour,
  type Resolution,
  withBucket,
} from '../../../server/state/fsm/availability/time-buckets.ts';
import { captureState, encodeState, StateBuilder } from '../../../server/state/fsm/snapshot.ts';
import { upgradeState } from '../../../server/state/upgrade/steps.ts';

const weeks = 52;

function bucketsUntil(nowWallMs: number, resolution: Resolution): Uint8Array {
  let packed: Uint8Array = new Uint8Array();
  for (let step = resolution.steps - 1; step > 0; step--) {
    const meanMs = 50 + Math.random() * 100;
    const bucket = {
      atWallMs: nowWallMs - step * resolution.stepMs,
      count: 60,
      lowMs: 40,
      meanMs,
      highMs: 900,
    };
    packed = withBucket(packed, bucket, resolution);
  }
  return packed;
}

/** The result looks like a snapshot of another cluster, because only then a restore adds its uptime. */
export async function withYearOfUptime(archive: Buffer): Promise<Buffer> {
  const builder = new StateBuilder();
  let header!: SnapshotHeader;
  await readArchive(Readable.from([archive]), {
    header: (read) => {
      header = read;
    },
    piece: (piece) => builder.addPiece(piece),
  });
  // With the rules of its level, the state is written as the server of this snapshot reads it.
  const state = upgradeState(builder.finish());
  const nowMs = state.recordTime!.nowRecordedMs;
  const sinceMs = nowMs - (weeks * 7 + 1) * dayMs;
  const time = { ...state.recordTime!, sinceRecordedMs: sinceMs, ownSinceRecordedMs: sinceMs };
  state.recordTime = time;
  const recentMs = nowMs - dayMs;
  for (const { present } of Object.values(state.tracks)) {
    for (const [name, row] of present) {
      const periods = Array.from({ length: weeks }, (_, week): Period[] => {
        const fromMs = sinceMs + week * 7 * dayMs;
        const downMs = fromMs + Math.ceil(Math.random() * 6 * dayMs);
        return [
          { fromMs, untilMs: downMs, status: 'up' },
          { fromMs: downMs, untilMs: downMs + 60_000, status: 'down' },
          { fromMs: downMs + 60_000, untilMs: fromMs + 7 * dayMs, status: 'up' },
        ];
      });
      const recent = [[recentMs, 1, 0, 0, 0, 0, 0] as const];
      present.set(name, { ...row, past: pastOf(periods.flat(), time), recent });
    }
  }
  for (const { name, appliedAs } of state.catalog.nodes()) {
    if (appliedAs !== 'targets') continue;
    const [hours, days] = [bucketsUntil(nowMs, byHour), bucketsUntil(nowMs, byDay)];
    const row = { hours, days, lastMs: 80, agents: [], writtenClusterMs: state.clusterMs };
    state.responseTimes.set(targetCheckId(name, 'home'), row);
  }
  state.events.logId = [...state.events.logId].reverse().join('');
  const content = await buffer(snapshotBytes(header, encodeState(captureState(state))));
  const sha256 = createHash('sha256').update(content).digest('hex');
  return buffer(
    writeArchive({ meta: header.meta, size: content.length, sha256, bytes: Readable.from([content]) }),
  );
}
