/**
 * Limits the large bodies that are read or handled at a time. The others stay in their sockets, where they take no memory and no time of
 * this thread, which also runs Raft or checks.
 */
import type { IncomingMessage } from 'node:http';
import { ExpectedError } from '../../proto/errors.ts';
import type { Clock } from '../../proto/host.ts';
import type { Admission } from '../../proto/slices/admission.ts';
import { smallWriteBytesMax, writeQueue } from '../../proto/slices/key-writes.ts';
import { hasBody } from './body.ts';

const uploadsBytesMax = 4 * 1024 * 1024;
/** A body that takes longer to arrive no longer counts, so that slow clients cannot stop the others. */
export const slowUploadMs = 500;

export class Uploads {
  readonly #clock: Clock;
  readonly #queue: Admission;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#queue = writeQueue(clock, uploadsBytesMax, undefined, Number.POSITIVE_INFINITY);
  }

  /** `handle` reads the body, of at most `bytesMax`. Rejects with BUSY, or with the error of `handle`. */
  run<Result>(request: IncomingMessage, bytesMax: number, handle: () => Promise<Result>): Promise<Result> {
    const bytes = Math.min(bytesMax, Number(request.headers['content-length'] ?? bytesMax));
    if (bytes <= smallWriteBytesMax || !hasBody(request)) return handle();
    return new Promise((resolve, reject) => {
      const untilHandledOrSlow = () =>
        new Promise<void>((release) => {
          // A closed request emits no more events, so `handle` would wait forever.
          if (request.destroyed) throw new ExpectedError('CONNECTION_LOST');
          const timer = this.#clock.after(slowUploadMs, () => request.complete || release());
          void handle()
            .then(resolve, reject)
            .finally(() => {
              timer.cancel();
              release();
            });
        });
      this.#queue.run(bytes, untilHandledOrSlow).catch(reject);
    });
  }
}
