/** Runs the command of one attempt, so that nothing that it starts depends on this process. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync } from 'node:fs';
import type { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { createPipe } from '../../../checks/host/process/real-pipe.ts';
import { outliveSignals } from '../../../checks/host/process/script-shell.ts';
import { hideOwnSecrets, hideUrlPasswords, redactor } from '../../../proto/secrets/redact.ts';
import { secretsInCheck, secretsInTrace } from '../../../proto/secrets/secrets.ts';
import { escapeControlChars } from '../../../proto/text/control-chars.ts';
import { helperEnv } from '../cron-jobs/job-process.ts';
import { exitStatusOf, requireProgram } from '../parent-shell.ts';
import { type AttemptName, findCommand, killGroup, markedEnv, markScript } from './command-mark.ts';

/** Gives the command its input through a real pipe, with which `/dev/stdin` works. */
const commandScript = `${requireProgram}; ${outliveSignals}; exec 9>&2 2>/dev/null; cat | (exec /bin/sh -c '${markScript}' "$0" "$@" 2>&9 9>&-)`;
/**
 * Copies the output to where `rollcall repair` prints, and to descriptor 3. A service that still has the pipe would die at its
 * next write without a reader. So this goes on reading after both have closed, until the last writer has ended.
 */
const relayScript = `trap '' PIPE; exec 4>&1; { tee /dev/fd/5 5>&1 >&4; cat >/dev/null; } 3>&- | cat >&3`;
/** More than is reported, so that a secret that begins before the reported part is recognized. */
const keptBytesMax = 16 * 1024;
/** How long to wait for the last output if a process that the command has left running keeps the pipe open. */
const lateOutputMs = 500;

export class RunningCommand {
  /** Resolves with the exit status. */
  readonly ended: Promise<number>;
  readonly #name: AttemptName;
  readonly #argv: readonly string[];
  readonly #shell: ChildProcess;
  readonly #outputClosed: Promise<unknown>;
  #last = Buffer.alloc(0);

  private constructor(name: AttemptName, argv: readonly string[], shell: ChildProcess, output: Readable) {
    this.#name = name;
    this.#argv = argv;
    this.#shell = shell;
    this.ended = exitStatusOf(shell);
    this.#outputClosed = once(output, 'close').catch(() => {});
    output.on('data', (chunk: Buffer) => {
      this.#last = Buffer.concat([this.#last, chunk]).subarray(-keptBytesMax);
    });
  }

  /** Rejects with the error of the system if no process can be started. `input` is passed as JSON. */
  static async start(name: AttemptName, argv: readonly string[], input: object): Promise<RunningCommand> {
    const pipe = await createPipe();
    const relay = spawn('/bin/sh', ['-c', relayScript, 'output-relay'], {
      stdio: [pipe?.reader ?? 'pipe', process.stderr.fd, 'ignore', 'pipe'],
      env: helperEnv,
      cwd: '/',
      detached: true,
    });
    await once(relay, 'spawn');
    const output = pipe?.writer ?? relay.stdin!;
    // With its own process group, the command can be killed together with its children.
    const shell = spawn('/bin/sh', ['-c', commandScript, 'rollcall', ...argv], {
      stdio: ['pipe', output, output],
      env: markedEnv(name),
      detached: true,
    });
    await once(shell, 'spawn');
    if (pipe === null) relay.stdin!.destroy();
    else for (const end of [pipe.reader, pipe.writer]) closeSync(end);
    // Escape control characters, because the command may print its input to a terminal.
    shell.stdin!.on('error', () => {}).end(`${escapeControlChars(JSON.stringify(input))}\n`);
    return new RunningCommand(name, argv, shell, relay.stdio[3] as Readable);
  }

  /** Returns the end of what the command has printed, without the secrets that only this process knows. */
  async lastOutput(): Promise<string> {
    await Promise.race([this.#outputClosed, sleep(lateOutputMs)]);
    const printed = this.#last.toString();
    const redact = redactor([
      ...secretsInCheck({ args: this.#argv, env: process.env }),
      ...secretsInTrace(printed),
    ]);
    const isCut = this.#last.length === keptBytesMax;
    return hideUrlPasswords(hideOwnSecrets(redact(printed, isCut ? /^/g : undefined)));
  }

  async kill(): Promise<void> {
    // The command may have a process group of its own, as `timeout` has.
    const command = await findCommand(this.#name);
    if (command !== undefined) killGroup(command.groupId);
    // If the shell has ended meanwhile, its process id may have been used again.
    if (this.#shell.exitCode === null && this.#shell.signalCode === null) killGroup(this.#shell.pid!);
  }
}
