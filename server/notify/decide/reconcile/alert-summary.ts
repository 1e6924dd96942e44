/**
 * Sums up the alerts of an incident. Whether the incident needs a notification follows from this summary
 * alone, so a change of one alert does not require a look at the other 1,999.
 */
import type { ToldAlert } from '../../../state/fsm/notify/incidents.ts';
import { never } from '../../now.ts';

/** Describes one alert, or several alerts together. Times are cluster time in milliseconds. */
export interface AlertSummary {
  /**
   * How many alerts have a recovery that may be notified, and the times of the first and last of these
   * recoveries.
   */
  readonly recovered: number;
  readonly firstRecoveryClusterMs: number;
  readonly lastRecoveryClusterMs: number;
  /**
   * How long to collect recoveries, according to the first alert that is still failing; null if none is
   * failing.
   */
  readonly recoveryIntervalMs: number | null;
  /** Whether a failing alert is neither suppressed nor acknowledged. */
  readonly needsAttention: boolean;
  /**
   * Whether the receiver has been told of an acknowledgement, and whether there is one that it has not been
   * told of.
   */
  readonly hasAcknowledged: boolean;
  readonly hasNewAcknowledgement: boolean;
  /** Whether an alert was notified as critical and has not become a warning. */
  readonly hasCritical: boolean;
  /** From when on the last notification counts as untrue. */
  readonly outdatedClusterMs: number;
  /** The shortest interval of reminders. */
  readonly repeatMs: number;
  /** When the newest alert was added. */
  readonly addedClusterMs: number;
  /** The sum of `alertBytes`; 0 for an incident that no other problem can join. */
  readonly bytes: number;
}

export const noAlerts: AlertSummary = {
  recovered: 0,
  firstRecoveryClusterMs: never,
  lastRecoveryClusterMs: -never,
  recoveryIntervalMs: null,
  needsAttention: false,
  hasAcknowledged: false,
  hasNewAcknowledgement: false,
  hasCritical: false,
  outdatedClusterMs: never,
  repeatMs: never,
  addedClusterMs: -never,
  bytes: 0,
};

/** Returns the fields of a summary that decide how long further alerts wait to join the incident. */
export function groupingFactsOf({ severity, current, isAcknowledged }: ToldAlert) {
  return { hasCritical: severity === 'critical' && current !== 'warning', hasAcknowledged: isAcknowledged };
}

function combined(a: AlertSummary, b: AlertSummary): AlertSummary {
  return {
    recovered: a.recovered + b.recovered,
    firstRecoveryClusterMs: Math.min(a.firstRecoveryClusterMs, b.firstRecoveryClusterMs),
    lastRecoveryClusterMs: Math.max(a.lastRecoveryClusterMs, b.lastRecoveryClusterMs),
    recoveryIntervalMs: a.recoveryIntervalMs ?? b.recoveryIntervalMs,
    needsAttention: a.needsAttention || b.needsAttention,
    hasAcknowledged: a.hasAcknowledged || b.hasAcknowledged,
    hasNewAcknowledgement: a.hasNewAcknowledgement || b.hasNewAcknowledgement,
    hasCritical: a.hasCritical || b.hasCritical,
    outdatedClusterMs: Math.min(a.outdatedClusterMs, b.outdatedClusterMs),
    repeatMs: Math.min(a.repeatMs, b.repeatMs),
    addedClusterMs: Math.max(a.addedClusterMs, b.addedClusterMs),
    bytes: a.bytes + b.bytes,
  };
}

/** A segment tree of summaries. After a change of one alert among 2,000, the total takes 11 steps. */
export class SummaryTree {
  /**
   * Node 1 is the root, and node n has the children 2n and 2n + 1. Null means that a node must be computed
   * again.
   */
  readonly #nodes: Array<AlertSummary | null>;
  readonly #firstLeaf: number;

  constructor(count: number) {
    this.#firstLeaf = 2 ** Math.ceil(Math.log2(Math.max(1, count)));
    this.#nodes = new Array(2 * this.#firstLeaf).fill(noAlerts);
  }

  get total(): AlertSummary {
    return this.#summaryAt(1);
  }

  get(position: number): AlertSummary {
    return this.#nodes[this.#firstLeaf + position]!;
  }

  set(position: number, summary: AlertSummary): void {
    const leaf = this.#firstLeaf + position;
    this.#nodes[leaf] = summary;
    for (let node = leaf >> 1; node > 0 && this.#nodes[node] !== null; node >>= 1) this.#nodes[node] = null;
  }

  #summaryAt(node: number): AlertSummary {
    this.#nodes[node] ??= combined(this.#summaryAt(2 * node), this.#summaryAt(2 * node + 1));
    return this.#nodes[node];
  }
}
