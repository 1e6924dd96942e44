/**
 * Large results that are watched or asked repeatedly on this agent. A view never answers alone: each read names its version to the
 * server, which applies the consistency mode and the token as for any read, and sends only the rows that have changed since.
 */
import { LRUCache } from 'lru-cache';
import { assert } from '../../proto/assert.ts';
import type { Clock, Timer } from '../../proto/host.ts';
import type { ReadAnswer, ReadVersion } from '../../proto/rpc.ts';
import { forEachSliced } from '../../proto/slices/lists.ts';
import { runSliced } from '../../proto/slices/scheduler.ts';
import { estimateBytes } from '../../proto/slices/size.ts';

/** What views need to know about the rows of a table. */
export interface RowFormat<Rows> {
  count(rows: Rows): number;
  list(rows: Rows): readonly unknown[];
  /** Replaces the rows of these sorted keys by `added`. Changes no argument. */
  replace(rows: Rows, keys: readonly string[], added: Rows): { rows: Rows; removed: readonly unknown[] };
}

/** Smaller results cost little more than their changes. */
const rowsMin = 32;
/** Estimated encoded size of all views. The least recently used are dropped. */
const viewBytesMax = 96 * 1024 * 1024;
/** A view is dropped between one and two times this after its last use. */
const idleMs = 30_000;
/** Characters of the keys of recent reads. */
const askedSizeMax = 256 * 1024;
/** How long a read waits for an equal one that may be loading a large result. */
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
  /** Size of the rows of present and former views. */
  readonly #bytes = new WeakMap<Rows, number>();
  /** All watchers get the same changes, which are applied once. An idle stream keeps its last item, but must not keep the result. */
  readonly #applied = new WeakMap<ReadAnswer<Rows>, WeakRef<ReadAnswer<Rows>>>();
  #expiry: Timer | null = null;

  constructor(clock: Clock, format: RowFormat<Rows>, bytesMax = viewBytesMax) {
    this.#clock = clock;
    this.#format = format;
    this.#views = new LRUCache({ maxSize: bytesMax });
  }

  /**
   * Makes one call and resolves to the complete result. `key` is equal for equal queries. `earlier` is a result of this query that
   * the caller still has.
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

  /** The complete result for an item of a stream. Undefined if `base` is too old for these changes, or is for other rights. */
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
    // The changes do not show whether the last hidden row was removed.
    answer.isFiltered ||= base.isFiltered;
    answer.rows = changes.keys.length === 0 ? base.rows : this.#replace(base.rows, changes.keys, sent.rows);
    return answer;
  }

  #replace(before: Rows, keys: readonly string[], added: Rows): Rows {
    const { rows, removed } = this.#format.replace(before, keys, added);
    // Most changes are outside a filtered result. With the same rows, its response is not encoded again.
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
