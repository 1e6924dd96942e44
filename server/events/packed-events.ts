/** Compresses a range of the event log for a backup. The stored bytes are neither parsed nor filtered. */
import { constants, gzipSync } from 'node:zlib';
import { isExpected } from '../../proto/errors.ts';
import { pageOf } from '../../proto/rpc/event-page.ts';
import { runStep, type SliceClock } from '../../proto/runtime/slices/scheduler.ts';
import type { EventLog } from './event-log.ts';

/** This much is compressed in one step, which takes a few milliseconds. */
const stepBytes = 1024 * 1024;
const packedBytesMax = 4 * 1024 * 1024;

/**
 * Returns the events from `after + 1` to `until` as JSON lines in gzip. Returns null if the log lacks one of them,
 * or if the result would be too large.
 */
export async function packEvents(
  log: Pick<EventLog, 'read'>,
  clock: SliceClock,
  after: number,
  until: number,
): Promise<Uint8Array | null> {
  const parts: Uint8Array[] = [];
  for (let [at, size] = [after, 0]; at < until;) {
    const events = await log.read(at, { limit: until - at, bytesMax: stepBytes }).catch((error: unknown) => {
      if (isExpected(error, 'OFFSET_TRIMMED')) return [];
      throw error;
    });
    at += events.length;
    if (events.at(-1)?.offset !== at) return null;
    const options = { level: constants.Z_BEST_SPEED };
    const part = await runStep(clock, () => gzipSync(pageOf(events).Lines, options), 'backlog');
    size += part.length;
    if (size > packedBytesMax) return null;
    parts.push(part);
  }
  return Buffer.concat(parts);
}
