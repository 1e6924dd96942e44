/**
 * Limits how many large request bodies are read or handled at a time, so that uploads do not slow down Raft
 * or the checks, which run in the same thread. The bodies that must wait stay unread in their sockets, where
 * they cost this process no memory and no CPU time.
 */
import type { IncomingMessage } from 'node:http';
import { ExpectedError } from '../../../proto/errors.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import type { Admission } from '../../../proto/runtime/slices/admission.ts';
import { smallWriteBytesMax, writeQueue } from '../../../proto/runtime/slices/key-writes.ts';
import { hasBody } from './body.ts';

const uploadsBytesMax = 4 * 1024 * 1024;
/**
 * An upload that has not fully arrived after this time stops counting toward the limit on concurrent uploads,
 * so that slow clients cannot block other clients.
 */
export const slowUploadMs = 500;

export class Uploads {
  readonly #clock: Clock;
  readonly #queue: Admission;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#queue = writeQueue(clock, uploadsBytesMax, undefined, Number.POSITIVE_INFINITY);
  }

  /**
   * Calls `handle`, which reads a body of at most `bytesMax`, as soon as the limit allows it. Small bodies do
   * not wait. Rejects with BUSY, or with the error of `handle`.
   */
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
