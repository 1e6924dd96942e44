/** The event log in a backup: one JSON event on each line, compressed with gzip. */
import { Readable } from 'node:stream';
import { constants, createGunzip, gzipSync } from 'node:zlib';
import { messageOf } from '../../../proto/errors.ts';
import type { HealthEvent, StreamRecord } from '../../../proto/schema/event.ts';
import type { EventCount } from '../../../server/state/fsm/core-state.ts';
import {
  countEvents,
  type Gap,
  gapAt,
  lostGap,
  withGap,
  without,
} from '../../../server/state/fsm/offset-gaps.ts';
import { readLines } from '../../api/client/response-body.ts';
import type { Api } from '../http-api.ts';

/** A backup is held in memory. The default of a million events needs a quarter of this. */
const defaultBytesMax = 192 * 1024 * 1024;
const pageEvents = 1_000;
const packedPageEvents = 10_000;
const idleTimeoutMs = 30_000;
const lineFeed = 10;

export interface SavedEvents {
  readonly bytes: Uint8Array;
  readonly count: number;
  /** Says which events a backup should have but this one lacks, and why. Empty if there are none. */
  readonly lacking: string;
  /** The events that all servers have lost. They do not count as `lacking`. */
  readonly lost: readonly Gap[];
  /** A line that says if the limit of a backup has left events out, or ''. */
  readonly note: string;
}

/** The lines of consecutive events, in gzip. */
interface Page {
  readonly bytes: Uint8Array;
  readonly count: number;
}

/** The servers have not delivered the event `offset`. */
interface Undelivered {
  readonly offset: number;
  /** If they have sent a gap in its place: the events of the page after that gap. */
  readonly rest?: Page;
}

/**
 * Reads the events up to the snapshot whose log is `log`. It goes from the newest to the oldest, so that neither
 * retention nor a server that stops costs the backup its newest events. It passes over events that no running
 * server has.
 */
export async function downloadEvents(
  api: Api,
  log: Readonly<EventCount>,
  bytesMax = defaultBytesMax,
): Promise<SavedEvents> {
  const { first, last } = log;
  let { gaps } = log;
  const pages: Uint8Array[] = [];
  const causes: string[] = [];
  const total = countEvents(gaps, first, last);
  let [count, size, note] = [0, 0, ''];
  let [canPack, hasFailed] = [true, false];
  try {
    for (let end = last; end >= first;) {
      const gap = gapAt(gaps, end);
      if (gap !== undefined) {
        end = gap.from - 1;
        continue;
      }
      // A request with `after=0` is not told that retention has removed events, so it reads only the first one.
      const floor = gaps.findLast(({ to }) => to < end)?.to ?? Math.min(1, end - 1);
      const after = Math.max(end - (canPack ? packedPageEvents : pageEvents), first - 1, floor);
      let page: Page | Undelivered | null = await (canPack ? readPackedPage : readPage)(api, after, end);
      if (page === null) {
        canPack = false;
        continue;
      }
      if ('offset' in page) {
        const missing = await missingRange(api, page.offset);
        if (missing !== undefined) {
          gaps = withGap(gaps, missing);
          if (!missing.isLost)
            causes.push(`no running server has the events ${missing.from} to ${missing.to}`);
          continue;
        }
        if (page.rest === undefined) throw new Error(`no running server has event ${page.offset}`);
        page = page.rest;
      }
      size += page.bytes.length;
      if (size > bytesMax) {
        note = `The backup has the newest ${count} of ${total} events, because it holds ${bytesMax / 2 ** 20} MiB of them.\n`;
        break;
      }
      pages.push(page.bytes);
      count += page.count;
      // Retention has removed the older events since the snapshot was taken.
      if (page.count < end - after) break;
      end = after;
    }
  } catch (error) {
    hasFailed = true;
    causes.push(messageOf(error));
  }
  const lost = gaps.filter(({ isLost }) => isLost);
  const expected = countEvents([...log.gaps, ...without(lost, log.gaps)], first, last);
  const lackingCount = expected - (hasFailed ? count : countEvents(gaps, first, last));
  const lacking = causes.length === 0 ? '' : `${lackingCount} of ${total} events: ${causes.join('; ')}`;
  return { bytes: Buffer.concat(pages.reverse()), count, lacking, lost, note };
}

/**
 * Returns the range around this offset that the servers list as lost or missing. Retention is not listed. A range
 * has a time only when the servers have found it to be lost, which the snapshot may not have yet.
 */
async function missingRange(api: Api, offset: number): Promise<Gap | undefined> {
  const { Gaps } = await api.json('/v1/events/search', { limit: '1' });
  const gaps = Gaps.map(({ From: from, To: to, Reason: reason, Time }) =>
    Time ? lostGap({ from, to }, Time) : { from, to, reason },
  );
  return gapAt(gaps, offset);
}

/**
 * Returns the events as the server has compressed them, which is several times as fast as `readPage`. Returns null
 * after any failure, as with a server of the previous release. `readPage` then gets the events or finds the cause.
 */
async function readPackedPage(api: Api, after: number, end: number): Promise<Page | null> {
  try {
    const response = await api.download(
      '/v1/snapshot/events',
      { after: `${after}`, until: `${end}` },
      idleTimeoutMs,
    );
    return { bytes: Buffer.concat(await response.toArray()), count: end - after };
  } catch {
    return null;
  }
}

/**
 * Returns the events from `after + 1` to `end`, or one of them that the servers have not delivered. Throws if the
 * token may not read them all. A page that has all its events is not parsed.
 */
async function readPage(
  api: Api,
  after: number,
  end: number,
  isRepeated = false,
): Promise<Page | Undelivered> {
  const query = { after: `${after}`, limit: `${end - after}` };
  const response = await api.download('/v1/events', query, idleTimeoutMs, { Accept: 'application/x-ndjson' });
  const body = Buffer.concat(await response.toArray());
  const lastLineStart = body.lastIndexOf(lineFeed, -2) + 1;
  const { Position: position } = JSON.parse(body.toString('utf8', lastLineStart));
  const lines = body.subarray(0, lastLineStart);
  if (position === end && countLines(lines) === end - after && !lines.includes('{"Gap":'))
    return pageOf(lines, end - after);
  if (position < end) {
    // An agent that is stopping ends its answer early too. The next request then fails with that cause.
    if (!isRepeated) return readPage(api, after, end, true);
    return { offset: position + 1 };
  }
  const records: StreamRecord[] = String(lines)
    .split('\n')
    .flatMap((line) => (line === '' ? [] : JSON.parse(line)));
  const trimmed = records.findLast((record) => 'Gap' in record && record.Gap.From <= end);
  const removedTo = trimmed && 'Gap' in trimmed ? Math.min(end, trimmed.Gap.To) : after;
  const events = records.filter(
    (record) => 'Offset' in record && record.Offset > removedTo && record.Offset <= end,
  );
  const rest = pageOf(events.map((event) => `${JSON.stringify(event)}\n`).join(''), events.length);
  if (events.length < end - removedTo) throw new Error('the token may not read all events');
  return removedTo > after ? { offset: removedTo, rest } : rest;
}

function pageOf(lines: Uint8Array | string, count: number): Page {
  // Higher levels take three times as long.
  return { bytes: gzipSync(lines, { level: constants.Z_BEST_SPEED }), count };
}

function countLines(bytes: Buffer): number {
  let count = 0;
  for (let at = bytes.indexOf(lineFeed); at !== -1; at = bytes.indexOf(lineFeed, at + 1)) count++;
  return count;
}

export async function* eventsIn(bytes: Uint8Array = new Uint8Array()): AsyncGenerator<HealthEvent> {
  if (bytes.length === 0) return;
  // The readline of Node.js would also split at U+2028, which JSON leaves as it is.
  const text = ReadableStream.from<Uint8Array>(Readable.from([bytes]).compose(createGunzip()));
  for await (const lines of readLines(text, 600_000)) for (const line of lines) yield JSON.parse(line);
}
