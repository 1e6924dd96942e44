/**
 * Passes the standard error of a cron job on unchanged, and keeps its end for the report. Standard output is
 * never read, even if both go to the same place, because it is often the job's data, such as a database dump.
 */
import { spawn } from 'node:child_process';
import { closeSync } from 'node:fs';
import { Socket } from 'node:net';
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';
import { createPipe, type Pipe } from '../../../checks/host/process/real-pipe.ts';
import { restoreBlockingOutput, writeAll } from '../output/write-all.ts';
import { helperEnv } from './job-process.ts';

/**
 * More than the agent reports, so that the agent can recognize a secret that begins before the reported part.
 */
const keptBytesMax = 16 * 1024;
/**
 * The largest pipe that Linux gives to a user. Output beyond this amount after the job's end comes from a
 * background process.
 */
const pipeBytesMax = 1024 * 1024;
/**
 * How long to wait for the output of processes that end just after the job, such as the `tee` of
 * `exec > >(tee log)`.
 */
const lateOutputMs = 500;

export class JobOutput {
  /**
   * The code of the first error that has lost output, such as EIO of a closed terminal. A reader that has
   * closed its pipe is no error.
   */
  writeError: string | undefined;
  /** The last 16 KiB of standard error. */
  last = Buffer.alloc(0);
  /** Call this function when the job has ended. Resolves when all that the job has written is passed on. */
  finish = async (): Promise<void> => {};

  /** Whether the start of the output may be missing from `last`. */
  get isCut(): boolean {
    return this.last.length === keptBytesMax;
  }

  /** Returns the file descriptors for the job's standard output and standard error. Call it once. */
  async open(): Promise<readonly [number, number]> {
    restoreBlockingOutput();
    const pipe = await createPipe();
    if (pipe === null) this.last = Buffer.from('rollcall: cannot read the standard error of the job\n');
    else this.finish = this.#copy(pipe, 2);
    return [1, pipe?.writer ?? 2];
  }

  /**
   * Starts to copy a pipe to the file descriptor `target`, and returns the function that finishes the copy.
   */
  #copy({ reader, writer }: Pipe, target: number): () => Promise<void> {
    const buffer = Buffer.alloc(64 * 1024);
    let readBytes = 0;
    let written: Promise<unknown> = Promise.resolve();
    const callback = (length: number) => {
      const chunk = buffer.subarray(0, length);
      readBytes += length;
      this.last = Buffer.concat([this.last, chunk.subarray(-keptBytesMax)]).subarray(-keptBytesMax);
      written = writeAll(target, chunk)
        .catch(({ code }: NodeJS.ErrnoException) => {
          // The job then gets SIGPIPE, as it would without rollcall.
          if (code === 'EPIPE' || code === 'ECONNRESET') socket.destroy();
          else this.writeError ??= code;
        })
        .then(() => socket.resume());
      // Pauses the socket, so that all unwritten output stays in the pipe.
      return false;
    };
    const options = { fd: reader, writable: false, onread: { buffer, callback } };
    const socket: Socket = new Socket(options);
    const closed = new Promise((resolve) => socket.on('error', () => {}).on('close', resolve));
    socket.resume();

    return async () => {
      closeSync(writer);
      const bytesMax = readBytes + pipeBytesMax;
      await Promise.race([closed, pause(lateOutputMs)]);
      for (let before = -1; before < readBytes && readBytes < bytesMax;) {
        await written;
        before = readBytes;
        // Between two turns of the event loop, Node.js reads the pipe unless the pipe is empty.
        await nextTurn();
        await nextTurn();
      }
      await written;
      if (socket.destroyed) return;
      // A background process of the job still has the pipe. Without a reader, its next write would kill that
      // process.
      spawn('cat', { stdio: [reader, target, 'ignore'], env: helperEnv, cwd: '/', detached: true }).on(
        'error',
        () => {},
      );
      socket.destroy();
    };
  }
}
