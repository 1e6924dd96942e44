/**
 * Keeps the pipes for the output of programs, and gives them to later programs. A new pipe needs a new shell,
 * which takes about as much CPU time as a small script.
 */
import { closeSync } from 'node:fs';
import { Socket } from 'node:net';
import { finished } from 'node:stream';
import { createPipe, openPipe, type Pipe, type ProgramPipe } from './real-pipe.ts';

const idlePipesMax = 64;

export class PipePool {
  /** Each is the reading end of an empty pipe that has no writer. */
  readonly #idle: Array<{ readonly uid: number | undefined; readonly reader: number }> = [];

  /** Returns a pipe for the output of a program that runs as `uid`, or null if there is none. */
  async take(uid: number | undefined): Promise<ProgramPipe | null> {
    // A process of one user could keep the pipe open for reading, and must not get another user's output.
    const index = this.#idle.findLastIndex((each) => each.uid === uid);
    const reader = index === -1 ? readerOf(await createPipe()) : this.#idle.splice(index, 1)[0]!.reader;
    if (reader === null) return null;
    // A socket closes its descriptor, so it gets one of its own.
    const pipe = openPipe(`/proc/self/fd/${reader}`);
    if (pipe === null) {
      closeSync(reader);
      return null;
    }
    const stream = new Socket({ fd: pipe.reader, writable: false }).on('error', () => {});
    // Without the end of the stream, a process that was left behind may still write to the pipe.
    finished(stream, { writable: false }, (error) => {
      if (!error && this.#idle.length < idlePipesMax) this.#idle.push({ uid, reader });
      else closeSync(reader);
    });
    return { descriptor: pipe.writer, stream };
  }

  /** Closes the idle pipes. */
  clear(): void {
    for (const { reader } of this.#idle.splice(0)) closeSync(reader);
  }
}

function readerOf(pipe: Pipe | null): number | null {
  if (pipe !== null) closeSync(pipe.writer);
  return pipe?.reader ?? null;
}
