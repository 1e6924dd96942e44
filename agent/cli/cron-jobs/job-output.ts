/** Passes the output of a cron job on unchanged, and keeps the end of that output for the report. */
import { execFileSync, spawn } from 'node:child_process';
import { closeSync, constants, fstatSync, mkdtempSync, openSync, rmSync } from 'node:fs';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';
import { restoreBlockingOutput, writeAll } from '../output/write-all.ts';
import { helperEnv } from './job-process.ts';

/** More than the agent reports, so that the agent can recognize a secret that begins before the reported part. */
const keptBytesMax = 16 * 1024;
/** The largest pipe that Linux gives to a user. Output beyond this amount after the job's end comes from a background process. */
const pipeBytesMax = 1024 * 1024;
/** How long to wait for the output of processes that end just after the job, such as the `tee` of `exec > >(tee log)`. */
const lateOutputMs = 500;

interface Pipe {
  readonly reader: number;
  readonly writer: number;
}

export class JobOutput {
  /** The file descriptors for the job's standard output and standard error. */
  readonly descriptors: readonly [number, number];
  /** The last 16 KiB of both outputs. */
  last = Buffer.alloc(0);
  /** The code of the first error that has lost output, such as ENOSPC. A reader that has closed its pipe is no error. */
  writeError: string | undefined;
  readonly #finishers: Array<() => Promise<void>>;

  /** If no pipe can be created, the job writes directly to the outputs of this process, and `last` says so. */
  constructor() {
    restoreBlockingOutput();
    // With `2>&1`, and under cron, a single pipe keeps the lines of both outputs in their order.
    const [out, error] = [fstatSync(1), fstatSync(2)];
    const pipes = createPipes(out.dev === error.dev && out.ino === error.ino ? 1 : 2);
    this.descriptors = [pipes[0]?.writer ?? 1, pipes.at(-1)?.writer ?? 2];
    this.#finishers = pipes.map((pipe, at) => this.#copy(pipe, at + 1));
    if (pipes.length === 0)
      this.last = Buffer.from('rollcall: the output is unknown, because mkfifo could not create a pipe');
  }

  /** Call this method when the job has ended. Resolves when all that the job has written is passed on. */
  async finish(): Promise<void> {
    await Promise.all(this.#finishers.map((finish) => finish()));
  }

  /** Starts to copy a pipe to the file descriptor `target`, and returns the function that finishes the copy. */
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
      for (let before = -1; before < readBytes && readBytes < bytesMax; ) {
        await written;
        before = readBytes;
        // Between two turns of the event loop, Node.js reads the pipe unless the pipe is empty.
        await nextTurn();
        await nextTurn();
      }
      await written;
      if (socket.destroyed) return;
      // A background process of the job still has the pipe. Without a reader, its next write would kill that process.
      spawn('cat', { stdio: [reader, target, 'ignore'], env: helperEnv, cwd: '/', detached: true }).on(
        'error',
        () => {},
      );
      socket.destroy();
    };
  }
}

/**
 * Returns real pipes, or none if they cannot be created. The pipes of `node:child_process` are sockets, with which
 * `echo failed >/dev/stderr` fails on Linux.
 */
function createPipes(count: number): Pipe[] {
  for (const parent of ['/dev/shm', tmpdir()]) {
    let folder = '';
    try {
      folder = mkdtempSync(join(parent, 'rollcall-'));
      const paths = Array.from({ length: count }, (_, at) => join(folder, `${at}`));
      execFileSync('mkfifo', ['-m', '666', ...paths], { env: helperEnv, stdio: 'ignore' });
      return paths.map((path) => ({
        reader: openSync(path, constants.O_RDONLY | constants.O_NONBLOCK),
        writer: openSync(path, constants.O_WRONLY),
      }));
    } catch {
      // The folder is missing, full or read-only.
    } finally {
      if (folder !== '') rmSync(folder, { recursive: true, force: true });
    }
  }
  return [];
}
