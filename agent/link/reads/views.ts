/**
 * Views are this agent's cached copies of large results that are watched or read repeatedly. A view never
 * answers a read by itself. Each read sends the view's version to the server, which applies the consistency
 * mode and the token as usual, and returns only the rows that have changed since that version.
 */
import { LRUCache } from 'lru-cache';
import { assert } from '../../../proto/assert.ts';
import type { ReadAnswer, ReadVersion } from '../../../proto/rpc/rpc.ts';
import type { Clock, Timer } from '../../../proto/runtime/host.ts';
import { forEachSliced } from '../../../proto/runtime/slices/lists.ts';
import { runSliced } from '../../../proto/runtime/slices/scheduler.ts';
import { estimateBytes } from '../../../proto/runtime/slices/size.ts';

/** The operations that `Views`, the cache of large query results, needs on the rows of a table. */
export interface RowFormat<Rows> {
  count(rows: Rows): number;
  list(rows: Rows): readonly unknown[];
  /**
   * Returns `rows` with the rows for the sorted `keys` replaced by `added`, along with the removed rows. It
   * does not modify its arguments.
   */
  replace(rows: Rows, keys: readonly string[], added: Rows): { rows: Rows; removed: readonly unknown[] };
}

/**
 * Minimum number of rows for which a query result is cached. For smaller results, sending the whole result
 * costs little more than sending its changes.
 */
const rowsMin = 32;
/**
 * Maximum estimated size of all cached query results together. Beyond it, the least recently used results are
 * dropped.
 */
const viewBytesMax = 96 * 1024 * 1024;
/** How long an unused query result stays in the cache: at least this long, and at most twice as long. */
const idleMs = 30_000;
/**
 * Size limit for the list of recent queries, measured as the total length of their keys. The list shows which
 * queries are repeated, because only their results are cached.
 */
const askedSizeMax = 256 * 1024;
/**
 * How long a read waits for an equal read that is already in progress and may be loading a large result. Once
 * that result has arrived, the waiting read only has to fetch the changes.
 */
const loadWaitMs = 2_000;

type Call<Rows> = (have: ReadVersion | undefined) => Promise<ReadAnswer<Rows>>;

export class Views<Rows extends object> {
  readonly #clock: Clock;
  readonly #format: RowFormat<Rows>;
  readonly #views: LRUCache<string, { readonly answer: ReadAnswer<Rows>; readonly usedMs: number }>;
  readonly #asked = new LRUCache<string, 'small' | 'large'>({
    maxSize: askedSizeMax,
    sizeCalculation: (_size, key) => key.length + 50,
  });
  readonly #loading = new Map<string, Promise<ReadAnswer<Rows>>>();
  /** Estimated size in bytes of each set of rows that is or was cached. */
  readonly #bytes = new WeakMap<Rows, number>();
  /**
   * Maps the changes that a server has streamed to the complete result after applying them, so that they are
   * applied only once for all blocking queries. The reference is weak, because an idle stream keeps its last
   * changes and must not keep the whole result alive.
   */
  readonly #applied = new WeakMap<ReadAnswer<Rows>, WeakRef<ReadAnswer<Rows>>>();
  #expiry: Timer | null = null;

  constructor(clock: Clock, format: RowFormat<Rows>, bytesMax = viewBytesMax) {
    this.#clock = clock;
    this.#format = format;
    this.#views = new LRUCache({ maxSize: bytesMax });
  }

  /**
   * Makes one call to the server and resolves with the complete result. `key` identifies the query. `earlier`
   * is a previous result of this query that the caller still has.
   */
  async read(key: string, call: Call<Rows>, earlier?: ReadAnswer<Rows>): Promise<ReadAnswer<Rows>> {
    let base = this.#views.get(key)?.answer ?? earlier;
    const loading = this.#loading.get(key);
    if (base === undefined && loading !== undefined) base = await this.#waitFor(loading);
    const read = this.#read(key, call, base);
    if (base !== undefined || this.#asked.get(key) === 'small') return read;
    this.#loading.set(key, read);
    return read.finally(() => this.#loading.delete(key));
  }

  /**
   * Applies the changes `sent`, which a server has streamed for a blocking query, to the earlier result
   * `base`, and returns the complete result. Returns undefined if `base` is too old for these changes, or was
   * read with other permissions.
   */
  async update(
    key: string,
    base: ReadAnswer<Rows>,
    sent: ReadAnswer<Rows>,
  ): Promise<ReadAnswer<Rows> | undefined> {
    const known = this.#applied.get(sent)?.deref();
    if (known !== undefined) return known;
    const answer = this.#apply(base, sent);
    if (answer === undefined) return undefined;
    this.#applied.set(sent, new WeakRef(answer));
    if (this.#isLarge(answer)) await this.#keep(key, answer);
    return answer;
  }

  async #read(key: string, call: Call<Rows>, base: ReadAnswer<Rows> | undefined): Promise<ReadAnswer<Rows>> {
    const sent = await call(base && { epoch: base.epoch, index: base.index, rights: base.rights });
    const answer = this.#apply(base, sent);
    assert(answer !== undefined, 'the server sent changes for another version of the result');
    const isLarge = this.#isLarge(answer);
    const isRepeated = base !== undefined || this.#asked.has(key);
    this.#asked.set(key, isLarge ? 'large' : 'small');
    if (isLarge && isRepeated) await this.#keep(key, answer);
    else this.#views.delete(key);
    return answer;
  }

  #isLarge({ rows }: ReadAnswer<Rows>): boolean {
    return this.#format.count(rows) >= rowsMin;
  }

  #waitFor(loading: Promise<ReadAnswer<Rows>>): Promise<ReadAnswer<Rows> | undefined> {
    return new Promise((resolve) => {
      const giveUp = () => resolve(undefined);
      const timer = this.#clock.after(loadWaitMs, giveUp);
      loading.then(resolve, giveUp).finally(() => timer.cancel());
    });
  }

  #apply(base: ReadAnswer<Rows> | undefined, sent: ReadAnswer<Rows>): ReadAnswer<Rows> | undefined {
    if (sent.changes === undefined) return sent;
    const { changes, ...answer } = sent;
    if (base?.epoch !== sent.epoch || base.rights !== sent.rights) return undefined;
    if (base.index < changes.after || base.index > sent.index) return undefined;
    // Once ACLs have hidden rows of a result, it stays marked as filtered, because the changes do not show
    // whether the last hidden row was removed.
    answer.isFiltered ||= base.isFiltered;
    answer.rows = changes.keys.length === 0 ? base.rows : this.#replace(base.rows, changes.keys, sent.rows);
    return answer;
  }

  #replace(before: Rows, keys: readonly string[], added: Rows): Rows {
    const { rows, removed } = this.#format.replace(before, keys, added);
    // Return the same rows object if nothing changed, so that the HTTP response need not be encoded again.
    // This is common when ACLs hide the rows that changed.
    if (removed.length === 0 && this.#format.count(added) === 0) return before;
    const bytes = this.#bytes.get(before);
    if (bytes !== undefined)
      this.#bytes.set(rows, bytes + bytesOf(this.#format.list(added)) - bytesOf(removed));
    return rows;
  }

  async #keep(key: string, answer: ReadAnswer<Rows>): Promise<void> {
    const bytes = this.#bytes.get(answer.rows) ?? (await this.#measure(answer.rows));
    this.#views.set(key, { answer, usedMs: this.#clock.nowMs() }, { size: Math.ceil(bytes) + key.length });
    this.#expireLater();
  }

  async #measure(rows: Rows): Promise<number> {
    let bytes = 0;
    const add = (row: unknown) => {
      bytes += estimateBytes(row, viewBytesMax);
    };
    await runSliced(this.#clock, forEachSliced(this.#format.list(rows), add));
    this.#bytes.set(rows, bytes);
    return bytes;
  }

  #expireLater(): void {
    this.#expiry ??= this.#clock.after(idleMs, () => {
      this.#expiry = null;
      for (const [key, { usedMs }] of [...this.#views]) {
        if (this.#clock.nowMs() - usedMs >= idleMs) this.#views.delete(key);
      }
      if (this.#views.size > 0) this.#expireLater();
    });
  }
}

function bytesOf(rows: readonly unknown[]): number {
  return rows.reduce((sum: number, row) => sum + estimateBytes(row, viewBytesMax), 0);
}
