/**
 * Events as bytes. The log stores each event as JSON, and subscribers receive that same JSON. So servers and
 * agents pass events on in pages of lines, and parse one only if a filter must look inside.
 */
import type { HealthEvent, StreamMessage, StreamRecord } from '../schema/event.ts';

/** One or more events in the order of their offsets. */
export interface EventPage {
  /** The JSON of each event in UTF-8, followed by a line feed. */
  readonly Lines: Uint8Array;
  readonly Offsets: readonly number[];
}

/** What a stream of pages consists of. */
export type PageOrMessage = EventPage | StreamMessage;

const lineFeed = 10;

/** An event as the log stores and sends it: JSON in UTF-8. */
export class StoredEvent {
  readonly offset: number;
  readonly json: Uint8Array;
  #event: HealthEvent | null;

  constructor(offset: number, json: Uint8Array, event: HealthEvent | null = null) {
    this.offset = offset;
    this.json = json;
    this.#event = event;
  }

  static from(event: HealthEvent): StoredEvent {
    return new StoredEvent(event.Offset, Buffer.from(JSON.stringify(event)), event);
  }

  get text(): string {
    return asBuffer(this.json).toString();
  }

  get isParsed(): boolean {
    return this.#event !== null;
  }

  /** The parsed event; parsed at most once. */
  get event(): HealthEvent {
    this.#event ??= JSON.parse(this.text) as HealthEvent;
    return this.#event;
  }

  /** Returns what a filter has made of this event. It is encoded again only if the filter has changed it. */
  shownAs(shown: HealthEvent | null): StoredEvent | null {
    return shown === this.event ? this : shown && StoredEvent.from(shown);
  }
}

/** Copies the events into a page, which therefore keeps no larger buffer in memory. */
export function pageOf(events: readonly StoredEvent[]): EventPage {
  const Lines = Buffer.allocUnsafe(events.reduce((bytes, { json }) => bytes + json.length + 1, 0));
  let at = 0;
  for (const { json } of events) {
    Lines.set(json, at);
    at += json.length;
    Lines[at++] = lineFeed;
  }
  return { Lines, Offsets: events.map(({ offset }) => offset) };
}

export function eventsOf({ Lines, Offsets }: EventPage): StoredEvent[] {
  const lines = asBuffer(Lines);
  let end = -1;
  return Offsets.map((offset) => {
    const start = end + 1;
    end = lines.indexOf(lineFeed, start);
    return new StoredEvent(offset, lines.subarray(start, end));
  });
}

/** Returns the part of the page after this offset, or null if there is none. */
export function pageAfter(page: EventPage, offset: number): EventPage | null {
  if (page.Offsets[0]! > offset) return page;
  const rest = eventsOf(page).filter((event) => event.offset > offset);
  return rest.length === 0 ? null : pageOf(rest);
}

/** Makes a page of a single event, as a server of version 2.0 sends it. */
export function asPageOrMessage(item: EventPage | StreamRecord): PageOrMessage {
  return 'Offset' in item ? pageOf([StoredEvent.from(item)]) : item;
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
