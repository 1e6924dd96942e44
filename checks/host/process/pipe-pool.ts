/**
 * Keeps the pipes for the output of programs, and gives them to later programs. A new pipe needs a new shell,
 * which takes about as much CPU time as a small script.
 */
import { closeSync } from 'node:fs';
import { Socket } from 'node:net';
import { finished } from 'node:stream';
import { createPipe, openPipe, type Pipe, type ProgramPipe } from './real-pipe.ts';

const idlePipesMax = 64;

export interface PooledPipe {
  readonly reader: number;
  /** Call it once. `isUnused` tells that the pipe is empty and has no writer. */
  release(isUnused: boolean): void;
}

export class PipePool {
  /** Each is the reading end of an empty pipe that has no writer. */
  readonly #idle: Array<{ readonly uid: number | undefined; readonly reader: number }> = [];

  /** Returns a pipe for the output of a program that runs as `uid`, or null if there is none. */
  async take(uid: number | undefined): Promise<ProgramPipe | null> {
    const pooled = await this.borrow(uid);
    const pipe = pooled && openOutput(pooled.reader);
    if (!pipe) pooled?.release(false);
    // Without the end of the stream, a process that was left behind may still write to the pipe.
    else finished(pipe.stream, { writable: false }, (error) => pooled.release(!error));
    return pipe;
  }

  /** Like `take`, but returns only the reading end, on which `openOutput` can be called many times. */
  async borrow(uid: number | undefined): Promise<PooledPipe | null> {
    // A process of one user could keep the pipe open for reading, and must not get another user's output.
    const index = this.#idle.findLastIndex((each) => each.uid === uid);
    const reader = index === -1 ? readerOf(await createPipe()) : this.#idle.splice(index, 1)[0]!.reader;
    if (reader === null) return null;
    const release = (isUnused: boolean) => {
      if (isUnused && this.#idle.length < idlePipesMax) this.#idle.push({ uid, reader });
      else closeSync(reader);
    };
    return { reader, release };
  }

  /** Closes the idle pipes. */
  clear(): void {
    for (const { reader } of this.#idle.splice(0)) closeSync(reader);
  }
}

/** Opens a pipe for one run. Its stream ends when the last writer has closed the pipe. */
export function openOutput(reader: number): ProgramPipe | null {
  // A socket closes its descriptor, so it gets one of its own.
  const pipe = openPipe(`/proc/self/fd/${reader}`);
  if (pipe === null) return null;
  const stream = new Socket({ fd: pipe.reader, writable: false }).on('error', () => {});
  return { descriptor: pipe.writer, stream };
}

function readerOf(pipe: Pipe | null): number | null {
  if (pipe !== null) closeSync(pipe.writer);
  return pipe?.reader ?? null;
}
