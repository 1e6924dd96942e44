/**
 * Runs a program for one event after the other, with the event as JSON on standard input. Node.js needs several
 * times as long as a shell to start a process, so one shell starts the program for all events that follow each
 * other without a pause. That shell also gives it a real pipe, and knows its exit status after a real-time signal.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { outliveSignals } from '../../../checks/host/process/script-shell.ts';
import { messageOf } from '../../../proto/errors.ts';
import { escapeControlChars } from '../../../proto/text/control-chars.ts';
import type { AttemptResult } from '../../api/client/retries.ts';
import { requireProgram } from '../parent-shell.ts';

/** Reads four lines for each event from descriptor 3, and answers with the exit status. */
const script = `${requireProgram}; ${outliveSignals}; exec 9>&2 2>/dev/null
export ROLLCALL_OFFSET ROLLCALL_LOG ROLLCALL_KIND
while { read -r ROLLCALL_OFFSET && read -r ROLLCALL_LOG && read -r ROLLCALL_KIND && read -r rollcall_json; } <&3; do
  printf '%s\\n' "$rollcall_json" | (exec "$@" 2>&9 9>&- 3>&-); echo $? >&3
done`;
const idleMs = 20;

export class EventProgram {
  readonly #argv: readonly string[];
  readonly #timeoutMs: number;
  #shell: ChildProcess | undefined;
  #idle: NodeJS.Timeout | undefined;

  constructor(argv: readonly string[], timeoutMs: number) {
    this.#argv = argv;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * The shell has its own process group, so that the program's children are killed too when it times out or when
   * this process exits. After SIGKILL for this process, the program keeps running. `log` is the id of the event log.
   */
  async run(event: { readonly Kind: string }, log = ''): Promise<AttemptResult> {
    clearTimeout(this.#idle);
    const shell = this.#shell ?? (await this.#start().catch(messageOf));
    if (typeof shell === 'string') return { kind: 'not started', message: `could not be started: ${shell}` };
    const channel = shell.stdio[3] as Socket;
    const kill = () => killGroup(shell.pid!);
    let timer: NodeJS.Timeout | undefined;
    process.once('exit', kill);
    const message = await new Promise<string>((resolve) => {
      const onExit = (code: number | null, signal: string | null) =>
        resolve(
          timer === undefined
            ? `was killed after ${this.#timeoutMs} ms`
            : signal
              ? `was killed by ${signal}`
              : `exited with code ${code}`,
        );
      shell.once('exit', onExit);
      channel.once('data', (status: Buffer) => {
        if (timer === undefined) return;
        shell.off('exit', onExit);
        resolve(Number(status) === 0 ? '' : `exited with code ${Number(status)}`);
      });
      timer = setTimeout(
        () => {
          timer = undefined;
          kill();
        },
        Math.min(this.#timeoutMs, 2 ** 31 - 1),
      );
      // Escape control characters, because the program may print its input to a terminal.
      const json = escapeControlChars(JSON.stringify(event));
      channel.write(`${'Offset' in event ? event.Offset : ''}\n${log}\n${event.Kind}\n${json}\n`);
    });
    clearTimeout(timer);
    process.off('exit', kill);
    // The next shell has another process group, so a later timeout spares what this run has left running.
    this.#idle = setTimeout(() => {
      this.#shell = undefined;
      channel.destroy();
    }, idleMs);
    return message === '' ? { kind: 'ok' } : { kind: 'failed', message };
  }

  async #start(): Promise<ChildProcess> {
    const shell = spawn('/bin/sh', ['-c', script, 'rollcall', ...this.#argv], {
      stdio: ['ignore', 'inherit', 'inherit', 'pipe'],
      detached: true,
    });
    await once(shell, 'spawn');
    shell.stdio[3]!.on('error', () => {});
    this.#shell = shell.once('exit', () => {
      if (this.#shell === shell) this.#shell = undefined;
    });
    return shell;
  }
}

function killGroup(pid: number): void {
  try {
    process.kill(-pid, 'SIGKILL');
  } catch {
    // Ignore the error, which means that the process group has already exited.
  }
}
