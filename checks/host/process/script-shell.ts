/**
 * Runs a user's script as the child of a shell, because Node.js reports death by a real-time signal as exit
 * code 0. The script writes all its output to standard output, so that standard error belongs to the shell.
 */
import { constants } from 'node:os';
import type { SpawnRequest, SpawnResult } from '../../../proto/runtime/host.ts';

export type Command = Pick<SpawnRequest, 'argv' | 'env'>;

const lastSignal = 64;
const realTimeSignals = Array.from({ length: 31 }, (_, index) => lastSignal - index);

/**
 * Lets a shell outlive the signals for its process group, which its child may handle. With `command`, the
 * shell continues on a system without real-time signals.
 */
export const outliveSignals = `command trap : HUP INT QUIT ABRT USR1 USR2 ALRM TERM ${realTimeSignals.join(' ')} 2>/dev/null`;

/** The shell begins its error messages with this name, which tells them apart from a script's output. */
const shellName = 'rollcall-sh';

/** Whether a shell passes on all these variables. dash drops names such as `app.mode`. */
export function shellKeeps(env: Readonly<Record<string, string>>): boolean {
  return Object.keys(env).every((name) => /^[A-Za-z_]\w*$/.test(name));
}

/**
 * Returns a command that runs the shell code `start`, with `argv` as its arguments, in a child of the shell.
 * The shell first waits for a line on its standard error, which is a socket, so that the caller can set the
 * priority that the child inherits.
 */
export function scriptShell(start: string, { argv, env }: Command): Command {
  const code = [
    'read -r _ <&2',
    `unset ROLLCALL_SH${'PWD' in env ? '' : ' PWD'}`,
    `set -- ${argv.map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(' ')}`,
    outliveSignals,
    `(exec 2>&1; ${start})`,
    'exit $?',
  ].join('; ');
  // The arguments must not be in the shell's command line. A check such as `pgrep -f worker` would find the
  // shell, and always pass.
  return { argv: ['/bin/sh', '-c', 'eval "$ROLLCALL_SH"', shellName], env: { ...env, ROLLCALL_SH: code } };
}

/**
 * Converts the result of the shell to that of its script. A shell exits with 137 both after `exit 137` and
 * after SIGKILL, but only after a signal does it write a message, which `hasMessage` tells. bash writes none
 * for a signal that it traps, so there the failure keeps its exit code.
 */
export function resultOfScript(shell: SpawnResult, hasMessage: boolean): SpawnResult {
  const startError = startErrorOf(shell);
  if (startError !== undefined)
    return { ...shell, exitCode: null, startError, output: new Uint8Array(), outputBytes: 0 };
  const number = (shell.exitCode ?? 0) - 128;
  if (number < 1 || number > lastSignal) return shell;
  const signal = Object.entries(constants.signals).find(([, each]) => each === number)?.[0];
  // Shells write no message for these two signals.
  const isKilled = hasMessage || signal === 'SIGINT' || signal === 'SIGPIPE';
  return isKilled ? { ...shell, exitCode: null, signal: signal ?? `signal ${number}` } : shell;
}

/** Names the two usual reasons why a script did not start. For others, the shell's message remains. */
function startErrorOf({ exitCode, output }: SpawnResult): string | undefined {
  if (exitCode !== 126 && exitCode !== 127) return undefined;
  const text = new TextDecoder().decode(output);
  if (!text.startsWith(`${shellName}: `)) return undefined;
  if (exitCode === 127) return 'ENOENT';
  return text.includes('Permission denied') ? 'EACCES' : undefined;
}
