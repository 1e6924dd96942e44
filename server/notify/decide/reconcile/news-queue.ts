/**
 * Keeps the results of `findNews` for one receiver from pass to pass: the failures that wait for their
 * notification, and the times by which mass failures are detected.
 */
import type { Incident } from '../../../state/fsm/tables/notify.ts';
import { never } from '../../now.ts';
import type { DueTime, FoundNews, News } from './due.ts';
import { MultiMap } from './multi-map.ts';

/** The waiting failures of one check or group. See `QueuedNotification.lane`. */
export interface Lane {
  readonly news: Set<News>;
  /** None of `news` is ready before this cluster time, except perhaps those in `added`. */
  readyClusterMs: number;
  readonly added: Set<News>;
}

/** Failures from the queue that are sent together in one notification. */
export interface Batch extends Pick<Incident, 'kind' | 'lane' | 'scope'> {
  readonly news: readonly News[];
  /**
   * The open incident that the batch's problems are added to; undefined if the batch opens a new incident.
   */
  readonly incident: Incident | undefined;
}

/**
 * Failures are of the same kind if they are all about nodes, or about checks with the same name and severity.
 */
export function kindOf({ problem, severity }: Pick<News, 'problem' | 'severity'>): string {
  return `${severity} ${problem.kind} ${problem.checkName}`;
}

export class NewsQueue {
  readonly lanes = new Map<string, Lane>();
  readonly #timesByKind = new MultiMap<DueTime>();

  add({ news, times }: FoundNews): void {
    for (const time of times) this.#timesByKind.add(kindOf(time), time);
    if (news === undefined) return;
    const lane = this.lanes.get(news.lane) ?? { news: new Set(), readyClusterMs: never, added: new Set() };
    this.lanes.set(news.lane, lane);
    lane.news.add(news);
    lane.added.add(news);
  }

  delete({ news, times }: FoundNews): void {
    for (const time of times) this.#timesByKind.delete(kindOf(time), time);
    if (news === undefined) return;
    const lane = this.lanes.get(news.lane)!;
    lane.news.delete(news);
    lane.added.delete(news);
    if (lane.news.size === 0) this.lanes.delete(news.lane);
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
        if (hosts.add(time.problem.node).size === hostsMax) break;
      }
    }
    return times;
  }
}
