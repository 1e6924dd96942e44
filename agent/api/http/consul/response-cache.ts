/**
 * Cache of encoded JSON responses. Equal requests share one encoded body until the result of their query
 * changes.
 */

import { LRUCache } from 'lru-cache';
import type { Clock } from '../../../../proto/runtime/host.ts';
import { encodeJson } from '../json/encode-json.ts';
import { JsonBody } from '../json/json-body.ts';

const bytesMax = 16 * 1024 * 1024;
/**
 * Estimated memory of a cache entry in addition to its key and body. It matters when there are many small
 * entries.
 */
const entryBytes = 1_024;
/**
 * Maximum age of a cache entry. An unchanged Raft index does not prove that an entry is still valid: after a
 * recovery from a lost quorum, the servers can use the same index for another change.
 */
const ageMsMax = 10_000;

interface Entry {
  readonly version: string;
  readonly endMs: number;
  /**
   * The encoded body. A body too large for the cache is held weakly, so requests share it only until it is
   * garbage collected.
   */
  body: Promise<JsonBody> | WeakRef<JsonBody>;
}

export class ResponseCache {
  readonly #clock: Clock;
  readonly #entries = new LRUCache<string, Entry>({ maxSize: bytesMax });

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether the cache has a valid body for this key and version. */
  has(key: string, version: string): boolean {
    return this.#find(key, version) !== undefined;
  }

  /**
   * Returns the cached body for `key`, or encodes the result of `makeValue` (a JSON value or a `JsonBody`)
   * and caches it. `version` identifies the rows behind the response; an entry with another version is
   * replaced.
   */
  get(key: string, version: string, makeValue: () => unknown): Promise<JsonBody> {
    const known = this.#find(key, version);
    if (known !== undefined) return Promise.resolve(known);
    const encoding = this.#encode(makeValue);
    const entry: Entry = { version, endMs: this.#clock.nowMs() + ageMsMax, body: encoding };
    const size = entryBytes + key.length;
    this.#entries.set(key, entry, { size });
    const remove = () => this.#entries.peek(key) === entry && this.#entries.delete(key);
    encoding.then((body) => {
      // Store the entry again with its real size. The body counts twice, to leave room for a compressed copy,
      // which is never larger.
      const fullSize = size + 2 * body.size;
      if (fullSize > bytesMax) entry.body = new WeakRef(body);
      else if (remove()) this.#entries.set(key, entry, { size: fullSize });
    }, remove);
    return encoding;
  }

  #find(key: string, version: string): Promise<JsonBody> | JsonBody | undefined {
    const known = this.#entries.get(key);
    if (known?.version !== version || known.endMs <= this.#clock.nowMs()) return undefined;
    return known.body instanceof WeakRef ? known.body.deref() : known.body;
  }

  async #encode(makeValue: () => unknown): Promise<JsonBody> {
    const value = await makeValue();
    return value instanceof JsonBody ? value : encodeJson(this.#clock, value);
  }
}
