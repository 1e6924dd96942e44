/**
 * Limits the memory of large response bodies that clients are still reading. A body that several clients read
 * is counted once.
 */
import { getHeapStatistics } from 'node:v8';
import { ExpectedError } from '../../../../proto/errors.ts';

/**
 * How long a client may stop reading its response. After this time, the agent may disconnect the client to
 * free memory for another response.
 */
export const blockedMsMax = 5_000;

interface Body {
  readonly size: number;
}

export interface Download {
  readonly body: Body;
  /** The address of the client. */
  readonly client: string;
  readonly disconnect: () => void;
  /** The time since which a write has been waiting for the client to read, or null if no write is waiting. */
  blockedSinceMs: number | null;
}

export class Downloads {
  readonly #bytesMax: number;
  readonly #byBody = new Map<Body, Set<Download>>();
  #bytes = 0;

  constructor(bytesMax = Math.min(768 * 1024 * 1024, getHeapStatistics().heap_size_limit * 0.4)) {
    this.#bytesMax = bytesMax;
  }

  /**
   * Registers that a client starts to read `body`. Throws TOO_MANY_READS if the body does not fit in the
   * memory limit.
   */
  add(body: Body, nowMs: number, disconnect: () => void, client = ''): Download {
    if (!this.#byBody.has(body)) {
      if (!this.#fits(body)) this.#disconnectBlocked(nowMs);
      if (!this.#fits(body)) this.#disconnectLargerClients(body, client);
      if (!this.#fits(body)) throw new ExpectedError('TOO_MANY_READS');
      this.#byBody.set(body, new Set());
      this.#bytes += body.size;
    }
    const download = { body, client, disconnect, blockedSinceMs: null };
    this.#byBody.get(body)!.add(download);
    return download;
  }

  remove(download: Download): void {
    const others = this.#byBody.get(download.body);
    if (!others?.delete(download) || others.size > 0) return;
    this.#byBody.delete(download.body);
    this.#bytes -= download.body.size;
  }

  /**
   * Whether `body` fits in the memory limit. The free memory must exceed the body's size by 25%, so that room
   * remains for smaller bodies. If no other body is being read, any size fits.
   */
  #fits({ size }: Body): boolean {
    return this.#bytes === 0 || this.#bytes + 1.25 * size <= this.#bytesMax;
  }

  /**
   * Makes room for `body` by ending the newest downloads of clients that use more memory than `client` would.
   * Otherwise one client could keep all memory by reading slowly. Each client keeps its oldest body, so that
   * others cannot prevent a very large download.
   */
  #disconnectLargerClients(body: Body, client: string): void {
    const bytesByClient = new Map<string, number>();
    const candidates: Array<{ held: Body; bytes: number }> = [];
    for (const [held, downloads] of this.#byBody) {
      // A shared body counts as much as for the reader with the fewest older bodies.
      let olderBytes = Infinity;
      for (const reader of new Set(Array.from(downloads, (each) => each.client))) {
        const bytes = bytesByClient.get(reader) ?? 0;
        olderBytes = Math.min(olderBytes, bytes);
        bytesByClient.set(reader, bytes + held.size);
      }
      if (olderBytes > 0) candidates.push({ held, bytes: olderBytes + held.size });
    }
    const ownBytes = (bytesByClient.get(client) ?? 0) + body.size;
    for (const { held, bytes } of candidates.sort((a, b) => b.bytes - a.bytes)) {
      if (bytes <= ownBytes || this.#fits(body)) return;
      for (const download of [...(this.#byBody.get(held) ?? [])]) {
        this.remove(download);
        download.disconnect();
      }
    }
  }

  #disconnectBlocked(nowMs: number): void {
    for (const download of [...this.#byBody.values()].flatMap((all) => [...all])) {
      if (nowMs - (download.blockedSinceMs ?? nowMs) < blockedMsMax) continue;
      this.remove(download);
      download.disconnect();
    }
  }
}
