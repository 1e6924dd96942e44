/** Responses in JSON, encoded once for equal requests while the result of their query has the same index. */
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
  bytes: number;
}

export class ResponseCache {
  readonly #clock: Clock;
  /** Oldest first. */
  readonly #entries = new Map<string, Entry>();
  #bytes = 0;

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
    this.#remove(key);
    const entry: Entry = {
      version,
      endMs: this.#clock.nowMs() + ageMsMax,
      body: encode(makeValue),
      bytes: 0,
    };
    this.#entries.set(key, entry);
    entry.body.then(
      ({ bytes }) => {
        if (this.#entries.get(key) !== entry) return;
        // A compressed copy is never larger.
        entry.bytes = entryBytes + 2 * bytes.length + key.length;
        this.#bytes += entry.bytes;
        for (const oldest of this.#entries.keys()) {
          if (this.#bytes <= bytesMax) break;
          this.#remove(oldest);
        }
      },
      () => this.#entries.get(key) === entry && this.#remove(key),
    );
    return entry.body;
  }

  #remove(key: string): void {
    this.#bytes -= this.#entries.get(key)?.bytes ?? 0;
    this.#entries.delete(key);
  }
}

async function encode(makeValue: () => unknown): Promise<EncodedJson> {
  return new EncodedJson(await makeValue());
}
