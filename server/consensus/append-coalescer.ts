/**
 * Under load, delays appends without entries. They only carry the commit index, and the next append with entries carries it too, so
 * they are dropped when one follows. This halves the messages between servers. The commit of a single write is not delayed, because
 * subscribers and blocking queries at the followers wait for it.
 */
import type { Clock, Timer } from '../../proto/host.ts';
import type { RaftMessage, ServerId } from '../../proto/raft.ts';

/** Roughly the time after which a client sends its next write. */
const delayMs = 5;
/** Two appends with entries within this time count as load. */
const loadMs = 20;

export class AppendCoalescer {
  readonly #clock: Clock;
  readonly #send: (to: ServerId, messages: readonly RaftMessage[]) => void;
  readonly #held = new Map<ServerId, RaftMessage>();
  /** The last append with entries to each follower. */
  readonly #lastEntries = new Map<ServerId, { readonly sentMs: number; readonly isLoad: boolean }>();
  #timer: Timer | null = null;

  constructor(clock: Clock, send: (to: ServerId, messages: readonly RaftMessage[]) => void) {
    this.#clock = clock;
    this.#send = send;
  }

  /** Sends the batch at once, unless there is load and all of it is appends without entries. */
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

  /** Drops the delayed messages: the server's role has changed. */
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
