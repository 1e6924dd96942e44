/**
 * Starts the process of `rollcall lock` or `rollcall cron-jobs run` so that its true exit status is known.
 *
 * Node.js reports death by a signal that has no name, such as a real-time signal, as exit code 0. /proc has the signal, but only until
 * the event loop that has started the process collects the status. So a worker thread starts the job, and that thread stays blocked
 * until the main thread has read /proc.
 */
import { once } from 'node:events';
import { constants } from 'node:os';
import { Worker } from 'node:worker_threads';
import type { Invocation } from './inheritance.ts';
import { fatalSignalOf } from './process-table.ts';

export interface JobEnd {
  /** As in a shell: the exit code, 128 plus the number of `signal`, or 126 or 127 for a program that cannot be started. */
  readonly status: number;
  /** The name of the signal, or its number if it has no name. */
  readonly signal?: NodeJS.Signals | number;
  /** Why the program could not be started. */
  readonly error?: string;
}

/** `pid` is undefined if the program could not be started, and `ended` then rejects with the error code of the system. */
export type StartJob = () => { readonly pid: number | undefined; readonly ended: Promise<JobEnd> };

/** Returns the exit status for a process ended by a signal: 128 plus the signal's number, as in shells. */
export function statusOfSignal(name: NodeJS.Signals): number {
  return 128 + constants.signals[name];
}

/** The places in the memory that both threads share. Each is 0 until one thread sets it. */
const cells = { mayStart: 0, pid: 1, hasEnded: 2 };

const workerScript = `
const { parentPort, workerData: { shared, cells, argv, env, stdio, detached } } = require('node:worker_threads');
const { spawn } = require('node:child_process');
const fail = (error) => parentPort.postMessage({ errorCode: String(error.code) });
parentPort.postMessage('ready');
Atomics.wait(shared, cells.mayStart, 0);
let job;
try {
  job = spawn(argv[0], argv.slice(1), { env, stdio, detached });
  job.on('error', fail).on('exit', (code, signal) => parentPort.postMessage({ code, signal }));
} catch (error) {
  fail(error);
}
Atomics.store(shared, cells.pid, job?.pid ?? -1);
Atomics.notify(shared, cells.pid);
if (job?.pid) Atomics.wait(shared, cells.hasEnded, 0);
`;

/**
 * Resolves with the function that starts the job. That function is synchronous, so that no signal is handled before the pid is known.
 * With `detached` (default: false), the job gets its own session and process group.
 */
export async function prepareJob(
  invocation: Invocation & { readonly detached?: boolean },
): Promise<StartJob> {
  const shared = new Int32Array(new SharedArrayBuffer(12));
  const set = (cell: number) => {
    Atomics.store(shared, cell, 1);
    Atomics.notify(shared, cell);
  };
  const workerData = { shared, cells, ...invocation };
  // The default would reserve hundreds of MiB of address space, which a job under `ulimit -v` may not have.
  const worker = new Worker(workerScript, { eval: true, workerData, resourceLimits: { codeRangeSizeMb: 4 } });
  await once(worker, 'message');
  // This process must be able to end if the job is never started.
  worker.unref();
  return () => {
    worker.ref();
    let fatalSignal: number | null = null;
    const onChildSignal = () => {
      fatalSignal ??= fatalSignalOf(pid);
      if (fatalSignal !== null) set(cells.hasEnded);
    };
    process.on('SIGCHLD', onChildSignal);
    set(cells.mayStart);
    Atomics.wait(shared, cells.pid, 0);
    const pid = Atomics.load(shared, cells.pid);
    const ended = once(worker, 'message').then(([{ errorCode, code, signal }]): JobEnd => {
      process.off('SIGCHLD', onChildSignal);
      if (errorCode) throw Object.assign(new Error(errorCode), { code: errorCode });
      if (signal) return { status: statusOfSignal(signal), signal };
      return fatalSignal ? { status: 128 + fatalSignal, signal: fatalSignal } : { status: code };
    });
    return { pid: pid > 0 ? pid : undefined, ended };
  };
}
