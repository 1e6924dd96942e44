/**
 * Virtual time: the clock jumps from one timer to the next, so a simulation costs only its computing time.
 * Timers of the same time run in the order in which they were set, so the same seed gives the same run.
 */

import { type HeapEntry, TimerHeap } from '../../../agent/gossip/core/timer-heap.ts';
import { assert } from '../../../proto/assert.ts';
import type { Clock, Timer } from '../../../proto/runtime/host.ts';

/** Wall clock of every simulation at its start: 2026-01-01T00:00:00Z. */
export const wallStartMs = 1_767_225_600_000;

class ScheduledTimer implements Timer, HeapEntry {
  readonly dueMs: number;
  readonly order: number;
  run: (() => void) | null;

  constructor(dueMs: number, order: number, run: () => void) {
    this.dueMs = dueMs;
    this.order = order;
    this.run = run;
  }

  cancel(): void {
    this.run = null;
  }
}

export class VirtualClock implements Clock {
  #nowMs = 0;
  #order = 0;
  readonly #heap = new TimerHeap<ScheduledTimer>();

  nowMs(): number {
    return this.#nowMs;
  }

  wallMs(): number {
    return wallStartMs + Math.floor(this.#nowMs);
  }

  /** Number of timers that are not due yet, including cancelled ones. */
  get pendingTimers(): number {
    return this.#heap.size;
  }

  after(delayMs: number, run: () => void): Timer {
    assert(delayMs >= 0, `a delay of ${delayMs} ms`);
    this.#order += 1;
    const appointment = new ScheduledTimer(this.#nowMs + delayMs, this.#order, run);
    this.#heap.push(appointment);
    return appointment;
  }

  /** Advances the time and runs all timers that are due. */
  runFor(durationMs: number): void {
    this.runUntil(this.#nowMs + durationMs);
  }

  runUntil(endMs: number): void {
    while (this.#runNext(endMs));
    this.#nowMs = Math.max(this.#nowMs, endMs);
  }

  /** As `runFor`, but pending promises settle before each timer runs. */
  async settleFor(durationMs: number): Promise<void> {
    const endMs = this.#nowMs + durationMs;
    await turn();
    // A `process.nextTick` of the last timer may set another one. If that stayed behind, the clock would
    // later go back to it.
    do await this.#settleUntil(endMs);
    while ((this.#heap.first?.dueMs ?? Number.POSITIVE_INFINITY) <= endMs);
    this.#nowMs = Math.max(this.#nowMs, endMs);
  }

  #settleUntil(endMs: number): Promise<void> {
    return new Promise<void>((resolve, reject) => {
      const next = () => {
        try {
          if (this.#runNext(endMs)) whenSettled(next);
          else resolve();
        } catch (error) {
          reject(error);
        }
      };
      whenSettled(next);
    });
  }

  #runNext(endMs: number): boolean {
    for (let next = this.#heap.first; next !== undefined && next.dueMs <= endMs; next = this.#heap.first) {
      this.#heap.pop();
      if (next.run === null) continue;
      this.#nowMs = next.dueMs;
      next.run();
      return true;
    }
    return false;
  }
}

const done = Promise.resolve();

/**
 * Runs the callback when all pending promises have settled: a `nextTick` that a microtask requests runs after
 * all microtasks. It is much faster than a turn of the event loop.
 */
function whenSettled(run: () => void): void {
  void done.then(() => process.nextTick(run));
}

/** One turn of the event loop. The test runner would otherwise take a long simulation for a hung process. */
function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
