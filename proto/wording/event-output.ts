/** Words the `Output` of events for people. An event has no `ResultCause`, so the cause is read from its text. */
import { isAboutProblem } from '../schema/constants.ts';
import type { HealthEvent } from '../schema/event.ts';
import type { ResultCause } from '../schema/result-cause.ts';
import { causeOf, outputText } from './check-output.ts';
import { jobFailure, serviceFailure } from './problem-title.ts';

export function jobCauseIn(output: string): ResultCause | undefined {
  if (output.startsWith('The job was due ')) return { kind: 'job-not-run' };
  if (/^The (?:job|run .*) started at /.test(output)) return { kind: 'job-not-finished' };
  const failed = /^The job failed(?: with exit code (\d+))?/.exec(output);
  return failed ? { kind: 'job-failed', ...(failed[1] && { exitCode: Number(failed[1]) }) } : undefined;
}

export function serviceCauseIn(output: string): ResultCause {
  return { kind: /^.*: [1-9]\d* of \d/.test(output) ? 'too-few-instances' : 'no-instance' };
}

/** Returns the `Output` of an event as people read it. */
export function eventOutputText({
  Kind,
  Node,
  To,
  Output,
}: Pick<HealthEvent, 'Kind' | 'Node' | 'To' | 'Output'>): string {
  if (/^(?:check|service)\./.test(Kind)) return outputText(Output, To === 'critical' || To === 'warning');
  const end = isAboutProblem(Kind) ? Output.indexOf('. ') : -1;
  if (end === -1) return Output;
  const output = Output.slice(end + 2);
  const sentence = Output.slice(0, end)
    .replace(/: Cron job is critical$/, ` ${jobFailure(jobCauseIn(output)).phrase}`)
    .replace(/: service is critical$/, (same) =>
      Node === '' ? ` ${serviceFailure(serviceCauseIn(output))}` : same,
    )
    .replace(/: Cron job /, ' ');
  return `${sentence}. ${causeOf(output)}`;
}
