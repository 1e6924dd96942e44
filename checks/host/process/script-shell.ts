/**
 * The code for the shell that is the parent of a user's script. Scripts have such a parent because Node.js
 * reports death by a real-time signal as exit code 0, and because a shell forks much faster than the agent.
 *
 * | descriptor of the shell | use |
 * | --- | --- |
 * | 0 | the code. In the shell's arguments, a check such as `pgrep -f worker` would find itself, and always pass |
 * | 1 and 2 | `startMark`, the shell's message if a signal killed the script, and then `endMark` |
 * | 3 | the input of the script, if it has any |
 * | 4 | all output of the script. The shell gets it as descriptor 1, and moves it. A shell for many scripts has only the reading end, so that the pipe ends with each script that leaves no writer behind |
 * | 5 | with `separatesStreams`, the script's standard error, which is then not in descriptor 4 |
 */
import { constants } from 'node:os';
import { posix } from 'node:path';
import type { SpawnRequest, SpawnResult } from '../../../proto/runtime/host.ts';
import type { Exit } from './process-group.ts';

const lastSignal = 64;
const realTimeSignals = Array.from({ length: 31 }, (_, index) => lastSignal - index);
const groupSignals = `HUP INT QUIT ABRT USR1 USR2 ALRM TERM ${realTimeSignals.join(' ')}`;

/**
 * Lets a shell outlive the signals for its process group, which its child may handle. With `command`, the
 * shell continues on a system without real-time signals.
 */
export const outliveSignals = `command trap : ${groupSignals} 2>/dev/null`;

/**
 * The shell begins its error messages with this name, which tells them apart from a script's output. bash and
 * BusyBox choose their behavior by the part after the slash.
 */
export const shellName = 'rollcall/sh';

/** The marks begin with a null byte, because the message of bash quotes the script's arguments. */
export const startMark = '\0started\n';
export const endMark = /\0(\d+)\n/;

/**
 * The first code for each shell. It starts a watchdog process, which waits for a line on descriptor 2, a
 * socket. If the socket closes instead, the agent has died, and the watchdog kills the script and the shell.
 * The script may have a process group of its own, as under `timeout`.
 */
export const firstCode = `command trap '' ${groupSignals} 2>/dev/null
{ read -r _ || {
  read -r children </proc/$$/task/$$/children
  for child in $children; do kill -9 "-$child"; done
  kill -9 0
}; } <&2 >/dev/null 2>&1 3<&- 5<&- &
${outliveSignals}
exec 4>&1 >&2
`;

/** Whether a shell passes on all arguments and variables. dash drops null bytes, and names such as `app.mode`. */
export function shellKeeps({ argv, env, cwd = '' }: SpawnRequest): boolean {
  const hasNullByte = [cwd, ...argv, ...Object.values(env)].some((text) => text.includes('\0'));
  return !hasNullByte && Object.keys(env).every((name) => /^[A-Za-z_]\w*$/.test(name));
}

/** Code that runs `steps` and the script, for a shell that was started with the script's folder and variables. */
export function ownShellCode(request: SpawnRequest, steps: readonly string[]): string {
  return scriptCode('PWD' in request.env ? ':' : 'unset PWD', request, steps);
}

/** Like `ownShellCode`, for a shell that has no variables and runs many scripts. `$!` is its watchdog. */
export function sharedShellCode(request: SpawnRequest, steps: readonly string[]): string {
  const preparation = [
    'kill -0 $!',
    ...(request.mayHang ? [] : [changeFolder(request.cwd ?? '.')]),
    ...(request.isSystemTool ? [] : ['exec 4>/proc/self/fd/4']),
    ...(request.separatesStreams ? ['exec 5>/proc/self/fd/5'] : []),
    'unset PWD OLDPWD',
    ...Object.entries(request.env).map(([name, value]) => `export ${name}=${quote(value)}`),
  ];
  return scriptCode(preparation.join(' && '), request, steps);
}

/** Everything happens in a subshell, so that nothing remains for the next script. */
function scriptCode(
  preparation: string,
  { argv, input, separatesStreams }: SpawnRequest,
  steps: readonly string[],
): string {
  const commands = [
    preparation,
    "printf '\\0started\\n'",
    `exec >&4 2>&${separatesStreams ? 5 : 4} 4>&- 5>&- ${input === undefined ? '</dev/null' : '<&3'} 3<&-`,
    ...steps,
    `exec ${argv.map(quote).join(' ')}`,
  ];
  return `(${commands.join(' && ')}); printf '\\0%d\\n' $?\n`;
}

/** Returns a `cd` command. A relative path begins at the agent's working directory. */
export function changeFolder(path: string): string {
  return `cd -P ${quote(posix.isAbsolute(path) ? path : `${process.cwd()}/${path}`)}`;
}

function quote(word: string): string {
  return `'${word.replaceAll("'", "'\\''")}'`;
}

/**
 * Converts the status that the shell reports for a script. It is 137 both after `exit 137` and after SIGKILL,
 * but only after a signal does the shell write a message, which `hasMessage` tells. bash writes none for a
 * signal that it traps, so there the failure keeps its exit code.
 */
export function exitOfScript(status: number, hasMessage: boolean): Exit {
  const exit = { exitCode: status, signal: null };
  const number = status - 128;
  if (number < 1 || number > lastSignal) return exit;
  const signal = Object.entries(constants.signals).find(([, each]) => each === number)?.[0];
  // Shells write no message for these two signals.
  const isKilled = hasMessage || signal === 'SIGINT' || signal === 'SIGPIPE';
  return isKilled ? { exitCode: null, signal: signal ?? `signal ${number}` } : exit;
}

/** Replaces the shell's message that it could not start the script with the error that Node.js would report. */
export function withStartError(result: SpawnResult): SpawnResult {
  const startError = startErrorOf(result);
  if (startError === undefined) return result;
  return { ...result, exitCode: null, startError, output: new Uint8Array(), outputBytes: 0 };
}

/** Names the usual reasons why a script did not start. For others, the shell's message remains. */
function startErrorOf({ exitCode, output }: SpawnResult): string | undefined {
  if (exitCode !== 1 && exitCode !== 126 && exitCode !== 127) return undefined;
  const text = new TextDecoder().decode(output);
  if (!text.startsWith(`${shellName}: `)) return undefined;
  // bash 3.2, the shell of macOS, exits with 1 if an interpreter is missing, and with 126 if a program is.
  if (exitCode === 1 && !text.includes('bad interpreter')) return undefined;
  if (exitCode === 127 || text.includes('No such file or directory')) return 'ENOENT';
  if (text.includes('Operation not permitted')) return 'EPERM';
  return text.includes('Permission denied') ? 'EACCES' : undefined;
}
