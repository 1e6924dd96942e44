/** Runs a program, and judges it by its exit code. */
import type { SpawnResult } from '../../proto/runtime/host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { formatDuration } from '../../proto/time/duration.ts';
import { openFileErrors } from '../open-file-limits.ts';
import { OutputBuffer, textOf } from '../output-buffer.ts';
import { parsePerfdata, perfdataBytesMax } from '../perfdata.ts';
import type { Sandbox, SandboxResult } from '../script/sandbox.ts';
import {
  hasCheckedNothing,
  reportsOwnFailure,
  reportsUnknown,
  restrictionAdvice,
} from '../script/script-advice.ts';
import type { ResultStatus } from '../status-machine.ts';
import { type CheckResult, type CheckType, cannotCheck, critical } from './check-type.ts';

export function scriptCheck(sandbox: Sandbox): CheckType<SpecOf<'script'>> {
  return {
    async run(spec, context) {
      // Capture more output than the check keeps, so that metrics in a long output are not cut off.
      const outputBytesMax = Math.max(context.outputBytesMax, perfdataBytesMax);
      const run = await sandbox.run(spec, { ...context, outputBytesMax });
      if (!run.ok) return cannotCheck(run.reason);
      return resultOf(run, truncate(run.result, context.outputBytesMax), context.timeoutMs, spec);
    },
  };
}

function truncate({ output, outputBytes }: SpawnResult, bytesMax: number): string {
  if (outputBytes <= bytesMax || bytesMax >= perfdataBytesMax) return textOf(output);
  const buffer = new OutputBuffer(bytesMax);
  buffer.push(output);
  return textOf(buffer.bytes(outputBytes));
}

function resultOf(
  { result, argv, advice }: Extract<SandboxResult, { ok: true }>,
  output: string,
  timeoutMs: number,
  spec: SpecOf<'script'>,
): CheckResult {
  const { exitCode, signal, timedOut, startError, durationMs, outputBytes, leftProcesses = false } = result;
  if (startError !== undefined) {
    return cannotCheck(advice || `fork/exec ${argv[0]}: ${startErrors[startError] ?? startError}`);
  }
  const details = { exitCode, signal, timedOut, durationMs, outputBytes, leftProcesses };
  if (timedOut) {
    const cause = advice === '' ? '' : `: ${advice}`;
    return critical(`Timed out (${formatDuration(timeoutMs)}) running check${cause}\n\n${output}`, {
      details,
    });
  }
  const text = output === '' && signal !== null ? `Killed by ${signal}` : output;
  const whole = textOf(result.output);
  const isUnchecked = hasCheckedNothing(exitCode, whole);
  const isOwnFailure = isUnchecked || advice !== '' || reportsOwnFailure(exitCode, whole);
  const status = isUnchecked ? 'critical' : exitStatus(exitCode, whole, spec);
  return {
    status,
    ...(isOwnFailure && { cannotCheck: true }),
    ...(!isOwnFailure && reportsUnknown(exitCode, whole) && { cannotCheck: true, mayBeTargetFault: true }),
    output: [advice, text, restrictionAdvice(whole)].filter((part) => part !== '').join('\n'),
    metrics: parsePerfdata(whole),
    details,
  };
}

/** A program, or a single command of a shell, in the folder where Debian, Red Hat, SUSE, Arch or Nagios itself installs plugins. */
const pluginPath = /^\S*\/(?:nagios\/(?:plugins|libexec)|monitoring-plugins)\/[^;&|\n]+$/;

/**
 * Maps an exit code to a status. `exitCode` is null if the program was killed by a signal. Most programs exit
 * with 1 when they fail, so that code is a warning only if the program follows the convention of Nagios.
 */
export function exitStatus(
  exitCode: number | null,
  output: string,
  { args, warningExitCodes }: Pick<SpecOf<'script' | 'docker'>, 'args' | 'warningExitCodes'>,
): ResultStatus {
  if (exitCode === 0) return 'passing';
  if (warningExitCodes) return warningExitCodes.some((code) => code === exitCode) ? 'warning' : 'critical';
  // Some plugins leave out the word, as check_smtp does after a wrong greeting.
  const isPlugin = /^.*\bWARNING\b/.test(output.trimStart()) || args.some((arg) => pluginPath.test(arg));
  // Python may have logged a WARNING before it crashed.
  const hasCrashed = output.includes('Traceback (most recent call last):');
  return exitCode === 1 && isPlugin && !hasCrashed ? 'warning' : 'critical';
}

const startErrors: Readonly<Record<string, string>> = {
  // ENOENT cannot mean the program itself, because the sandbox has already found that file.
  ENOENT: 'no such file or directory (its interpreter, or the folder to run in)',
  EACCES: 'permission denied',
  EPERM: 'operation not permitted',
  ENOEXEC: 'exec format error',
  E2BIG: 'argument list too long',
  EAGAIN: 'resource temporarily unavailable',
  ENOMEM: 'cannot allocate memory',
  ...openFileErrors,
};
