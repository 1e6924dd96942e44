/** The event log in a backup: one JSON event on each line, compressed with gzip. */
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { createGunzip, gzipSync } from 'node:zlib';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { EventCount } from '../../../server/state/fsm/core-state.ts';
import { nextOffsetAfterGap } from '../../../server/state/fsm/offset-gaps.ts';
import type { Api } from '../http-api.ts';

/** A backup is held in memory. The default of a million events needs a fifth of this. */
const bytesMax = 192 * 1024 * 1024;

export interface SavedEvents {
  readonly bytes: Uint8Array;
  readonly count: number;
}

/** Reads the events up to the snapshot whose log is `log`. If they are too large, the oldest are left out. */
export async function downloadEvents(api: Api, log: Readonly<EventCount>): Promise<SavedEvents> {
  const pages: SavedEvents[] = [];
  let size = 0;
  // 0 stands for the oldest event, which retention may remove at any time.
  for (let after = 0; ; ) {
    if (after > 0 || log.first === 1) after = nextOffsetAfterGap(log.gaps, after + 1) - 1;
    const read = after < log.last ? await api.json('/v1/events', { after: `${after}` }) : [];
    const events = read.filter(({ Offset }) => Offset <= log.last);
    if (events.length === 0) break;
    after = events.at(-1)!.Offset;
    const bytes = gzipSync(events.map((event) => `${JSON.stringify(event)}\n`).join(''));
    pages.push({ bytes, count: events.length });
    for (size += bytes.length; size > bytesMax; ) size -= pages.shift()!.bytes.length;
  }
  return {
    bytes: Buffer.concat(pages.map(({ bytes }) => bytes)),
    count: pages.reduce((sum, { count }) => sum + count, 0),
  };
}

export async function* eventsIn(bytes: Uint8Array = new Uint8Array()): AsyncGenerator<HealthEvent> {
  if (bytes.length === 0) return;
  for await (const line of createInterface(Readable.from([bytes]).compose(createGunzip())))
    yield JSON.parse(line);
}
