/** Limits the memory of the large bodies that clients are still reading. A body counts once for all its clients. */
import { getHeapStatistics } from 'node:v8';
import { ExpectedError } from '../../../proto/errors.ts';

/** A client that has read nothing for this time is disconnected when its memory is needed. */
export const blockedMsMax = 5_000;

interface Body {
  readonly size: number;
}

export interface Download {
  readonly body: Body;
  readonly disconnect: () => void;
  /** Since when a write waits for the client; null while none does. */
  blockedSinceMs: number | null;
}

export class Downloads {
  readonly #bytesMax: number;
  readonly #byBody = new Map<Body, Set<Download>>();
  #bytes = 0;

  constructor(bytesMax = Math.min(768 * 1024 * 1024, getHeapStatistics().heap_size_limit * 0.4)) {
    this.#bytesMax = bytesMax;
  }

  /** Throws TOO_MANY_READS if there is no room. */
  add(body: Body, nowMs: number, disconnect: () => void): Download {
    if (!this.#byBody.has(body)) {
      if (!this.#fits(body)) this.#disconnectBlocked(nowMs);
      if (!this.#fits(body)) throw new ExpectedError('TOO_MANY_READS');
      this.#byBody.set(body, new Set());
      this.#bytes += body.size;
    }
    const download = { body, disconnect, blockedSinceMs: null };
    this.#byBody.get(body)!.add(download);
    return download;
  }

  remove(download: Download): void {
    const others = this.#byBody.get(download.body);
    if (!others?.delete(download) || others.size > 0) return;
    this.#byBody.delete(download.body);
    this.#bytes -= download.body.size;
  }

  /** A body leaves room for smaller ones. Alone, it may have any size. */
  #fits({ size }: Body): boolean {
    return this.#bytes === 0 || this.#bytes + 1.25 * size <= this.#bytesMax;
  }

  #disconnectBlocked(nowMs: number): void {
    for (const download of [...this.#byBody.values()].flatMap((all) => [...all])) {
      if (nowMs - (download.blockedSinceMs ?? nowMs) < blockedMsMax) continue;
      this.remove(download);
      download.disconnect();
    }
  }
}
