/**
 * Keeps the results of `findNews` for one receiver from pass to pass: the failures that wait for their notification, and
 * the times by which bursts of failures are detected.
 */
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import { never } from '../now.ts';
import type { DueTime, FoundNews, News } from './due.ts';
import { oldestFirst } from './known-problems.ts';

/** The waiting failures of one check or group. See `Notice.lane`. */
export interface Lane {
  readonly news: Set<News>;
  /** None of `news` is ready before this cluster time, except perhaps those in `added`. */
  readyClusterMs: number;
  readonly added: Set<News>;
}

/** Failures have the same type if they are about the same check on any node, or if they are all about nodes. */
export function typeOf({ kind, checkName }: Problem): string {
  return `${kind} ${checkName}`;
}

export class NewsQueue {
  readonly lanes = new Map<string, Lane>();
  readonly #recent = new Set<DueTime>();
  readonly #openByType = new Map<string, number>();

  /** Returns how many open problems of this type the receiver has been told about, or will be told about. */
  openCount(type: string): number {
    return this.#openByType.get(type) ?? 0;
  }

  add({ news, times }: FoundNews): void {
    for (const time of times) {
      if (time.isNear) this.#recent.add(time);
      this.#count(time.problem, 1);
    }
    if (news === undefined) return;
    const lane = this.lanes.get(news.lane) ?? { news: new Set(), readyClusterMs: never, added: new Set() };
    this.lanes.set(news.lane, lane);
    lane.news.add(news);
    lane.added.add(news);
  }

  delete({ news, times }: FoundNews): void {
    for (const time of times) {
      this.#recent.delete(time);
      this.#count(time.problem, -1);
    }
    if (news === undefined) return;
    const lane = this.lanes.get(news.lane)!;
    lane.news.delete(news);
    lane.added.delete(news);
    if (lane.news.size === 0) this.lanes.delete(news.lane);
  }

  /** Makes the next pass look at all failures of a lane, because something has changed that their wait depends on. */
  review(name: string): void {
    const lane = this.lanes.get(name);
    if (lane !== undefined) lane.readyClusterMs = -never;
  }

  /** Returns the times from `fromClusterMs` on that are `isNear`, oldest problem first. Forgets the earlier times. */
  timesFrom(fromClusterMs: number): DueTime[] {
    for (const time of this.#recent) if (time.atClusterMs < fromClusterMs) this.#recent.delete(time);
    return [...this.#recent].sort((a, b) => oldestFirst(a.problem, b.problem));
  }

  #count(problem: Problem, added: number): void {
    if (problem.ended !== null) return;
    const type = typeOf(problem);
    const count = this.openCount(type) + added;
    if (count === 0) this.#openByType.delete(type);
    else this.#openByType.set(type, count);
  }
}
