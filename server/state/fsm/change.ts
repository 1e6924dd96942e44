/**
 * The context of one command while it is being applied: its Raft index, the leader's time, and the events
 * that it has emitted so far. Commands change the state only through this class, and never read a clock.
 */

import { assert } from '../../../proto/assert.ts';
import type { EventDraft, HealthEvent, Scope } from '../../../proto/schema/event.ts';
import { draftEvent } from '../../../proto/schema/event-draft.ts';
import type { CoreState, StateRecord } from './core-state.ts';
import { ruleOf } from './former-rules.ts';
import type { KeyStore } from './kv/key-store.ts';
import type { Gap } from './offset-gaps.ts';

/** Returns the milliseconds to add to a wall clock time that was read before a step of the clock. */
export type StepOf = (wallMs: number) => number;

export interface ClockStep {
  readonly stepOf: StepOf;
  /**
   * Whether the clock has run through this time since its previous step. False for a time that a step has
   * skipped.
   */
  hasPassed(wallMs: number): boolean;
}

/** The name of a person, and the id of the ACL token. Each is '' if it is unknown. */
export type CommandAuthor = { readonly By: string; readonly AccessorID: string };

export type EventFields = Partial<EventDraft> & Pick<EventDraft, 'Kind'>;

/** Returns the `Suppressed` text for a new event, or null if no silence or maintenance applies. */
type MarkOf = (event: HealthEvent) => string | null;

/**
 * The context of the command that is being applied. `Used` is the part of the state that the command needs
 * besides the catalog.
 */
export class Change<Used = unknown> {
  readonly state: CoreState & Used;
  /**
   * Index of the command as API clients see it; becomes the `modifyIndex` of changed rows. It is the Raft
   * index plus the skipped indexes, and only `events/skipped-indexes.ts` changes it.
   */
  index: number;
  /** Wall clock of the leader in Unix milliseconds. */
  readonly wallMs: number;
  /** The events to which the tables react. */
  readonly events: HealthEvent[] = [];
  /** The events for the event log: `events`, and those of `emitForSubscribers`. */
  readonly logged: HealthEvent[] = [];
  /** Set by a command that trims the event log: events before this offset can be deleted. */
  trimmedTo: number | null = null;
  /** The event offsets that this command has skipped, for example in a restore; null if it skipped none. */
  gap: Gap | null = null;
  /** Set by the last command of a restore: the snapshot's content, which is then merged into all tables. */
  restored: { readonly records: readonly StateRecord[]; readonly keys: KeyStore } | null = null;
  /** Set by `level.raise`: the command level to which the state is then migrated. */
  raisedLevel: number | null = null;
  /** Set by `clock.step`: how far the tables must move their wall clock times. */
  clockStep: ClockStep | null = null;
  /** Set by `node.retire` if the host may come back: the silences that have an end then outlast its removal. */
  keepsLimitedSilences = false;
  /**
   * Brings the tables that follow the catalog, such as problems and the uptime history, up to date with what
   * the command has done so far. That happens at the end of every command anyway. A command calls this
   * function only if those tables must see a state that the rest of the command will overwrite.
   */
  informTables: () => void = () => {};
  /** Returns the `Scope` of a new event, or undefined if it gets none. */
  scopeOf: (event: HealthEvent) => Scope | undefined = () => undefined;
  /** How many of `events` the tables have received. */
  passedEvents = 0;
  author: CommandAuthor | undefined;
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

  /**
   * Skips the event offsets up to `to`, and always at least one offset. No event ever uses these offsets, and
   * subscribers receive a gap.
   */
  skip(to: number, reason: string): void {
    const { events } = this.state;
    assert(this.gap === null && this.logged.length === 0, 'a command skips offsets once, before its events');
    this.gap = { from: events.last + 1, to: Math.max(to, events.last + 1), reason, time: this.time };
    events.gaps = [...events.gaps, this.gap];
    events.last = this.gap.to;
  }

  /**
   * Emits an event with the next offset and the command's time. Returns its offset. If the cause is `operator`
   * or `maintenance`, the author of the command is added to `Evidence`. `inLog` replaces fields for subscribers,
   * but not for the tables.
   */
  emit(fields: EventFields, inLog?: Partial<EventDraft>): number {
    const event = this.#next(fields);
    this.events.push(event);
    this.logged.push(inLog === undefined ? event : { ...event, ...inLog });
    return event.Offset;
  }

  /**
   * Emits an event that only keeps the subscribers' copies of the catalog up to date. The tables do not get it,
   * so that a check that goes with its host, for example, ends neither its problem nor a session.
   */
  emitForSubscribers(fields: EventFields): void {
    ruleOf(this.state, logOnly)(this.logged, () => this.#next(fields));
  }

  #next(fields: EventFields): HealthEvent {
    const { events } = this.state;
    events.last += 1;
    if (this.author !== undefined && (fields.Cause === 'operator' || fields.Cause === 'maintenance'))
      fields = { ...fields, Evidence: { ...(fields.Evidence as object | null), ...this.author } };
    const draft = ruleOf(this.state, draftEvent)(fields);
    const event: HealthEvent = { Schema: 1, Offset: events.last, Time: this.time, ...draft };
    const scope = this.scopeOf(event);
    if (scope !== undefined) event.Scope = scope;
    else if (event.Scope !== undefined) delete event.Scope;
    const mark = this.#markOf(event);
    return mark === null ? event : { ...event, Suppressed: mark };
  }

  /**
   * Raises a table's index, which wakes its blocking queries. A command's own table is marked automatically,
   * so commands call this only for other tables.
   */
  markChanged(table: string): void {
    this.catalog.indexes.change(tableTopic(table), this.index);
  }
}

/** The rule of `emitForSubscribers`. */
export function logOnly(logged: HealthEvent[], next: () => HealthEvent): void {
  logged.push(next());
}

/** The topic of each table. A map finds a string faster if it has seen that same string before. */
const tableTopics = new Map<string, string>();

/** Returns the topic in `Indexes` on which blocking queries wait for any change of a table. */
export function tableTopic(table: string): string {
  if (!tableTopics.has(table)) tableTopics.set(table, `table ${table}`);
  return tableTopics.get(table)!;
}
