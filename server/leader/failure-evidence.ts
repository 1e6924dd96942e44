/**
 * Evidence that agents reported for failed nodes. It can arrive before or after gossip reports the failure, so the leader waits
 * a short time for it before it writes the event.
 */
import type { Clock, Timer } from '../../proto/host.ts';

export interface ReportedEvidence {
  readonly node: string;
  readonly nodeId: string;
  /** Incarnation of the failed member. */
  readonly incarnation: number;
  readonly evidence: unknown;
}

/** Number of nodes whose newest evidence is kept; the oldest is deleted first. */
const keptMax = 2_000;

interface Waiter {
  readonly accepts: (report: ReportedEvidence) => boolean;
  readonly settle: (report: ReportedEvidence | null) => void;
}

export class FailureEvidence {
  readonly #clock: Clock;
  readonly #kept = new Map<string, ReportedEvidence>();
  readonly #waiting = new Map<string, Waiter>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns false when no caller was waiting for this evidence. */
  receive(report: ReportedEvidence): boolean {
    this.#kept.delete(report.node);
    this.#kept.set(report.node, report);
    for (const oldest of this.#kept.keys()) {
      if (this.#kept.size <= keptMax) break;
      this.#kept.delete(oldest);
    }
    const waiter = this.#waiting.get(report.node);
    if (waiter === undefined || !waiter.accepts(report)) return false;
    waiter.settle(report);
    return true;
  }

  /** The accepted evidence for a node, if it has arrived or arrives within `waitMs`; otherwise null. One caller per node. */
  wait(
    node: string,
    waitMs: number,
    accepts: (report: ReportedEvidence) => boolean,
  ): Promise<ReportedEvidence | null> {
    const kept = this.#kept.get(node);
    if (kept !== undefined && accepts(kept)) return Promise.resolve(kept);
    return new Promise((resolve) => {
      let timer: Timer | null = null;
      const settle = (report: ReportedEvidence | null) => {
        timer?.cancel();
        this.#waiting.delete(node);
        resolve(report);
      };
      timer = this.#clock.after(waitMs, () => settle(null));
      this.#waiting.set(node, { accepts, settle });
    });
  }

  /** The node has rejoined, so the evidence of its last failure is obsolete. */
  forget(node: string): void {
    this.#kept.delete(node);
  }
}
