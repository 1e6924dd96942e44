/**
 * Delays Raft append messages without entries while the cluster is under load. Such a message only carries the commit
 * index, so it is dropped if an append with entries follows, which carries that index too. This halves the number of
 * messages between servers. The commit of a single write is not delayed, because subscribers and blocking queries on
 * the followers are waiting for it.
 */
import type { Clock, Timer } from '../../proto/host.ts';
import type { RaftMessage, ServerId } from '../../proto/raft.ts';

/** How long an append without entries is held back: roughly the time until an API client sends its next write. */
const delayMs = 5;
/** The cluster counts as under load when two append messages with entries are sent to a follower within this time. */
const loadMs = 20;

export class AppendCoalescer {
  readonly #clock: Clock;
  readonly #send: (to: ServerId, messages: readonly RaftMessage[]) => void;
  readonly #held = new Map<ServerId, RaftMessage>();
  /**
   * For each follower, when the last append message with entries was sent, and whether it followed the previous one
   * within `loadMs`.
   */
  readonly #lastEntries = new Map<ServerId, { readonly sentMs: number; readonly isLoad: boolean }>();
  #timer: Timer | null = null;

  constructor(clock: Clock, send: (to: ServerId, messages: readonly RaftMessage[]) => void) {
    this.#clock = clock;
    this.#send = send;
  }

  /**
   * Sends the batch at once, unless the cluster is under load and the batch consists only of appends without entries.
   */
  send(to: ServerId, batch: readonly RaftMessage[]): void {
    const newest = batch.at(-1);
    const last = this.#lastEntries.get(to);
    if (last?.isLoad && newest !== undefined && batch.every(isEmpty)) {
      this.#held.set(to, newest);
      this.#timer ??= this.#clock.after(delayMs, () => this.#sendHeld());
      return;
    }
    if (batch.some(({ type }) => type === 'append')) this.#held.delete(to);
    if (batch.some((message) => message.type === 'append' && !isEmpty(message))) {
      const sentMs = this.#clock.nowMs();
      this.#lastEntries.set(to, { sentMs, isLoad: last !== undefined && sentMs - last.sentMs < loadMs });
    }
    this.#send(to, batch);
  }

  /** Drops the delayed messages. Called when the server's Raft role changes. */
  drop(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#held.clear();
    this.#lastEntries.clear();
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
