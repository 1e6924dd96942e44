/**
 * Keeps the results of `findPending` for one receiver from pass to pass: the alerts that wait for their
 * notification, and the times by which mass failures are detected.
 */
import type { Incident } from '../../../state/fsm/notify/incidents.ts';
import { never } from '../../now.ts';
import type { DueTime, FoundAlerts, PendingAlert } from '../alerts/pending.ts';
import { MultiMap } from './multi-map.ts';

/** The pending alerts of one check or group. See `QueuedNotification.lane`. */
export interface Lane {
  readonly pending: Set<PendingAlert>;
  /** None of `pending` is ready before this cluster time, except perhaps those in `added`. */
  readyClusterMs: number;
  readonly added: Set<PendingAlert>;
}

/** Pending alerts that are sent together in one notification. */
export interface AlertGroup extends Pick<Incident, 'kind' | 'lane' | 'scope'> {
  readonly pending: readonly PendingAlert[];
  /** The open incident that the alerts are added to; undefined if they open a new incident. */
  readonly incident: Incident | undefined;
}

/**
 * Failures are of the same kind if they are all about nodes, or about checks with the same name and severity.
 */
export function kindOf({ problem, severity }: Pick<PendingAlert, 'problem' | 'severity'>): string {
  return `${severity} ${problem.kind} ${problem.checkName}`;
}

export class PendingQueue {
  readonly lanes = new Map<string, Lane>();
  /** Until this cluster time, a search for outages that are new to the receiver would find nothing to send. */
  outagesClusterMs = -never;
  readonly #timesByKind = new MultiMap<DueTime>();

  add({ pending, times }: FoundAlerts): void {
    for (const time of times) this.#timesByKind.add(kindOf(time), time);
    if (pending === undefined) return;
    const lane = this.lanes.getOrInsertComputed(pending.lane, () => ({
      pending: new Set(),
      readyClusterMs: never,
      added: new Set(),
    }));
    lane.pending.add(pending);
    lane.added.add(pending);
  }

  delete({ pending, times }: FoundAlerts): void {
    for (const time of times) this.#timesByKind.delete(kindOf(time), time);
    if (pending === undefined) return;
    const lane = this.lanes.get(pending.lane)!;
    lane.pending.delete(pending);
    lane.added.delete(pending);
    if (lane.pending.size === 0) this.lanes.delete(pending.lane);
  }

  /**
   * Makes the next pass look at all failures of a lane, because something has changed that their wait depends
   * on.
   */
  review(name: string): void {
    const lane = this.lanes.get(name);
    if (lane !== undefined) lane.readyClusterMs = -never;
  }

  /**
   * Returns the failures from `fromClusterMs` on, for each kind those of up to `hostsMax` hosts. Forgets the
   * earlier failures.
   */
  recent(fromClusterMs: number, hostsMax: number): DueTime[] {
    const times: DueTime[] = [];
    for (const kind of this.#timesByKind.keys()) {
      const hosts = new Set<string>();
      for (const time of this.#timesByKind.get(kind)) {
        if (time.atClusterMs < fromClusterMs) {
          this.#timesByKind.delete(kind, time);
          continue;
        }
        times.push(time);
        if (hosts.add(countedHostOf(time)).size === hostsMax) break;
      }
    }
    return times;
  }
}

/**
 * Returns the name under which a failure counts towards a mass failure. All whole services count as one host,
 * except those without a failed check or host to stand for them, as when their hosts were shut down.
 */
export function countedHostOf({ problem }: DueTime): string {
  return problem.node || (problem.causes.length === 0 ? problem.key : '');
}
