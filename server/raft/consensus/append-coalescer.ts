/**
 * Saves the Raft messages that only tell a follower the new commit index. The next append or heartbeat
 * carries that index too, so under load such a message is delayed or not sent at all:
 *
 *     a reader waits on the follower, or a single write   sent at once
 *     two writes within 20 ms                             delayed by 5 ms, and dropped if another append follows
 *     steady load                                         not sent
 *
 * Readers are subscribers and blocking queries. A follower without readers thus applies an entry at most one
 * heartbeat later than the leader, as in Consul.
 */

import type { RaftMessage, ServerId } from '../../../proto/raft/raft.ts';
import type { Clock, Timer } from '../../../proto/runtime/host.ts';

/**
 * How long an append without entries is held back: roughly the time until an API client sends its next write.
 */
const delayMs = 5;
/**
 * The cluster counts as under load when two append messages with entries are sent to a follower within this
 * time.
 */
const loadMs = 20;
/**
 * The load counts as steady after this time in which no pause between two appends was longer than
 * `pauseMsMax`.
 */
const steadyMs = 1_000;
const pauseMsMax = 250;

/** The append messages with entries that were sent to one follower. */
interface SentEntries {
  /** When the last one was sent. */
  readonly sentMs: number;
  /** Whether the last one followed the previous one within `loadMs`. */
  readonly isLoad: boolean;
  /** When the first one after the last pause was sent. */
  readonly sinceMs: number;
}

export class AppendCoalescer {
  readonly #clock: Clock;
  readonly #send: (to: ServerId, messages: readonly RaftMessage[]) => void;
  readonly #held = new Map<ServerId, RaftMessage>();
  readonly #lastEntries = new Map<ServerId, SentEntries>();
  /** The followers on which subscribers or blocking queries wait. */
  readonly #withReaders = new Set<ServerId>();
  #timer: Timer | null = null;

  constructor(clock: Clock, send: (to: ServerId, messages: readonly RaftMessage[]) => void) {
    this.#clock = clock;
    this.#send = send;
  }

  /** Records whether readers wait on a follower. Each acknowledgement of the follower says so. */
  setHasReaders(follower: ServerId, hasReaders: boolean): void {
    if (hasReaders) this.#withReaders.add(follower);
    else this.#withReaders.delete(follower);
  }

  /**
   * Makes the load count as not steady, so that all followers are sent each commit index for the next
   * `steadyMs`.
   */
  announceCommits(): void {
    const sinceMs = this.#clock.nowMs();
    for (const [to, last] of this.#lastEntries) this.#lastEntries.set(to, { ...last, sinceMs });
  }

  /** Sends, delays or drops the batch; see the table at the top of this file. */
  send(to: ServerId, batch: readonly RaftMessage[]): void {
    const newest = batch.at(-1);
    const last = this.#lastEntries.get(to);
    const isSteady = last !== undefined && last.sentMs - last.sinceMs >= steadyMs;
    const canWait = !this.#withReaders.has(to);
    if (canWait && isSteady && batch.every(isCommitOnly)) return;
    if (canWait && last?.isLoad && newest !== undefined && batch.every(isEmpty)) {
      this.#held.set(to, newest);
      this.#timer ??= this.#clock.after(delayMs, () => this.#sendHeld());
      return;
    }
    if (batch.some(({ type }) => type === 'append')) this.#held.delete(to);
    if (batch.some((message) => message.type === 'append' && !isEmpty(message))) {
      const sentMs = this.#clock.nowMs();
      const pauseMs = sentMs - (last?.sentMs ?? Number.NEGATIVE_INFINITY);
      const sinceMs = last !== undefined && pauseMs <= pauseMsMax ? last.sinceMs : sentMs;
      this.#lastEntries.set(to, { sentMs, isLoad: pauseMs < loadMs, sinceMs });
    }
    this.#send(to, batch);
  }

  /** Drops the delayed messages. Called when the server's Raft role changes. */
  drop(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#held.clear();
    this.#lastEntries.clear();
    this.#withReaders.clear();
  }

  #sendHeld(): void {
    this.#timer = null;
    for (const [to, message] of this.#held) this.#send(to, [message]);
    this.#held.clear();
  }
}

function isEmpty(message: RaftMessage): boolean {
  return message.type === 'append' && message.entries.length === 0;
}

function isCommitOnly(message: RaftMessage): boolean {
  return message.type === 'append' && message.isCommitOnly === true;
}
