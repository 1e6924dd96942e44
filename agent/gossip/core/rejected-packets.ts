/**
 * Counts packets and streams that could not be decrypted or decoded, and reports them at most once a minute.
 */
import type { DecodeErrorReason } from '../../../proto/gossip/decode-error.ts';
import type { Endpoint, Timer } from '../../../proto/runtime/host.ts';
import type { Counters } from './counters.ts';
import type { Timers } from './timers.ts';

export interface RejectedPacketsReport {
  /** Number of packets and streams since the last report, by reason. */
  readonly reasons: Readonly<Record<string, number>>;
  /** The ten source addresses with the most rejected packets and streams. */
  readonly sources: readonly { readonly host: string; readonly count: number }[];
}

const reportIntervalMs = 60_000;
const sourcesMax = 1_000;
const sourcesShown = 10;

/** Reasons that point to another cluster or a wrong key, and are reported. Other errors are only counted. */
const reported: ReadonlySet<DecodeErrorReason> = new Set([
  'bad-label',
  'not-encrypted',
  'no-keys',
  'wrong-key',
]);

export interface RejectedPacketsOptions {
  readonly timers: Timers;
  readonly counters: Counters;
  readonly onReport: (report: RejectedPacketsReport) => void;
}

export class RejectedPackets {
  readonly #options: RejectedPacketsOptions;
  readonly #reasons = new Map<string, number>();
  readonly #sources = new Map<string, number>();
  #timer: Timer | null = null;
  #reportedMs = Number.NEGATIVE_INFINITY;

  constructor(options: RejectedPacketsOptions) {
    this.#options = options;
  }

  count(from: Endpoint, reason: DecodeErrorReason): void {
    const { counters, timers } = this.#options;
    counters.add(`rejected_${reason}`);
    if (!reported.has(reason)) return;
    this.#reasons.set(reason, (this.#reasons.get(reason) ?? 0) + 1);
    // Limit the number of tracked addresses, because source addresses can be forged. Further addresses are
    // counted as "others".
    const isNew = !this.#sources.has(from.host);
    const host = isNew && this.#sources.size >= sourcesMax ? 'others' : from.host;
    this.#sources.set(host, (this.#sources.get(host) ?? 0) + 1);
    const waitMs = Math.max(0, this.#reportedMs + reportIntervalMs - timers.nowMs());
    this.#timer ??= timers.after(waitMs, () => this.#report());
  }

  #report(): void {
    const { onReport, timers } = this.#options;
    this.#timer = null;
    this.#reportedMs = timers.nowMs();
    const sources = [...this.#sources].sort(([, a], [, b]) => b - a).slice(0, sourcesShown);
    onReport({
      reasons: Object.fromEntries(this.#reasons),
      sources: sources.map(([host, count]) => ({ host, count })),
    });
    this.#reasons.clear();
    this.#sources.clear();
  }
}
