/**
 * All timers of one gossip core in one heap, behind a single timer of the clock.
 *
 * Time in which this process did not run is not time in which other members were silent. When the earliest timer fires late by
 * `stallMs` or more, the process was stopped, starved or collecting garbage. Then all timers are postponed by that time, so
 * that acks waiting in the socket are read before a member is suspected. `nowMs` is therefore the time that the process ran.
 */
import { assert } from '../../proto/assert.ts';
import type { Clock, Timer } from '../../proto/host.ts';
import { type HeapEntry, TimerHeap } from './timer-heap.ts';

/** Normal lateness of a timer. */
const toleranceMs = 5;

class PendingTimer implements Timer, HeapEntry {
  readonly dueMs: number;
  readonly order: number;
  readonly #onCancelled: () => void;
  run: (() => void) | null;

  constructor(dueMs: number, order: number, run: () => void, onCancelled: () => void) {
    this.dueMs = dueMs;
    this.order = order;
    this.run = run;
    this.#onCancelled = onCancelled;
  }

  cancel(): void {
    if (this.run === null) return;
    this.run = null;
    this.#onCancelled();
  }
}

export class Timers {
  readonly #clock: Clock;
  readonly #stallMs: number;
  readonly #onStall: (stallMs: number) => void;
  readonly #heap = new TimerHeap<PendingTimer>();
  #order = 0;
  #skippedMs = 0;
  /** Keeps `nowMs` from going backwards when a stall is subtracted. */
  #floorMs = 0;
  #armed: Timer | null = null;
  #armedForMs = Number.POSITIVE_INFINITY;
  #yielded = false;
  /** While due timers run they may add others; the clock's timer is set once at the end. */
  #running = false;
  #stopped = false;

  constructor(options: { clock: Clock; stallMs: number; onStall: (stallMs: number) => void }) {
    this.#clock = options.clock;
    this.#stallMs = options.stallMs;
    this.#onStall = options.onStall;
    this.#floorMs = options.clock.nowMs();
  }

  /** Milliseconds that this process ran. A stall is subtracted as soon as it is detected. */
  nowMs(): number {
    return Math.max(this.#floorMs, this.#clock.nowMs() - this.#skippedMs);
  }

  /** Converts an earlier result of `nowMs` into Unix milliseconds. */
  toWallMs(timeMs: number): number {
    return Math.round(this.#clock.wallMs() - (this.nowMs() - timeMs));
  }

  after(delayMs: number, run: () => void): Timer {
    assert(delayMs >= 0, `a delay of ${delayMs} ms`);
    this.detectStall();
    this.#order += 1;
    const entry = new PendingTimer(this.nowMs() + delayMs, this.#order, run, this.#onCancelled);
    this.#heap.push(entry);
    this.#arm();
    return entry;
  }

  /** Called before a packet or stream is handled, so that `nowMs` is right by then. */
  detectStall(): void {
    const head = this.#heap.first;
    if (head === undefined) return;
    const lateMs = this.#clock.nowMs() - this.#skippedMs - head.dueMs;
    if (lateMs < this.#stallMs) return;
    this.#floorMs = Math.max(this.#floorMs, head.dueMs);
    // `stallMs` more, in which the sockets are read.
    this.#skippedMs += lateMs + this.#stallMs;
    this.#yielded = false;
    this.#arm();
    this.#onStall(lateMs);
  }

  stop(): void {
    this.#stopped = true;
    this.#armed?.cancel();
    this.#heap.clear();
  }

  /** Most timers are cancelled because the ack arrives; the process need not wake up for them. */
  readonly #onCancelled = (): void => {
    if (this.#running || this.#yielded || this.#heap.first?.run !== null) return;
    while (this.#heap.first?.run === null) this.#heap.pop();
    this.#arm();
  };

  #arm(): void {
    const head = this.#heap.first;
    if (head === undefined || this.#running || this.#stopped) return;
    const dueMs = head.dueMs + this.#skippedMs;
    if (this.#armed !== null && this.#armedForMs === dueMs) return;
    this.#armed?.cancel();
    this.#armedForMs = dueMs;
    this.#armed = this.#clock.after(Math.max(0, dueMs - this.#clock.nowMs()), this.#onTimer);
  }

  readonly #onTimer = (): void => {
    this.#armed = null;
    this.detectStall();
    if (this.#armed !== null) return;
    const head = this.#heap.first;
    if (head === undefined) return;
    const lateMs = this.nowMs() - head.dueMs;
    if (lateMs >= toleranceMs && !this.#yielded && this.#stallMs !== Number.POSITIVE_INFINITY) {
      // A little late: the ack that this timer waits for may already be in the socket, so read that first.
      this.#yielded = true;
      this.#armedForMs = Number.NaN;
      this.#armed = this.#clock.after(0, this.#onTimer);
      return;
    }
    this.#yielded = false;
    this.#running = true;
    this.#runDue();
    this.#running = false;
    this.#arm();
  };

  #runDue(): void {
    const nowMs = this.nowMs();
    for (;;) {
      const head = this.#heap.first;
      // The clock may fire a fraction early.
      if (head === undefined || head.dueMs > nowMs + 0.5) return;
      this.#heap.pop();
      const { run } = head;
      head.run = null;
      run?.();
    }
  }
}
