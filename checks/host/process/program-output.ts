/** Collects what one program writes. */
import type { SpawnRequest, SpawnResult } from '../../../proto/runtime/host.ts';
import { OutputBuffer } from '../../output-buffer.ts';

export type Sink = Pick<OutputBuffer, 'push'>;

export class ProgramOutput {
  /** Both streams, in the order of arrival. */
  readonly all: OutputBuffer;
  /** What reads the program's first pipe, and what reads its second one, which only standard error can use. */
  readonly sinks: readonly [Sink, Sink];
  readonly #stdout: OutputBuffer | null;

  constructor({
    outputBytesMax,
    separatesStreams,
  }: Pick<SpawnRequest, 'outputBytesMax' | 'separatesStreams'>) {
    this.all = new OutputBuffer(outputBytesMax);
    this.#stdout = separatesStreams ? new OutputBuffer(outputBytesMax) : null;
    const push = (chunk: Uint8Array): void => {
      this.#stdout?.push(chunk);
      this.all.push(chunk);
    };
    this.sinks = [{ push }, this.all];
  }

  /**
   * Returns the output, and frees the buffers. The child process and its pipes refer to them, and often stay in
   * the heap until a full garbage collection, which an idle agent runs only every few hours.
   */
  take(): Pick<SpawnResult, 'output' | 'outputBytes' | 'stdout'> {
    const taken = {
      output: this.all.bytes(),
      outputBytes: this.all.totalBytes,
      ...(this.#stdout && { stdout: this.#stdout.bytes() }),
    };
    this.all.clear();
    this.#stdout?.clear();
    return taken;
  }
}
