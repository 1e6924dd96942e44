/**
 * Remembers which problems or alerts a subscriber has received. The servers cannot tell that after a gap or a
 * restored backup.
 */
import type { ProblemEvent } from './event-types.ts';

/** Number of ends that are remembered. */
const endsMax = 20_000;

export interface Subscriber {
  /** The kinds of events, and the name of the cursor. */
  readonly name: string;
  readonly agents: string;
  log(): string;
  report(message: string): void;
}

/** Fills `received` from an earlier run. Returns a function that saves it for the next one. */
export type KeepReceived = (received: ReceivedProblems, of: Subscriber) => Promise<() => Promise<void>>;

export class ReceivedProblems {
  /** The newest event of each open problem, by `identityOf`. */
  readonly open = new Map<string, ProblemEvent>();
  /** The offsets of the newest ends, by `identityOf`, oldest first. */
  readonly ended = new Map<string, number>();
  /** The highest offset of all added events. */
  offset = 0;
  onChange = () => {};

  /** Records that the subscriber has handled this event. */
  add(event: ProblemEvent): void {
    const identity = identityOf(event);
    this.ended.delete(identity);
    if (event.To === 'passing') {
      this.open.delete(identity);
      this.ended.set(identity, event.Offset);
      if (this.ended.size > endsMax) this.ended.delete(this.ended.keys().next().value!);
    } else this.open.set(identity, { ...event, Output: '' });
    this.offset = Math.max(this.offset, event.Offset);
    this.onChange();
  }

  /** Whether the subscriber has got any event of this problem. */
  knows(event: ProblemEvent): boolean {
    return this.open.has(identityOf(event)) || this.ended.has(identityOf(event));
  }

  /**
   * Whether the event follows an end that the subscriber has got. That is not so for events that are read
   * again from an earlier offset.
   */
  isAfterEnd(event: ProblemEvent): boolean {
    return event.Offset > (this.ended.get(identityOf(event)) ?? Number.POSITIVE_INFINITY);
  }
}

/**
 * Names the events from one beginning to its end. An id can open again, and a new event log starts at offset
 * 1 again, so neither is enough alone.
 */
export function identityOf({ Ref, Offset, Evidence }: ProblemEvent): string {
  return `${Ref || Offset} ${Evidence.ID}`;
}
