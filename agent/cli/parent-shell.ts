/**
 * Runs a user's command so that its true exit status is known. Node.js reports death by a real-time signal as
 * exit code 0. So the command is the child of a shell, which exits with 128 plus the number of any signal
 * that has ended the command.
 */
import { type ChildProcess, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import { outliveSignals } from '../../checks/host/process/script-shell.ts';

/**
 * Shell code that exits with a plain message if the program `$1` is missing or not executable. The shell's own
 * message would have a line number and the word "exec".
 */
export const requireProgram = [
  `refuse() { printf 'rollcall: %s: %s\\n' "$1" "$2" >&2; exit "$3"; }`,
  `case $1 in */*) [ -e "$1" ] ;; *) command -v -- "$1" >/dev/null ;; esac || refuse "$1" 'command not found' 127`,
  `case $1 in */*) [ -f "$1" ] && [ -x "$1" ] ;; esac || refuse "$1" 'Permission denied' 126`,
].join('; ');

/** Returns why the program cannot be started, or ''. */
export function findProgramError(program: string): string {
  const { stderr } = spawnSync('/bin/sh', ['-c', requireProgram, 'rollcall', program], { encoding: 'utf8' });
  return (stderr ?? '').replace('rollcall: ', '').trim();
}

/**
 * The shell's own standard error is discarded, because it would print words such as "Terminated". Without
 * `exit`, the shell could replace itself with the command.
 */
const script = `${requireProgram}; ${outliveSignals}; exec 9>&2 2>/dev/null; (exec "$@" 2>&9 9>&-); exit $?`;

/**
 * Returns the arguments with which `/bin/sh` runs `argv`. If the program cannot be started, the shell says
 * why and exits with 126 or 127.
 */
export function parentShellArgs(argv: readonly string[]): string[] {
  return ['-c', script, 'rollcall', ...argv];
}

/** Returns the exit status for a process ended by a signal: 128 plus the signal's number, as in shells. */
export function statusOfSignal(name: NodeJS.Signals): number {
  return 128 + constants.signals[name];
}

/**
 * Resolves with the exit status of a shell that was just spawned. Rejects with the error of the system if the
 * shell did not start.
 */
export async function exitStatusOf(shell: ChildProcess): Promise<number> {
  const [code, signal] = await once(shell, 'exit');
  return code ?? statusOfSignal(signal);
}
