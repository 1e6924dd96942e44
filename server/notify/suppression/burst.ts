/**
 * A burst: several nodes have begun to fail within a short time. It may be the start of an outage, which is detected only when a large
 * share has failed. New incidents wait for that. Otherwise an outage of 200 hosts would begin with 60 separate notifications.
 */
import type { OutageSettings } from './outage-guard.ts';

/** Incidents wait until no further node has failed for this time. */
const quietMs = 5_000;
/** Gossip needs about this long to detect the failure of 200 hosts. */
const holdMsMax = 60_000;

/** All times are cluster time in milliseconds. */
export class Burst {
  readonly #settings: OutageSettings;
  /** Failing nodes and their failing checks, oldest first. */
  readonly #nodes = new Map<string, { readonly atMs: number; readonly checks: Set<string> }>();
  #startMs = 0;
  #lastMs = 0;

  constructor(settings: OutageSettings) {
    this.#settings = settings;
  }

  add(node: string, check: string, nowMs: number): void {
    if (!this.isActive(nowMs)) this.#startMs = nowMs;
    const entry = this.#nodes.get(node) ?? { atMs: nowMs, checks: new Set() };
    this.#nodes.set(node, entry);
    entry.checks.add(check);
    this.#lastMs = Math.max(this.#lastMs, entry.atMs);
  }

  remove(node: string, check: string): void {
    const checks = this.#nodes.get(node)?.checks;
    if (checks?.delete(check) && checks.size === 0) this.#nodes.delete(node);
  }

  isActive(nowMs: number): boolean {
    this.#expire(nowMs);
    return this.#nodes.size >= this.#settings.min;
  }

  /** The earliest time for the first notification of an incident that was opened during a burst. */
  holdsUntilMs(openedMs: number): number {
    // Counted from the start of the burst, so that a problem does not wait again when it moves into an outage.
    const periods = Math.floor((openedMs - this.#startMs) / holdMsMax) + 1;
    return Math.min(this.#lastMs + quietMs, this.#startMs + periods * holdMsMax);
  }

  #expire(nowMs: number): void {
    for (const [node, { atMs }] of this.#nodes) {
      if (nowMs - atMs <= this.#settings.withinMs) return;
      this.#nodes.delete(node);
    }
  }
}
