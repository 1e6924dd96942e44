import type { Readable } from 'node:stream';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import type { OutputBuffer } from '../../output-buffer.ts';
import { orNullAfter } from '../../types/timeout.ts';

/** Time to read the rest of the output after the program has ended. */
const drainMs = 200;
/**
 * Rate limit for reading a program's output: `windowBytesMax` per `windowMs`. Without it, a program that
 * writes very fast would block the agent.
 */
const windowMs = 16;
const windowBytesMax = 1_048_576;

const clock = hostClock({ keepAlive: true });

/** Reads stdout or stderr at a limited rate. */
export class OutputPipe {
  readonly #stream: Readable;
  readonly #ended: Promise<boolean>;
  #windowStartMs = 0;
  #windowBytes = 0;
  #pause: NodeJS.Timeout | null = null;
  #closing = false;

  constructor(stream: Readable, output: Pick<OutputBuffer, 'push'>) {
    this.#stream = stream;
    this.#ended = new Promise((resolve) => {
      for (const event of ['close', 'end', 'error']) stream.once(event, () => resolve(true));
    });
    stream.on('data', (chunk: Uint8Array) => {
      output.push(chunk);
      this.#limitRate(chunk.length);
    });
  }

  /** Whether the rate limit holds back output at the moment. */
  get isPaused(): boolean {
    return this.#pause !== null;
  }

  #limitRate(bytes: number): void {
    const nowMs = performance.now();
    if (nowMs - this.#windowStartMs >= windowMs) {
      this.#windowStartMs = nowMs;
      this.#windowBytes = 0;
    }
    this.#windowBytes += bytes;
    if (this.#windowBytes < windowBytesMax || this.#pause !== null || this.#closing) return;
    this.#stream.pause();
    this.#pause = setTimeout(() => {
      this.#pause = null;
      this.#stream.resume();
    }, windowMs);
  }

  /** Waits until no process has the pipe open and all output is read. Returns false if that takes too long. */
  async ended(waitMs = drainMs): Promise<boolean> {
    return (await orNullAfter(clock, waitMs, this.#ended)) ?? false;
  }

  /**
   * Reads the remaining output and closes the pipe. Returns false if another process still has the pipe open.
   */
  async close(): Promise<boolean> {
    this.#closing = true;
    if (this.#pause !== null) clearTimeout(this.#pause);
    this.#stream.resume();
    const closed = await this.ended();
    this.#stream.destroy();
    return closed;
  }
}
