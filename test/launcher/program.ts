/** A child process that ends with the test or benchmark that has started it. */
import { type ChildProcess, type IOType, spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { createInterface } from 'node:readline';

const linesKept = 2_000;

/** Also after an uncaught error, no program keeps its ports. */
const running = new Map<ChildProcess, NodeJS.Signals>();
process.once('exit', () => {
  for (const [child, signal] of running) child.kill(signal);
});

export function endWithThisProcess(child: ChildProcess, signal: NodeJS.Signals = 'SIGKILL'): void {
  running.set(child, signal);
  child.once('exit', () => running.delete(child));
}

/** `show` passes standard error on, `keep` fills `lines`, and a file gets both streams appended. */
export type Output = 'show' | 'keep' | { readonly file: string } | ((line: string) => void);

export class Program {
  /** The newest lines of standard output and standard error, oldest first. */
  readonly lines: string[] = [];
  /** Resolves with the exit code, or with null if a signal has ended it. */
  readonly ended: Promise<number | null>;
  readonly #child: ChildProcess;
  #failure: Error | null = null;

  constructor(command: string, args: readonly string[], env = process.env, output: Output = 'show') {
    const file = typeof output === 'object' ? openSync(output.file, 'a') : undefined;
    const streams: (IOType | number)[] =
      output === 'show' ? ['ignore', 'inherit'] : [file ?? 'pipe', file ?? 'pipe'];
    const child = spawn(command, args, { env, stdio: ['ignore', ...streams] });
    if (file !== undefined) closeSync(file);
    this.#child = child.on('error', (error) => (this.#failure = error));
    this.ended = new Promise((resolve) => child.once('close', resolve));
    endWithThisProcess(child);
    const onLine = typeof output === 'function' ? output : (line: string) => this.#keep(line);
    for (const input of [child.stdout, child.stderr])
      if (input) createInterface({ input }).on('line', onLine);
  }

  /** Throws if the program could not be started. */
  get pid(): number {
    if (this.#failure !== null) throw this.#failure;
    return this.#child.pid ?? 0;
  }

  get running(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** Sends the signal, and waits until the program has ended. */
  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    this.signal(signal);
    await this.ended;
  }

  /** Sends SIGTERM, and SIGKILL if it has not ended after `timeoutMs`. */
  async stop(timeoutMs = 8_000): Promise<void> {
    const timer = setTimeout(() => this.signal('SIGKILL'), timeoutMs);
    await this.kill('SIGTERM');
    clearTimeout(timer);
  }

  #keep(line: string): void {
    if (line !== '' && this.lines.push(line) > linesKept) this.lines.shift();
  }
}
