/** A child process of the demo or of an end-to-end test. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';

/** Number of output lines that are kept for error messages. */
const linesKept = 200;

export class ManagedProcess {
  readonly name: string;
  readonly args: readonly string[];
  /** The newest lines of stdout and stderr, oldest first. */
  readonly lines: string[] = [];
  readonly #child: ChildProcess;
  readonly #ended: Promise<number | null>;

  /** Starts `node` with these arguments. */
  constructor(name: string, args: readonly string[], env: Readonly<Record<string, string>> = {}) {
    this.name = name;
    this.args = args;
    this.#child = spawn(process.execPath, args, {
      env: { ...process.env, ...env },
      stdio: ['pipe', 'pipe', 'pipe'],
    });
    this.#ended = once(this.#child, 'close').then(() => this.#child.exitCode);
    // Writing to a child that has exited must not end the demo.
    this.#child.stdin?.on('error', () => {});
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream?.setEncoding('utf8').on('data', (text: string) => this.#keep(text));
    }
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  get running(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** Resolves with the exit code, or with null if a signal killed the process. */
  get ended(): Promise<number | null> {
    return this.#ended;
  }

  signal(signal: NodeJS.Signals): void {
    if (this.running) this.#child.kill(signal);
  }

  /** Sends SIGKILL and waits until it has exited. */
  async kill(): Promise<void> {
    this.signal('SIGKILL');
    await this.#ended;
  }

  /** Sends SIGTERM, and SIGKILL if it has not exited after `timeoutMs`. */
  async stop(timeoutMs = 8_000): Promise<void> {
    this.signal('SIGTERM');
    const timer = setTimeout(() => this.signal('SIGKILL'), timeoutMs);
    await this.#ended;
    clearTimeout(timer);
  }

  #keep(text: string): void {
    this.lines.push(...text.split('\n').filter((line) => line !== ''));
    if (this.lines.length > linesKept) this.lines.splice(0, this.lines.length - linesKept);
  }
}
