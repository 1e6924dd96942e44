/**
 * Explains errors of scripts that the system or the shell reports in a misleading way, such as "no such file"
 * for an existing script.
 */
import { posix } from 'node:path';
import type { HostFacts } from '../../proto/runtime/check-host.ts';
import type { SpawnResult } from '../../proto/runtime/host.ts';
import { interpreterOf, interpreters, nullIfUnusable } from './verify-program.ts';

type AdviceFacts = Pick<HostFacts, 'file' | 'firstLine'>;

const shells = /^(?:sh|bash|dash|ash|zsh|ksh)$/;
/** Exit code with which a shell reports that a command, or the interpreter of a script, does not exist. */
const notFound = 127;
/** Exit codes with which a shell or `env` reports that it could not run a command. */
const notRun = [126, notFound];
/** Exit code with which a shell reports a syntax error. Nagios plugins use the same code for "critical". */
const shellError = 2;
const sudoRefusal =
  /^sudo: .*(?:no new privileges|is required|command not found|must have a tty|effective uid is not 0|unable to execute)|^Sorry, user \S+ (?:is not allowed to execute|may not run sudo)|^\S+ is not in the sudoers file/m;
const journalRefusal =
  /^(?:No journal files were opened due to insufficient permissions|Hint: You are currently not seeing messages from other users and the system)\./m;

/**
 * Returns a one-line explanation of why a script did not run, or '' if there is nothing to explain. It may
 * read the first line of the program, or of the script in its first argument.
 */
export async function scriptAdvice(
  argv: readonly string[],
  cwd: string,
  { startError, exitCode }: Pick<SpawnResult, 'startError' | 'exitCode'>,
  facts: AdviceFacts,
): Promise<string> {
  if (startError === undefined && (exitCode === 0 || exitCode === null)) return '';
  if (startError === 'ENOENT' && !(await exists(cwd, facts))) return `the folder ${cwd} (cwd) does not exist`;
  const name = posix.basename(argv[0]!);
  const script = interpreters.test(name) && !argv[1]?.startsWith('-') ? argv[1] : undefined;
  const isUnknownCommand = shells.test(name) && argv[1] === '-c' && exitCode === notFound;
  const file = isUnknownCommand ? /^[\w.-]+\/[\w./-]+(?=\s|$)/.exec(argv[2] ?? '')?.[0] : script;
  if (file !== undefined && !(await exists(posix.resolve(cwd, file), facts))) {
    return `there is no ${file} in ${cwd}: use the absolute path, or set cwd`;
  }
  const isNotRun = startError !== undefined || notRun.includes(exitCode!);
  if (!isNotRun && !(shells.test(name) && exitCode === shellError)) return '';
  // Some programs are started by a shell (see `setupSteps` in spawner.ts), which reports ENOENT as an exit
  // code.
  const error = script === undefined && exitCode === notFound ? 'ENOENT' : startError;
  return adviceForFile(posix.resolve(cwd, script ?? argv[0]!), error, facts);
}

async function adviceForFile(
  path: string,
  startError: string | undefined,
  facts: AdviceFacts,
): Promise<string> {
  const line = await facts.firstLine(path).catch(() => '');
  if (line.endsWith('\r')) {
    return `${path} has Windows line ends: convert it with sed -i 's/\\r$//' ${path}`;
  }
  const interpreter = interpreterOf(line);
  if (startError !== 'ENOENT' || interpreter === undefined || (await exists(interpreter, facts))) return '';
  return `${path} needs ${interpreter}, which does not exist: install it, or change the first line of the script`;
}

async function exists(path: string, facts: AdviceFacts): Promise<boolean> {
  return (await facts.file(path).catch(nullIfUnusable)) !== null;
}

/**
 * Whether the script failed before it checked anything, although its exit code looks like a normal result.
 * `sudo` exits with 1 when it refuses to run a command, and check_log 2.3.3 exits with 0 when it cannot
 * write. A search of the journal finds no errors if it may not read the journal.
 */
export function hasCheckedNothing(exitCode: number | null, output: string): boolean {
  if (journalRefusal.test(output)) return true;
  if (exitCode === 1) return sudoRefusal.test(output);
  return exitCode === 0 && /check_log: .{1,4096}: (?:Read-only file system|Permission denied)$/m.test(output);
}

/** Exit code with which a Nagios plugin reports the state UNKNOWN. */
const pluginUnknown = 3;

/**
 * Whether a script's result means that the script itself could not work, and not that the checked service is
 * down. That is the case if a shell did not find or could not run a command, or if a Nagios plugin lacks a
 * privilege.
 */
export function reportsOwnFailure(exitCode: number | null, output: string): boolean {
  if (exitCode === pluginUnknown) return output.includes('Operation not permitted');
  return exitCode !== null && notRun.includes(exitCode);
}

/**
 * Whether a Nagios plugin reports UNKNOWN, which can be a fault of this host or of the checked service.
 *
 * The exit code 3 alone is not enough, because other programs use it for ordinary failures. A usage text is
 * not enough either: check_ping prints its usage when the name of its target is gone from DNS.
 */
export function reportsUnknown(exitCode: number | null, output: string): boolean {
  return exitCode === pluginUnknown && /\bUNKNOWN\b/.test(output);
}

/**
 * Returns a one-line hint if the output suggests that the restrictions of rollcall's systemd service blocked
 * the script, or '' otherwise.
 */
export function restrictionAdvice(output: string): string {
  if (journalRefusal.test(output))
    return "journalctl needs the group systemd-journal: for rollcall's systemd service, run `sudo systemctl edit rollcall` and add SupplementaryGroups=systemd-journal";
  if (output.includes('"no new privileges"')) {
    return "rollcall's systemd service does not allow sudo without a drop-in (docs/how-to/install.md, Scripts with sudo)";
  }
  // Ignore "Read-only file system" when the message comes from sudo, which still works when it cannot write
  // its own files in /run.
  return /^(?!sudo: ).*: Read-only file system/m.test(output)
    ? "under rollcall's systemd service, scripts can write only to /tmp, /var/tmp and the data directory: add other folders to ReadWritePaths"
    : '';
}
