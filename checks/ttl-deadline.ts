/**
 * Decides when a TTL check expires: one TTL after the last report, or after the registration if there was no report.
 * Neither a restart of the agent nor a new definition starts the TTL again.
 */
import type { Now } from './status-machine.ts';

/** Longest time that a program gets to report after a restart of the agent, because reports were refused meanwhile. */
export const ttlGraceMsMax = 30_000;

export interface SavedTtl {
  readonly savedWallMs: number;
  /** Age of the last report at `savedWallMs`. */
  readonly ageMs: number;
  /** The rest of a grace time that has begun. Repeated restarts share one grace time, so that the check does expire. */
  readonly graceLeftMs?: number;
}

export class TtlDeadline {
  readonly #ttlMs: number;
  /** Monotonic time of the last report, as if the agent had never stopped. */
  #reportedAtMs: number;
  /** For how long the agent was stopped since the last report, and the difference between both clocks at its start. */
  #stop = { lengthMs: 0, wallOffsetMs: 0 };
  #graceEndMs = Number.NEGATIVE_INFINITY;

  /** Without `saved`, the TTL begins now. */
  constructor(ttlMs: number, { nowMs, wallMs }: Now, saved?: SavedTtl) {
    this.#ttlMs = ttlMs;
    this.#reportedAtMs = nowMs - (saved?.ageMs ?? 0);
    if (saved === undefined) return;
    this.#stop = { lengthMs: Math.max(0, wallMs - saved.savedWallMs), wallOffsetMs: wallMs - nowMs };
    const graceMs = Math.min(ttlMs, saved.graceLeftMs ?? ttlGraceMsMax);
    const leftAtStopMs = ttlMs - saved.ageMs;
    const hasPassed = leftAtStopMs <= this.#stop.lengthMs;
    // Shortly before the deadline, the program gets back only the time in which it could not report.
    this.#graceEndMs = nowMs + (hasPassed ? graceMs : Math.min(graceMs, leftAtStopMs));
  }

  recordReport(nowMs: number): void {
    this.#reportedAtMs = nowMs;
    this.#stop.lengthMs = 0;
  }

  /** Returns when the check expires, on the monotonic clock. A later call can return a later time. */
  expiresAtMs(now: Now): number {
    return Math.max(this.#graceEndMs, this.#beginMs(now) + this.#ttlMs);
  }

  save(now: Now): SavedTtl {
    const saved = { savedWallMs: now.wallMs, ageMs: now.nowMs - this.#beginMs(now) };
    const graceLeftMs = this.#graceEndMs - now.nowMs;
    return saved.ageMs >= this.#ttlMs && graceLeftMs > 0 ? { ...saved, graceLeftMs } : saved;
  }

  #beginMs({ nowMs, wallMs }: Now): number {
    const { lengthMs, wallOffsetMs } = this.#stop;
    // A host may boot with a clock that is ahead. When NTP sets that clock back, the stop was shorter than it seemed.
    const setBackMs = Math.max(0, wallOffsetMs - (wallMs - nowMs));
    return this.#reportedAtMs - Math.max(0, lengthMs - setBackMs);
  }
}
