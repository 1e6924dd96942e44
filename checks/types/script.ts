/** Runs a program, and judges it by its exit code. */
import type { SpawnResult } from '../../proto/runtime/host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { formatDuration } from '../../proto/time/duration.ts';
import { openFileErrors } from '../open-file-limits.ts';
import { OutputBuffer, textOf } from '../output-buffer.ts';
import { parsePerfdata, perfdataBytesMax } from '../perfdata.ts';
import { exitStatus, needsStdout } from '../script/exit-status.ts';
import type { Sandbox, SandboxResult } from '../script/sandbox.ts';
import {
  hasCheckedNothing,
  reportsOwnFailure,
  reportsUnknown,
  restrictionAdvice,
} from '../script/script-advice.ts';
import { type CheckResult, type CheckType, cannotCheck, critical, withCause } from './check-type.ts';

export function scriptCheck(sandbox: Sandbox): CheckType<SpecOf<'script'>> {
  return {
    async run(spec, context) {
      // Capture more output than the check keeps, so that metrics in a long output are not cut off.
      const outputBytesMax = Math.max(context.outputBytesMax, perfdataBytesMax);
      // One pipe keeps the order of the lines, so the streams get two only if the status depends on them.
      const request = { ...spec, separatesStreams: needsStdout(spec) };
      const run = await sandbox.run(request, { ...context, outputBytesMax });
      if (!run.ok) return notStarted(run.reason);
      return resultOf(run, truncate(run.result, context.outputBytesMax), context.timeoutMs, spec);
    },
  };
}

function notStarted(reason: string): CheckResult {
  return withCause(cannotCheck(reason), { kind: 'not-started' });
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
    return notStarted(advice || `fork/exec ${argv[0]}: ${startErrors[startError] ?? startError}`);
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
  const stdout = result.stdout === undefined ? '' : textOf(result.stdout);
  const status = isUnchecked ? 'critical' : exitStatus(exitCode, { stdout, output: whole }, spec);
  return {
    status,
    ...(isOwnFailure && { cannotCheck: true }),
    ...(!isOwnFailure && reportsUnknown(exitCode, whole) && { cannotCheck: true, mayBeTargetFault: true }),
    output: [advice, text, restrictionAdvice(whole)].filter((part) => part !== '').join('\n'),
    metrics: parsePerfdata(whole),
    details,
  };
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
