/**
 * Decides when a TTL check expires: one TTL after the last report, or after the registration if there was no
 * report. Neither a restart of the agent nor a new definition starts the TTL again.
 */
import type { Now } from './status-machine.ts';

/**
 * Longest time that a program gets to report after a restart of the agent, because reports were refused
 * meanwhile.
 */
export const ttlGraceMsMax = 30_000;

export interface SavedTtl {
  readonly savedWallMs: number;
  /** Age of the last report at `savedWallMs`. */
  readonly ageMs: number;
  /**
   * The rest of a grace time that has begun. Repeated restarts share one grace time, so that the check does
   * expire.
   */
  readonly graceLeftMs?: number;
  /** Whether the check kept running after this save. An agent that starts with such a state has crashed. */
  readonly keptRunning?: boolean;
}

export class TtlDeadline {
  readonly #ttlMs: number;
  /** Monotonic time of the last report, as if the agent had never stopped. */
  #reportedAtMs: number;
  /**
   * For how long the agent was stopped since the last report, and the difference between both clocks at its
   * start.
   */
  #stop = { lengthMs: 0, wallOffsetMs: 0 };
  #graceEndMs = Number.NEGATIVE_INFINITY;

  /** Without `saved`, the TTL begins now. */
  constructor(ttlMs: number, { nowMs, wallMs }: Now, saved?: SavedTtl) {
    this.#ttlMs = ttlMs;
    this.#reportedAtMs = nowMs - (saved?.ageMs ?? 0);
    if (saved === undefined) return;
    this.#stop = { lengthMs: Math.max(0, wallMs - saved.savedWallMs), wallOffsetMs: wallMs - nowMs };
    this.#graceEndMs = nowMs + graceMsOf(ttlMs, saved, this.#stop.lengthMs);
  }

  recordReport(nowMs: number): void {
    this.#reportedAtMs = nowMs;
    this.#stop.lengthMs = 0;
  }

  /** Returns when the check expires, on the monotonic clock. A later call can return a later time. */
  expiresAtMs(now: Now): number {
    return Math.max(this.#graceEndMs, this.#beginMs(now) + this.#ttlMs);
  }

  save(now: Now, keptRunning: boolean): SavedTtl {
    const saved = { savedWallMs: now.wallMs, ageMs: now.nowMs - this.#beginMs(now), keptRunning };
    const graceLeftMs = this.#graceEndMs - now.nowMs;
    return saved.ageMs >= this.#ttlMs && graceLeftMs > 0 ? { ...saved, graceLeftMs } : saved;
  }

  #beginMs({ nowMs, wallMs }: Now): number {
    const { lengthMs, wallOffsetMs } = this.#stop;
    // A host may boot with a clock that is ahead. When NTP sets that clock back, the stop was shorter than it
    // seemed.
    const setBackMs = Math.max(0, wallOffsetMs - (wallMs - nowMs));
    return this.#reportedAtMs - Math.max(0, lengthMs - setBackMs);
  }
}

/**
 * Returns for how long a check cannot expire after it was restored from a state that is `sinceSaveMs` old.
 */
function graceMsOf(
  ttlMs: number,
  { ageMs, graceLeftMs, keptRunning }: SavedTtl,
  sinceSaveMs: number,
): number {
  const graceMs = Math.min(ttlMs, graceLeftMs ?? ttlGraceMsMax);
  // A crash can lose the newest reports, so the saved deadline may be too early. The time of the crash is
  // unknown, so a grace time that has begun runs on. Otherwise the check would never expire in a crash loop.
  if (keptRunning) return graceLeftMs === undefined ? graceMs : graceMs - sinceSaveMs;
  const leftAtStopMs = ttlMs - ageMs;
  // Shortly before the deadline, the program gets back only the time in which it could not report.
  return leftAtStopMs <= sinceSaveMs ? graceMs : Math.min(graceMs, leftAtStopMs);
}
