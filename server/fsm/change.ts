/**
 * One command while it is applied: its index, the leader's time, and the events it has emitted so far. Commands change the
 * state only through this class and never read a clock.
 */
import { assert } from '../../proto/assert.ts';
import type { CommandBody, CommandKind } from '../../proto/schema/command.ts';
import type { EventDraft, HealthEvent } from '../../proto/schema/event.ts';
import { draftEvent } from '../../proto/schema/event-draft.ts';
import { commandLevels } from '../../proto/version.ts';
import { markOf } from '../notify/suppression/suppression.ts';
import type { Gap } from './offset-gaps.ts';
import type { State } from './state.ts';

/** The body of one kind of command. */
export type Body<K extends CommandKind> = Extract<CommandBody, { kind: K }>;

export class Change {
  readonly state: State;
  /** Raft index of the command; becomes the `modifyIndex` of changed rows. */
  readonly index: number;
  /** Wall clock of the leader in Unix milliseconds. */
  readonly timeMs: number;
  readonly events: HealthEvent[] = [];
  /** Set by a trim: events before this offset can be deleted. */
  trimmedTo: number | null = null;
  /** Set by a restore: the offsets that it skipped. */
  gap: Gap | null = null;
  readonly #recurringSilences: readonly string[];
  #time: string | null = null;

  constructor(state: State, index: number, timeMs: number, recurringSilences: readonly string[] = []) {
    this.#recurringSilences = recurringSilences;
    this.state = state;
    this.index = index;
    this.timeMs = timeMs;
  }

  get catalog(): State['catalog'] {
    return this.state.catalog;
  }

  /** `timeMs` as RFC 3339 with milliseconds. */
  get time(): string {
    this.#time ??= new Date(this.timeMs).toISOString();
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

  /** Earlier versions write no marks, so all servers have to support them. */
  #markOf(event: HealthEvent): string | null {
    const { state, timeMs } = this;
    if (state.level < marksLevel || !isFailure(event)) return null;
    return markOf(state, event, timeMs, this.#recurringSilences);
  }
}

function isFailure({ Kind, To }: HealthEvent): boolean {
  return Kind === 'node.failed' || (Kind.startsWith('check.') && failing.has(To));
}

/** That of the first silences. */
const marksLevel = commandLevels.needed['silence.put'];

const failing: ReadonlySet<string> = new Set(['warning', 'critical', 'stale']);
