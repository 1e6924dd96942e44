/**
 * Passes the output of a cron job on unchanged, and keeps the end of that output for the report.
 *
 * The job writes directly to a file or a device, because only the job knows whether a full disk is a failure.
 * It is one for a database dump, and often none for a log. Other outputs go through a pipe.
 */
import { spawn } from 'node:child_process';
import { closeSync, fstatSync, openSync, readSync, statSync } from 'node:fs';
import { Socket } from 'node:net';
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';
import { isatty } from 'node:tty';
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
  /** For each output, the function that returns its end. */
  readonly #ends: Array<() => Buffer> = [];
  readonly #finishers: Array<() => Promise<void>> = [];

  /** Returns the file descriptors for the job's standard output and standard error. Call it once. */
  async open(): Promise<readonly [number, number]> {
    restoreBlockingOutput();
    const [out, error] = [fstatSync(1), fstatSync(2)];
    const first = await this.#connect(1);
    // With `2>&1`, and under cron, a single pipe keeps the lines of both outputs in their order.
    if (out.dev === error.dev && out.ino === error.ino) return [first, first === 1 ? 2 : first];
    return [first, await this.#connect(2)];
  }

  /** The last 16 KiB of output. If the two outputs go to different places, standard error comes last. */
  get last(): Buffer {
    return Buffer.concat(this.#ends.map((end) => end())).subarray(-keptBytesMax);
  }

  /** Returns the file descriptor that the job gets in place of `target`. */
  async #connect(target: number): Promise<number> {
    const pipe = isStorage(target) ? null : await createPipe();
    if (pipe === null) this.#ends.push(monitorEnd(target));
    else this.#finishers.push(this.#copy(pipe, target));
    return pipe?.writer ?? target;
  }

  /** Call this method when the job has ended. Resolves when all that the job has written is passed on. */
  async finish(): Promise<void> {
    await Promise.all(this.#finishers.map((finish) => finish()));
  }

  /**
   * Starts to copy a pipe to the file descriptor `target`, and returns the function that finishes the copy.
   */
  #copy({ reader, writer }: Pipe, target: number): () => Promise<void> {
    const buffer = Buffer.alloc(64 * 1024);
    let last = Buffer.alloc(0);
    this.#ends.push(() => last);
    let readBytes = 0;
    let written: Promise<unknown> = Promise.resolve();
    const callback = (length: number) => {
      const chunk = buffer.subarray(0, length);
      readBytes += length;
      last = Buffer.concat([last, chunk.subarray(-keptBytesMax)]).subarray(-keptBytesMax);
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
      for (let before = -1; before < readBytes && readBytes < bytesMax; ) {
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

/**
 * Whether an output is a file or a device such as a tape. Some versions of cron collect output in a deleted
 * file, which only root can read.
 */
function isStorage(descriptor: number): boolean {
  const facts = fstatSync(descriptor);
  if (facts.isCharacterDevice()) return !isatty(descriptor) && facts.rdev !== statSync('/dev/null').rdev;
  return facts.isBlockDevice() || (facts.isFile() && facts.nlink > 0);
}

/**
 * Returns a function that reads the end of what is added to a file from now on. If that is not possible, its
 * result says so.
 */
function monitorEnd(descriptor: number): () => Buffer {
  const before = fstatSync(descriptor);
  const unknown = Buffer.from(
    `rollcall: cannot read the standard ${descriptor === 1 ? 'output' : 'error'} of the job\n`,
  );
  return () => {
    if (!before.isFile()) return unknown;
    let reader: number | undefined;
    try {
      const { size } = fstatSync(descriptor);
      // A smaller file was truncated, for example by logrotate.
      const bytes = Buffer.alloc(Math.min(keptBytesMax, size < before.size ? size : size - before.size));
      // The descriptor itself is open only for writing.
      reader = openSync(`/dev/fd/${descriptor}`, 'r');
      return bytes.subarray(0, readSync(reader, bytes, 0, bytes.length, size - bytes.length));
    } catch {
      return unknown;
    } finally {
      if (reader !== undefined) closeSync(reader);
    }
  };
}
