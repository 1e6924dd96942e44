/**
 * Secondary indexes of the stored problems. A large cluster stores tens of thousands of problems, most of
 * them ended, and the leader asks every second whether a deadline has passed. With these indexes, the answer
 * costs only as much as the problems that are due.
 *
 * The indexes are not saved in snapshots. Their order therefore differs between servers: sort with
 * `byBeginning` wherever it matters.
 */

import type { ProblemSubject } from '../../../../proto/schema/rpc/problems.ts';
import { subjectLength } from './subject.ts';

/** The fields of a `ProblemRow` that decide its place in the indexes. */
interface Indexed {
  readonly subject: ProblemSubject;
  readonly output: string;
  readonly causes: readonly string[];
  readonly id: string;
  readonly key: string;
  readonly offset: number;
  readonly paused: string;
  readonly ended: { readonly status: string; readonly output: string } | null;
  readonly expiresClusterMs: number | null;
}

/** Problems that are grouped by the second of their deadline. */
class Deadlines<Row extends Indexed> {
  readonly #bySecond = new Map<number, Set<Row>>();

  add(row: Row): void {
    const second = Math.floor(expiryOf(row) / 1_000);
    const rows = this.#bySecond.get(second);
    if (rows === undefined) this.#bySecond.set(second, new Set([row]));
    else rows.add(row);
  }

  delete(row: Row): void {
    const second = Math.floor(expiryOf(row) / 1_000);
    const rows = this.#bySecond.get(second);
    if (rows?.delete(row) && rows.size === 0) this.#bySecond.delete(second);
  }

  /** Returns the problems whose deadline is at or before this time, in no particular order. */
  dueAt(clusterMs: number): Row[] {
    const due: Row[] = [];
    for (const [second, rows] of this.#bySecond) {
      if (second * 1_000 > clusterMs) continue;
      for (const row of rows) if (expiryOf(row) <= clusterMs) due.push(row);
    }
    return due;
  }
}

const expiryOf = ({ expiresClusterMs }: Indexed) => expiresClusterMs ?? Infinity;

/** Counts the problems that have each name. */
class Counts {
  readonly #byName = new Map<string, number>();

  has(name: string): boolean {
    return this.#byName.has(name);
  }

  add(name: string, step: 1 | -1): void {
    const count = (this.#byName.get(name) ?? 0) + step;
    if (count > 0) this.#byName.set(name, count);
    else this.#byName.delete(name);
  }
}

/**
 * The least number of characters that a problem counts, so that a limit for the size also limits the number
 * of problems.
 */
const rowLengthMin = 1_024;

/** The ended and paused problems of each host, with their sizes in characters. */
class InactiveProblems<Row extends Indexed> {
  readonly #byHost = new Map<string, { length: number; readonly rows: Map<Row, number> }>();

  lengthOf(host: string): number {
    return this.#byHost.get(host)?.length ?? 0;
  }

  rowsOf(host: string): Row[] {
    return [...(this.#byHost.get(host)?.rows.keys() ?? [])];
  }

  add(row: Row): void {
    if (!isInactive(row)) return;
    const host = hostOf(row);
    const own = this.#byHost.get(host) ?? { length: 0, rows: new Map<Row, number>() };
    let length =
      subjectLength(row.subject) + row.key.length + row.output.length + (row.ended?.output.length ?? 0);
    for (const key of row.causes) length += key.length;
    length = Math.max(length, rowLengthMin);
    own.length += length - (own.rows.get(row) ?? 0);
    own.rows.set(row, length);
    this.#byHost.set(host, own);
  }

  delete(row: Row): void {
    const own = isInactive(row) ? this.#byHost.get(hostOf(row)) : undefined;
    if (own === undefined) return;
    own.length -= own.rows.get(row) ?? 0;
    if (own.rows.delete(row) && own.rows.size === 0) this.#byHost.delete(hostOf(row));
  }
}

/** The host that alone has caused a problem, or '' for a service with instances on several hosts. */
export function hostOf({ subject: { node, nodes } }: Indexed): string {
  return nodes?.length === 1 ? nodes[0]! : node;
}

/**
 * The paused problem of a service that still has instances stays active, because the catalog limits the
 * number of such services.
 */
const isInactive = ({ subject, paused, ended }: Indexed) =>
  ended !== null || (subject.node === '' ? paused === 'deregistered' : paused !== '');
const isMoved = ({ key, subject }: Indexed) =>
  key.slice(key.indexOf('/') + 1) !== (subject.node === '' ? subject.serviceName : subject.check);
const isDeregistered = ({ paused, ended }: Indexed) => paused === 'deregistered' || ended?.status === '';
const namesOf = ({ node, serviceName, checkName }: Indexed['subject']) =>
  `${node}/${serviceName}/${checkName}`;

/**
 * The indexes of all rows in `ProblemsState.problems` and `ProblemsState.earlierProblems`. `storeRow` and its
 * neighbors update them.
 */
export class ProblemIndex<Row extends Indexed> {
  /** The problems that have not ended. */
  readonly open = new Set<Row>();
  /** The problems that ended because their check, node or service was removed. */
  readonly removed = new Set<Row>();
  /** The ended problems, by the time at which they may be deleted. */
  readonly ended = new Deadlines<Row>();
  /** The paused problems, by the time at which they end. */
  readonly paused = new Deadlines<Row>();
  /** The problems that `host-limits.ts` limits. */
  readonly inactive = new InactiveProblems<Row>();
  /** The problems whose key does not end with the present id of their check, by key. */
  readonly #moved = new Counts();
  /** The problems of deregistered checks, by `namesOf`. */
  readonly #deregistered = new Counts();

  /**
   * Whether a problem with this key belongs to a check with another id. Only then must a node's problems be
   * searched.
   */
  hasMoved(key: string): boolean {
    return this.#moved.has(key);
  }

  /** Whether a deregistered check with the same node, name and service name has a problem. */
  hasDeregistered(subject: Indexed['subject']): boolean {
    return this.#deregistered.has(namesOf(subject));
  }

  add(row: Row): void {
    this.#deadlinesOf(row)?.add(row);
    this.#setOf(row)?.add(row);
    this.inactive.add(row);
    if (isMoved(row)) this.#moved.add(row.key, 1);
    if (isDeregistered(row)) this.#deregistered.add(namesOf(row.subject), 1);
  }

  delete(row: Row | undefined): void {
    if (row === undefined) return;
    this.#deadlinesOf(row)?.delete(row);
    this.#setOf(row)?.delete(row);
    this.inactive.delete(row);
    if (isMoved(row)) this.#moved.add(row.key, -1);
    if (isDeregistered(row)) this.#deregistered.add(namesOf(row.subject), -1);
  }

  #deadlinesOf({ ended, paused }: Row): Deadlines<Row> | null {
    if (ended !== null) return this.ended;
    return paused === '' ? null : this.paused;
  }

  #setOf({ ended }: Row): Set<Row> | null {
    if (ended === null) return this.open;
    return ended.status === '' ? this.removed : null;
  }
}

/**
 * Orders problems by the event with which they began, in the same way on all servers. The problems of whole
 * services come after their causes.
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
