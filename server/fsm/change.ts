/**
 * One command while it is applied: its index, the leader's time, and the events it has emitted so far. Commands change the
 * state only through this class and never read a clock.
 */
import { assert } from '../../proto/assert.ts';
import type { EventDraft, HealthEvent } from '../../proto/schema/event.ts';
import { draftEvent } from '../../proto/schema/event-draft.ts';
import type { CoreState, StateRecord } from './core-state.ts';
import type { KeyStore } from './kv/key-store.ts';
import type { Gap } from './offset-gaps.ts';

/** Returns `Suppressed` of a new event, or null. */
type MarkOf = (event: HealthEvent) => string | null;

/** `Used`: the fields of the tables that the command uses, besides the catalog. */
export class Change<Used = unknown> {
  readonly state: CoreState & Used;
  /** Raft index of the command; becomes the `modifyIndex` of changed rows. */
  readonly index: number;
  /** Wall clock of the leader in Unix milliseconds. */
  readonly wallMs: number;
  readonly events: HealthEvent[] = [];
  /** Set by a trim: events before this offset can be deleted. */
  trimmedTo: number | null = null;
  /** Set by a restore: the offsets that it skipped. */
  gap: Gap | null = null;
  /** Set by the last command of a restore: what to merge into all tables. */
  restored: { readonly records: readonly StateRecord[]; readonly keys: KeyStore } | null = null;
  readonly #markOf: MarkOf;
  #time: string | null = null;

  constructor(state: CoreState & Used, index: number, wallMs: number, markOf: MarkOf = () => null) {
    this.#markOf = markOf;
    this.state = state;
    this.index = index;
    this.wallMs = wallMs;
  }

  get catalog(): CoreState['catalog'] {
    return this.state.catalog;
  }

  /** `wallMs` as RFC 3339 with milliseconds. */
  get time(): string {
    this.#time ??= new Date(this.wallMs).toISOString();
    return this.#time;
  }

  /** Skips the offsets up to `to`, at least one. No event ever gets them, and subscribers receive a gap. */
  skip(to: number, reason: string): void {
    const { events } = this.state;
    assert(this.gap === null && this.events.length === 0, 'a command skips offsets once, before its events');
    this.gap = { from: events.last + 1, to: Math.max(to, events.last + 1), reason, time: this.time };
    events.gaps = [...events.gaps, this.gap];
    events.last = this.gap.to;
  }

  /** Emits an event with the next offset and the command's time. Returns its offset. */
  emit(fields: Partial<EventDraft> & Pick<EventDraft, 'Kind'>): number {
    const { events } = this.state;
    events.last += 1;
    const event = { Schema: 1, Offset: events.last, Time: this.time, ...draftEvent(fields) } as const;
    const mark = this.#markOf(event);
    this.events.push(mark === null ? event : { ...event, Suppressed: mark });
    return events.last;
  }

  /** Raises the index of a table. A command calls it only for tables other than its own. */
  markChanged(table: string): void {
    this.catalog.indexes.change(tableTopic(table), this.index);
  }
}

/** The topic in `Indexes` for which a blocking query of a whole table waits. */
export function tableTopic(table: string): string {
  return `table ${table}`;
}
