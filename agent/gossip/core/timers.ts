/**
 * Keeps all timers of one gossip core in a heap, driven by a single timer of the clock. The timers do not
 * count time in which this process was not running, so that other members are not blamed for it. If the
 * earliest timer fires `stallMs` or more late, the process was suspended, starved of CPU or collecting
 * garbage. All timers are then postponed by that time, so that the acks waiting in the socket are read before
 * any member is suspected. `nowMs` therefore only counts the time in which the process ran.
 */
import { assert } from '../../../proto/assert.ts';
import type { Clock, Timer } from '../../../proto/runtime/host.ts';
import { type ErrorGuard, errorGuard } from './error-guard.ts';
import { type HeapEntry, TimerHeap } from './timer-heap.ts';

/** How late a timer may normally fire. If it is later, pending packets are read before the timer runs. */
const toleranceMs = 5;
/** Minimum number of new timers between two removals of all cancelled timers. */
const cleanupIntervalMin = 4_096;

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
  readonly #guard: ErrorGuard;
  /** Number of timers that can be added before the cancelled ones are removed from the heap. */
  #untilCleanup = cleanupIntervalMin;
  #order = 0;
  #skippedMs = 0;
  /**
   * Lower bound for `nowMs`. It keeps that time from going backwards when a pause of this process is detected
   * and subtracted.
   */
  #floorMs = 0;
  #armed: Timer | null = null;
  #armedForMs = Number.POSITIVE_INFINITY;
  #yielded = false;
  /**
   * Whether due timers are being run. They may add new timers, so the clock's timer is only set once, at the
   * end.
   */
  #running = false;
  #stopped = false;

  constructor(options: {
    clock: Clock;
    stallMs: number;
    onStall: (stallMs: number) => void;
    guard?: ErrorGuard;
  }) {
    this.#guard = options.guard ?? errorGuard();
    this.#clock = options.clock;
    this.#stallMs = options.stallMs;
    this.#onStall = options.onStall;
    this.#floorMs = options.clock.nowMs();
  }

  /**
   * Returns the current time in milliseconds, not counting the time in which this process did not run. Such a
   * pause is subtracted as soon as it is detected.
   */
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
    this.#untilCleanup -= 1;
    if (this.#untilCleanup === 0) this.#dropCancelled();
    this.#arm();
    return entry;
  }

  /**
   * Checks whether this process has stalled, that is, did not run for a while, and postpones all timers if
   * so. Call it before handling a packet or stream, so that `nowMs` is correct.
   */
  detectStall(): void {
    const head = this.#heap.first;
    if (head === undefined) return;
    const lateMs = this.#clock.nowMs() - this.#skippedMs - head.dueMs;
    if (lateMs < this.#stallMs) return;
    this.#floorMs = Math.max(this.#floorMs, head.dueMs);
    // Postpone the timers by the length of the pause plus `stallMs`. The extra time lets the process read the
    // acks that are waiting in the sockets.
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

  /**
   * Drops cancelled timers from the top of the heap, so that the process does not wake up for them. Most
   * timers are cancelled, because the ack arrives in time.
   */
  readonly #onCancelled = (): void => {
    if (this.#running || this.#yielded || this.#heap.first?.run !== null) return;
    while (this.#heap.first?.run === null) this.#heap.pop();
    this.#arm();
  };

  /**
   * Limits the heap while a member starts and refutes suspicions in a loop. Each cancelled timer would
   * otherwise stay until it is due.
   */
  #dropCancelled(): void {
    const pending: PendingTimer[] = [];
    for (let head = this.#heap.first; head !== undefined; head = this.#heap.first) {
      if (head.run !== null) pending.push(head);
      this.#heap.pop();
    }
    for (const timer of pending) this.#heap.push(timer);
    this.#untilCleanup = Math.max(cleanupIntervalMin, pending.length);
  }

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
      // The timer is a little late, so the ack that it waits for may already be in the socket. Yield to the
      // event loop once, so that the ack is read first.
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
      // Allow half a millisecond, because the clock's timer may fire slightly early.
      if (head === undefined || head.dueMs > nowMs + 0.5) return;
      this.#heap.pop();
      const { run } = head;
      head.run = null;
      if (run !== null) this.#guard(run);
    }
  }
}
