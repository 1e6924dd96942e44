/** The event log in a backup: one JSON event on each line, compressed with gzip. */
import { Readable } from 'node:stream';
import { createGunzip, gzipSync } from 'node:zlib';
import { messageOf } from '../../../proto/errors.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { EventCount } from '../../../server/state/fsm/core-state.ts';
import { countEvents, gapAt } from '../../../server/state/fsm/offset-gaps.ts';
import { readLines } from '../../api/client/response-body.ts';
import type { Api } from '../http-api.ts';

/** A backup is held in memory. The default of a million events needs a fifth of this. */
const bytesMax = 192 * 1024 * 1024;
const pageEvents = 1_000;

export interface SavedEvents {
  readonly bytes: Uint8Array;
  readonly count: number;
  /** Says which events were left out, and why. Empty if there are none. */
  readonly warning: string;
}

/**
 * Reads the events up to the snapshot whose log is `log`. It goes from the newest to the oldest, and ends at the
 * first that it cannot have, so that neither retention nor a damaged file costs the backup or its newest events.
 */
export async function downloadEvents(
  api: Api,
  { first, last, gaps }: Readonly<EventCount>,
): Promise<SavedEvents> {
  const pages: Uint8Array[] = [];
  let [count, size, warning] = [0, 0, ''];
  try {
    for (let end = last; end >= first;) {
      const gap = gapAt(gaps, end);
      const after = gap
        ? gap.from - 1
        : Math.max(end - pageEvents, first - 1, gaps.findLast(({ to }) => to < end)?.to ?? 0);
      if (gap === undefined) {
        const events = await api.json('/v1/events', { after: `${after}`, limit: `${end - after}` });
        if (events.length < end - after || events.at(-1)!.Offset !== end)
          throw new Error('the server lacks the others, or the token may not read them all');
        const page = gzipSync(events.map((event) => `${JSON.stringify(event)}\n`).join(''));
        size += page.length;
        if (size > bytesMax) throw new Error(`the limit is ${bytesMax / 2 ** 20} MiB`);
        pages.push(page);
        count += events.length;
      }
      end = after;
    }
  } catch (error) {
    warning = `Warning: the backup has only the newest ${count} of ${countEvents(gaps, first, last)} events: ${messageOf(error)}\n`;
  }
  return { bytes: Buffer.concat(pages.reverse()), count, warning };
}

export async function* eventsIn(bytes: Uint8Array = new Uint8Array()): AsyncGenerator<HealthEvent> {
  if (bytes.length === 0) return;
  // The readline of Node.js would also split at U+2028, which JSON leaves as it is.
  const text = ReadableStream.from<Uint8Array>(Readable.from([bytes]).compose(createGunzip()));
  for await (const lines of readLines(text, 600_000)) for (const line of lines) yield JSON.parse(line);
}
