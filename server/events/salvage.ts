/**
 * Finds the events that are still readable in damaged files. A `SegmentLog` ends at its first bad record, and
 * sets all that follows aside. But each record has its own offset and checksum, and an event is committed
 * before it is written. So one bad block need cost only the events in that block.
 */
import { StoredEvent } from '../../proto/rpc/event-page.ts';
import { findDurableBehind } from '../../proto/runtime/store/record.ts';
import { type LogLocation, readWhole } from '../../proto/runtime/store/segment-files.ts';
import type { OffsetRange } from '../state/fsm/offset-gaps.ts';

/** Each run of consecutive events needs a file of its own, so only the longest runs of a file are kept. */
const runsMax = 16;

/** Yields the intact events of each damaged file, oldest first. A file that cannot be read has none. */
export async function* damagedEvents(
  { disk, folder, prefix }: LogLocation,
  eventType: number,
): AsyncGenerator<StoredEvent[], void, undefined> {
  for (const name of (await disk.list(folder).catch(() => [])).toSorted()) {
    const first = /-(\d+)\.log\.damaged$/.exec(name)?.[1];
    if (first === undefined || !name.startsWith(prefix)) continue;
    const bytes = await readWhole(disk, `${folder}/${name}`).catch(() => Buffer.alloc(0));
    const events: StoredEvent[] = [];
    findDurableBehind(bytes, 0, Number(first), ({ type, position, body }) => {
      if (type === eventType && position > (events.at(-1)?.offset ?? 0))
        events.push(new StoredEvent(position, body));
    });
    yield events;
  }
}

/** Returns those of the ascending events that lie in one of the ranges, as runs of consecutive events. */
export function runsWithin(ranges: readonly OffsetRange[], events: readonly StoredEvent[]): StoredEvent[][] {
  const runs: StoredEvent[][] = [];
  for (const { from, to } of ranges) {
    let run: StoredEvent[] = [];
    for (const event of events) {
      if (event.offset < from || event.offset > to) continue;
      if (run.at(-1)?.offset !== event.offset - 1) {
        run = [];
        runs.push(run);
      }
      run.push(event);
    }
  }
  return runs.sort((a, b) => b.length - a.length).slice(0, runsMax);
}
