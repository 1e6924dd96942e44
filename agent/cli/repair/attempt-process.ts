/** Starts `attempt-main.ts` so that it, and all that it starts, outlives `rollcall repair`. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { promisify } from 'node:util';
import { programFiles } from '../../program-files.ts';
import type { Io } from '../terminal.ts';
import type { RepairOptions } from './agent-requests.ts';

export interface Attempt {
  readonly check: string;
  readonly argv: readonly string[];
  readonly options: RepairOptions;
  readonly ownAddress: string | undefined;
  /** What the agent calls this attempt. */
  readonly id: number;
  /** For the standard input of the command. */
  readonly input: object;
}

export interface AttemptProcess {
  readonly child: ChildProcess;
  /** Whether it had to stay in the systemd unit of this process, whose stop may kill it. */
  readonly isInOwnUnit: boolean;
}

/** Rejects with the error of the system if the process cannot be started. */
export async function startAttempt(attempt: Attempt, io: Io): Promise<AttemptProcess> {
  const { env } = io;
  const isInUnit = Boolean(env.INVOCATION_ID);
  const scope = isInUnit ? await scopeCommand(attempt.check) : [];
  const [program, ...words] = [...scope, process.execPath, programFiles.repairAttempt];
  // With a session of its own, it gets neither Ctrl-C nor the hangup of the terminal.
  const child = spawn(program!, words, { stdio: ['pipe', 'pipe', process.stdout.fd], env, detached: true });
  await once(child, 'spawn');
  // The journal would list its own lines under its scope, and not under the unit of this process.
  child.stdout!.setEncoding('utf8').on('data', (text: string) => io.print(text).catch(() => {}));
  // Not as an argument, which everybody could read, because the options may have a token.
  await new Promise<void>((resolve) =>
    child.stdin!.on('error', () => resolve()).end(JSON.stringify(attempt), resolve),
  );
  return { child, isInOwnUnit: isInUnit && scope.length === 0 };
}

/**
 * systemd kills what is left in a unit when the unit stops. Returns the words that run a program in a scope of
 * its own instead, or [] if systemd does not allow that.
 */
async function scopeCommand(check: string): Promise<string[]> {
  const words = [
    ...(process.getuid?.() === 0 ? [] : ['--user']),
    ...['--scope', '--quiet', '--collect', '--no-ask-password'],
    `--description=Started by rollcall repair of ${check.replaceAll('%', '')}`,
  ];
  return promisify(execFile)('systemd-run', [...words, 'true'], { timeout: 10_000 }).then(
    () => ['systemd-run', ...words],
    () => [],
  );
}
