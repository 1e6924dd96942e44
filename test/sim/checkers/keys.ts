/**
 * Keys and transactions are linearizable. No search for an order is needed: a write takes effect when the
 * first server applies its entry, and this checker runs it on the model at that moment. Its client must be
 * told the result of the model, and not earlier. A read must return what the model had at one moment between
 * its call and its answer.
 */
import type { KeyOperation, KeyQuery, KeyRow, TransactionResult } from '../../../proto/rpc/rpc.ts';
import { type Outcome, type Rows, rowsBelow, runTransaction, type TransactionContext } from './key-model.ts';
import type { Violations } from './violations.ts';

export interface Version {
  readonly rows: Rows;
  /** Index of the last change by key, also of deleted ones. */
  readonly changed: ReadonlyMap<string, number>;
  readonly atMs: number;
}

interface Write {
  /** Null until it has taken effect. */
  outcome: Outcome | null;
  isRefused: boolean;
}

const rule = 'linearizability';

export class KeysChecker {
  readonly #violations: Violations;
  readonly #nowMs: () => number;
  readonly #versions: Version[] = [{ rows: new Map(), changed: new Map(), atMs: 0 }];
  /** By the value of the first operation, which is unique. */
  readonly #writes = new Map<string, Write>();

  constructor(violations: Violations, nowMs: () => number) {
    this.#violations = violations;
    this.#nowMs = nowMs;
  }

  /** Number of the current version. A read takes it when it is called. */
  get version(): number {
    return this.#versions.length - 1;
  }

  get rows(): Rows {
    return this.#versions.at(-1)!.rows;
  }

  committed(operations: readonly KeyOperation[], context: TransactionContext): Outcome {
    const write = this.#writeOf(operations);
    this.#violations.check(
      write.outcome === null && !write.isRefused,
      rule,
      () =>
        `${describe(operations)} took effect ${write.isRefused ? 'after an error that rules it out' : 'twice'}`,
    );
    const { rows, ...outcome } = runTransaction(this.rows, operations, context);
    write.outcome = outcome;
    // A key that a transaction creates and deletes again has changed too.
    const written = outcome.results.filter(({ modifyIndex }) => modifyIndex === context.index);
    this.#addVersion(rows, context.index, written);
    return outcome;
  }

  /** Returns the keys that the session held. */
  sessionEnded(session: string, behavior: 'release' | 'delete', index: number): string[] {
    const rows = new Map(this.rows);
    const held = [...rows.values()].filter((row) => row.session === session);
    for (const row of held) {
      if (behavior === 'delete') rows.delete(row.key);
      else rows.set(row.key, { ...row, session: '', modifyIndex: index });
    }
    this.#addVersion(rows, index, []);
    return held.map(({ key }) => key);
  }

  writeAnswered(operations: readonly KeyOperation[], answer: TransactionResult): void {
    const { outcome } = this.#writeOf(operations);
    const told = textOf(outcomeOf(answer));
    this.#violations.check(
      outcome !== null && told === textOf(outcome),
      rule,
      () =>
        `${describe(operations)} returned ${told}, but ${outcome ? `must return ${textOf(outcome)}` : 'has not taken effect'}`,
    );
  }

  /** Its client got an error which says that nothing was written. */
  writeRefused(operations: readonly KeyOperation[]): void {
    const write = this.#writeOf(operations);
    write.isRefused = true;
    this.#violations.check(
      write.outcome === null,
      rule,
      () => `${describe(operations)} took effect, but its error rules that out`,
    );
  }

  /** `since`: `version` at the call; 0 for a stale read. */
  transactionRead(since: number, operations: readonly KeyOperation[], answer: TransactionResult): void {
    const context = { index: 0, mayLock: () => false };
    this.#checkRead(since, describe(operations), textOf(outcomeOf(answer)), ({ rows }) =>
      textOf(runTransaction(rows, operations, context)),
    );
  }

  /** The index must be that of the last change of these keys. */
  queried(since: number, query: KeyQuery, index: number, entries: readonly KeyRow[]): void {
    const text = (at: number, results: readonly KeyRow[]) =>
      `${textOf({ results, failed: [] })} at index ${at}`;
    this.#checkRead(since, `the read of the ${query.of} ${query.key}`, text(index, entries), (version) =>
      text(
        indexIn(version, query),
        rowsBelow(version.rows, query.key).filter(({ key }) => isPartOf(query, key)),
      ),
    );
  }

  /** When the keys of the query first changed after this index; null if they have not. */
  changedAfter(query: KeyQuery, index: number): number | null {
    const unchanged = this.#versions.findLastIndex((version) => indexIn(version, query) <= index);
    return this.#versions[unchanged + 1]?.atMs ?? null;
  }

  #checkRead(since: number, what: string, told: string, resultOf: (version: Version) => string): void {
    const possible = this.#versions.slice(since);
    this.#violations.check(
      possible.findLast((version) => resultOf(version) === told) !== undefined,
      rule,
      () =>
        `${what} returned ${told}, but until ${this.#nowMs()} ms it was ${[...new Set(possible.map(resultOf))].slice(-5).join(', then ')}`,
    );
  }

  #addVersion(rows: Rows, index: number, written: readonly KeyRow[]): void {
    const last = this.#versions.at(-1)!;
    const keys = [...last.rows.keys(), ...rows.keys()].filter((key) => rows.get(key) !== last.rows.get(key));
    keys.push(...written.map(({ key }) => key));
    if (keys.length === 0) return;
    const changed = new Map(last.changed);
    for (const key of keys) changed.set(key, index);
    this.#versions.push({ rows, changed, atMs: this.#nowMs() });
  }

  #writeOf([first]: readonly KeyOperation[]): Write {
    const write = this.#writes.get(first!.value) ?? { outcome: null, isRefused: false };
    this.#writes.set(first!.value, write);
    return write;
  }
}

function isPartOf(query: KeyQuery, key: string): boolean {
  return query.of === 'key' ? key === query.key : key.startsWith(query.key);
}

function indexIn({ changed }: Version, query: KeyQuery): number {
  return Math.max(1, ...[...changed].map(([key, index]) => (isPartOf(query, key) ? index : 0)));
}

function outcomeOf({ results, errors }: TransactionResult): Outcome {
  return { results, failed: errors.map(({ at }) => at) };
}

function textOf({ results, failed }: Outcome): string {
  const rows = results.map(
    (row) =>
      `${row.key}=${row.value} (flags ${row.flags}, index ${row.createIndex} to ${row.modifyIndex}, lock ${row.lockIndex} ${row.session})`,
  );
  return `[${[...rows, ...failed.map((at) => `error at ${at}`)].join(', ')}]`;
}

function describe(operations: readonly KeyOperation[]): string {
  return `[${operations.map(({ verb, key }) => `${verb} ${key}`).join(', ')}] (${operations[0]!.value})`;
}
