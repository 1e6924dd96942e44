/** Responses in JSON, encoded once for equal requests while the result of their query has the same index. */

import { LRUCache } from 'lru-cache';
import type { Clock } from '../../../proto/host.ts';
import { EncodedJson } from '../response.ts';

const bytesMax = 16 * 1024 * 1024;
/** Estimated memory of an entry beside its key and body: there can be many small ones. */
const entryBytes = 1_024;
/** After a recovery from a lost quorum, the servers can use an index again for another change. */
const ageMsMax = 10_000;

interface Entry {
  readonly version: string;
  readonly endMs: number;
  readonly body: Promise<EncodedJson>;
}

export class ResponseCache {
  readonly #clock: Clock;
  readonly #entries = new LRUCache<string, Entry>({ maxSize: bytesMax });

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether the next `get` returns a response that was encoded before. */
  has(key: string, version: string): boolean {
    const known = this.#entries.get(key);
    return known !== undefined && known.version === version && known.endMs > this.#clock.nowMs();
  }

  /** `version` identifies the rows from which `makeValue` makes the response. */
  get(key: string, version: string, makeValue: () => unknown): Promise<EncodedJson> {
    if (this.has(key, version)) return this.#entries.get(key)!.body;
    const entry = { version, endMs: this.#clock.nowMs() + ageMsMax, body: encode(makeValue) };
    const size = entryBytes + key.length;
    this.#entries.set(key, entry, { size });
    const remove = () => this.#entries.peek(key) === entry && this.#entries.delete(key);
    entry.body.then(({ bytes }) => {
      // The size of the body is known only now. A compressed copy is never larger.
      if (remove()) this.#entries.set(key, entry, { size: size + 2 * bytes.length });
    }, remove);
    return entry.body;
  }
}

async function encode(makeValue: () => unknown): Promise<EncodedJson> {
  return new EncodedJson(await makeValue());
}
