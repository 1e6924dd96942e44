/** The driver's side of a process of `agents-main.ts`. */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { endWithThisProcess } from '../../launcher/program.ts';
import type { FromProcess, ToProcess, Usage } from './messages.ts';

export class AgentsProcess {
  readonly name: string;
  /** Names of its agents. */
  readonly nodes: string[] = [];
  /** Of a server, since the last sample. */
  readonly usages: Usage[] = [];
  isLeader = false;
  /** It receives messages. */
  isRunning = false;
  readonly #configFile: string;
  readonly #nodeFlags: string[];
  readonly #onMessage: (message: FromProcess) => void;
  #child: ChildProcess | undefined;

  constructor(
    name: string,
    configFile: string,
    nodeFlags: string[],
    onMessage: (message: FromProcess) => void,
  ) {
    this.name = name;
    this.#configFile = configFile;
    this.#nodeFlags = nodeFlags;
    this.#onMessage = onMessage;
  }

  get pid(): number {
    return this.#child?.pid ?? 0;
  }

  /** Also after SIGKILL. */
  async start(): Promise<void> {
    const child = fork(new URL('agents-main.ts', import.meta.url), [this.#configFile], {
      execArgv: this.#nodeFlags,
    });
    this.#child = child;
    endWithThisProcess(child);
    child.on('exit', (code, signal) => {
      if (this.#child !== child || !this.isRunning) return;
      this.isRunning = false;
      console.log(`${this.name} ended unexpectedly: ${signal ?? code}`);
      process.exitCode = 1;
    });
    child.on('message', (message: FromProcess) => {
      if (message.kind !== 'usage') return this.#onMessage(message);
      this.usages.push(message.usage);
      this.isLeader = message.usage.isLeader;
    });
    await once(child, 'message', { signal: AbortSignal.timeout(120_000) });
    this.isRunning = true;
  }

  send(message: ToProcess): void {
    // The callback takes the error if the process has just ended.
    if (this.isRunning) this.#child!.send(message, () => {});
  }

  /** After SIGSTOP its connections stay open and silent, like those of hosts without power. */
  end(signal: 'SIGKILL' | 'SIGSTOP'): void {
    this.isRunning = false;
    this.isLeader = false;
    this.#child?.kill(signal);
  }
}
