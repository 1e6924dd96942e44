/**
 * Secondary indexes of the stored problems. A large cluster stores tens of thousands of problems, most of them ended, and the leader
 * asks every second whether a deadline has passed. With these indexes, the answer costs only as much as the problems that are due.
 *
 * The indexes are not saved in snapshots. Their order therefore differs between servers: sort with `byBeginning` wherever it matters.
 */

/** The fields of a `ProblemRow` that decide its place in the indexes. */
interface Indexed {
  readonly subject: { readonly node: string };
  readonly id: string;
  readonly key: string;
  readonly offset: number;
  readonly paused: string;
  readonly start: { readonly clusterMs: number; readonly periodMs: number } | null;
  readonly ended: { readonly status: string } | null;
  readonly expiresClusterMs: number | null;
}

/** Problems that are grouped by the second of their deadline. */
class Deadlines<Row> {
  readonly #bySecond = new Map<number, Set<Row>>();
  readonly #clusterMsOf: (row: Row) => number;

  constructor(clusterMsOf: (row: Row) => number) {
    this.#clusterMsOf = clusterMsOf;
  }

  add(row: Row): void {
    const second = Math.floor(this.#clusterMsOf(row) / 1_000);
    const rows = this.#bySecond.get(second);
    if (rows === undefined) this.#bySecond.set(second, new Set([row]));
    else rows.add(row);
  }

  delete(row: Row): void {
    const second = Math.floor(this.#clusterMsOf(row) / 1_000);
    const rows = this.#bySecond.get(second);
    if (rows?.delete(row) && rows.size === 0) this.#bySecond.delete(second);
  }

  /** Returns the problems whose deadline is at or before this time, in no particular order. */
  dueAt(clusterMs: number): Row[] {
    const due: Row[] = [];
    for (const [second, rows] of this.#bySecond) {
      if (second * 1_000 > clusterMs) continue;
      for (const row of rows) if (this.#clusterMsOf(row) <= clusterMs) due.push(row);
    }
    return due;
  }
}

const expiryOf = ({ expiresClusterMs }: Indexed) => expiresClusterMs ?? Infinity;

/** The earliest time at which a problem can start to count: the end of its start period. */
export function countsFromClusterMs({ start }: Indexed): number {
  return start !== null && start.periodMs > 0 ? start.clusterMs + start.periodMs : -Infinity;
}

/** The indexes of all rows in `ProblemsState.problems` and `ProblemsState.earlierProblems`. `storeRow` and its neighbors update them. */
export class ProblemIndex<Row extends Indexed> {
  /** The problems that have not ended. */
  readonly open = new Set<Row>();
  /** The problems that ended because their check, node or service was removed. */
  readonly removed = new Set<Row>();
  /** The ended problems, by the time at which they may be deleted. */
  readonly ended = new Deadlines<Row>(expiryOf);
  /** The paused problems, by the time at which they end. */
  readonly paused = new Deadlines<Row>(expiryOf);
  /**
   * The failing problems that may not count yet, by the end of their start period. The leader takes a problem out of this index when
   * it finds that the problem counts. This index therefore differs between servers, and commands must not read it.
   */
  readonly uncounted = new Deadlines<Row>(countsFromClusterMs);

  add(row: Row): void {
    this.#deadlinesOf(row).add(row);
    this.#setOf(row)?.add(row);
  }

  delete(row: Row | undefined): void {
    if (row === undefined) return;
    this.#deadlinesOf(row).delete(row);
    this.#setOf(row)?.delete(row);
  }

  #deadlinesOf({ ended, paused }: Row): Deadlines<Row> {
    if (ended !== null) return this.ended;
    return paused === '' ? this.uncounted : this.paused;
  }

  #setOf({ ended }: Row): Set<Row> | null {
    if (ended === null) return this.open;
    return ended.status === '' ? this.removed : null;
  }
}

/**
 * Orders problems by the event with which they began, in the same way on all servers. The problems of whole services come last, so
 * that subscribers first hear of their causes.
 */
export function byBeginning(a: Indexed, b: Indexed): number {
  return (
    Number(a.subject.node === '') - Number(b.subject.node === '') ||
    a.offset - b.offset ||
    compareTexts(a.key, b.key) ||
    compareTexts(a.id, b.id)
  );
}

function compareTexts(a: string, b: string): number {
  return Number(a > b) - Number(a < b);
}
