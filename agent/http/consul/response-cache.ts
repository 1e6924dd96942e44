/** Responses in JSON, encoded once for equal requests while the result of their query has the same index. */

import { LRUCache } from 'lru-cache';
import type { Clock } from '../../../proto/host.ts';
import { encodeJson } from '../json/encode-json.ts';
import { JsonBody } from '../json/json-body.ts';

const bytesMax = 16 * 1024 * 1024;
/** Estimated memory of an entry beside its key and body: there can be many small ones. */
const entryBytes = 1_024;
/** After a recovery from a lost quorum, the servers can use an index again for another change. */
const ageMsMax = 10_000;

interface Entry {
  readonly version: string;
  readonly endMs: number;
  /** A body that is too large for the cache is shared for as long as it is in memory anyway. */
  body: Promise<JsonBody> | WeakRef<JsonBody>;
}

export class ResponseCache {
  readonly #clock: Clock;
  readonly #entries = new LRUCache<string, Entry>({ maxSize: bytesMax });

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether the next `get` returns a response that was encoded before. */
  has(key: string, version: string): boolean {
    return this.#find(key, version) !== undefined;
  }

  /** `version` identifies the rows from which `makeValue` makes the response, as a value or a `JsonBody`. */
  get(key: string, version: string, makeValue: () => unknown): Promise<JsonBody> {
    const known = this.#find(key, version);
    if (known !== undefined) return Promise.resolve(known);
    const encoding = this.#encode(makeValue);
    const entry: Entry = { version, endMs: this.#clock.nowMs() + ageMsMax, body: encoding };
    const size = entryBytes + key.length;
    this.#entries.set(key, entry, { size });
    const remove = () => this.#entries.peek(key) === entry && this.#entries.delete(key);
    encoding.then((body) => {
      // The size of the body is known only now. A compressed copy is never larger.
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
