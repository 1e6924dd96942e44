/** Starts a program for a benchmark and ends it with the benchmark. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

/** Also after an uncaught error, no program keeps its ports. */
const running = new Map<ChildProcess, NodeJS.Signals>();
const folders: string[] = [];
process.once('exit', () => {
  for (const [child, signal] of running) child.kill(signal);
  for (const folder of folders) rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(1));

export function endWithBenchmark(child: ChildProcess, signal: NodeJS.Signals = 'SIGKILL'): void {
  running.set(child, signal);
  child.once('exit', () => running.delete(child));
}

/** A new folder that is removed when the benchmark ends, after its programs. */
export function temporaryFolder(parent = tmpdir()): string {
  const folder = mkdtempSync(join(parent, 'rollcall-bench-'));
  folders.push(folder);
  return folder;
}

export class Program {
  readonly #child: ChildProcess;
  #failure: Error | null = null;
  /** Starts another process with the same arguments. */
  readonly startAgain: () => Program;

  constructor(command: string, args: readonly string[], env = process.env) {
    this.#child = spawn(command, args, { env, stdio: ['ignore', 'ignore', 'inherit'] });
    this.startAgain = () => new Program(command, args, env);
    endWithBenchmark(this.#child);
    this.#child.on('error', (error) => {
      this.#failure = error;
    });
  }

  get pid(): number {
    if (this.#failure !== null) throw this.#failure;
    return this.#child.pid ?? 0;
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  async stop(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null || this.#failure !== null) return;
    const ended = once(this.#child, 'exit');
    this.#child.kill(signal);
    await ended;
  }
}

/** Repeats a request until there is a response. */
export async function until<T>(
  what: string,
  request: () => Promise<T | undefined>,
  timeoutMs = 30_000,
): Promise<T> {
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    const response = await request().catch(() => undefined);
    if (response !== undefined) return response;
    if (performance.now() > deadlineMs) throw new Error(`timeout: ${what}, after ${timeoutMs} ms`);
    await pause(100);
  }
}
