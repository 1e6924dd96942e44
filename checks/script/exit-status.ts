/** Maps the exit code of a script, or of a program in a container, to a status. */
import type { SpecOf } from '../../proto/schema/definitions.ts';
import type { ResultStatus } from '../status-machine.ts';

/** A program, or a single command of a shell, in the folder where Debian, Red Hat, SUSE, Arch or Nagios itself installs plugins. */
const pluginPath = /^\S*\/(?:nagios\/(?:plugins|libexec)|monitoring-plugins)\/[^;&|\n]+$/;

type Program = Pick<SpecOf<'script' | 'docker'>, 'args' | 'warningExitCodes'>;

/** Whether the status can depend on what the program writes to standard output. */
export function needsStdout({ args, warningExitCodes }: Program): boolean {
  return warningExitCodes === undefined && !isInPluginFolder(args);
}

function isInPluginFolder(args: Program['args']): boolean {
  return args.some((arg) => pluginPath.test(arg));
}

/**
 * `exitCode` is null if the program was killed by a signal, and `output` has both streams. Most programs exit
 * with 1 when they fail, so that code is a warning only if the program follows the convention of Nagios.
 */
export function exitStatus(
  exitCode: number | null,
  { stdout, output }: { readonly stdout: string; readonly output: string },
  { args, warningExitCodes }: Program,
): ResultStatus {
  if (exitCode === 0) return 'passing';
  if (warningExitCodes) return warningExitCodes.some((code) => code === exitCode) ? 'warning' : 'critical';
  // Standard error does not count: apt, gpg, psql and Java print unrelated warnings there before they fail.
  const saysWarning = /^.*\bWARNING\b/.test(stdout.trimStart());
  // Some plugins leave out the word, as check_smtp does after a wrong greeting.
  const isPlugin = saysWarning || isInPluginFolder(args);
  // Python may have logged a WARNING before it crashed.
  const hasCrashed = output.includes('Traceback (most recent call last):');
  return exitCode === 1 && isPlugin && !hasCrashed ? 'warning' : 'critical';
}
