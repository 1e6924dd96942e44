/**
 * Reads the files in /proc/PID without letting one process hold up the checks of all others.
 *
 * A read of `cmdline`, `environ` or `stat` needs a lock of the examined process. That process can hold the
 * lock for as long as it waits for a dead NFS server, and Node.js cannot cancel a read.
 */

import { spawn } from 'node:child_process';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { unlessOutOfFiles } from '../../open-file-limits.ts';
import { defaultPath } from '../../script/verify-program.ts';
import { orNullAfter } from '../../types/timeout.ts';
import { readKernelFile } from '../read-kernel-file.ts';

export class ProcFiles {
  readonly #clock = hostClock();
  readonly #timeoutMs: number;
  /**
   * The paths whose read has not ended. Such a file is not read again, so each blocked file delays only one
   * scan.
   */
  readonly #pending = new Set<string>();
  #isThreadInUse = false;
  #last: Promise<unknown> = Promise.resolve();

  /** `timeoutMs` is how long to wait for one file. A read normally takes less than a millisecond. */
  constructor(timeoutMs = 1_000) {
    this.#timeoutMs = timeoutMs;
  }

  /**
   * Returns the text of the file, '' if the process has ended or permission is denied, and null if the read
   * blocks. Rejects if the agent is out of file descriptors or cannot start a child process.
   */
  read(path: string): Promise<string | null> {
    const text = this.#last.then(() =>
      this.#pending.has(path) ? null : orNullAfter(this.#clock, this.#timeoutMs, this.#readNow(path)),
    );
    this.#last = text.catch(() => {});
    return text;
  }

  async #readNow(path: string): Promise<string> {
    this.#pending.add(path);
    try {
      // Files are read one at a time, so the thread is in use only if an earlier read blocks. Node.js has
      // only four threads for files, so child processes take over until that read ends.
      return await (this.#isThreadInUse ? readInChild(path) : this.#readInThread(path));
    } finally {
      this.#pending.delete(path);
    }
  }

  async #readInThread(path: string): Promise<string> {
    this.#isThreadInUse = true;
    const text = readKernelFile(path, 'latin1').catch(unlessOutOfFiles(''));
    return text.finally(() => {
      this.#isThreadInUse = false;
    });
  }
}

function readInChild(path: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const env = { PATH: `${defaultPath}:${process.env.PATH ?? ''}` };
    const child = spawn('cat', [path], { cwd: '/', env, stdio: ['ignore', 'pipe', 'ignore'] });
    child.on('error', reject);
    if (child.pid === undefined) return;
    let text = '';
    child.stdout.setEncoding('latin1').on('data', (chunk: string) => {
      text += chunk;
    });
    child.on('close', () => resolve(text));
  });
}
