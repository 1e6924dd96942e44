import { isRecord } from '../encoding/type-guards.ts';
import type { HealthEvent } from '../schema/event.ts';
import { readOutput } from './check-output.ts';
import { jobCauseIn } from './event-output.ts';

const pastTense: Readonly<Record<string, string>> = {
  'job-not-run': 'did not run',
  'job-not-finished': 'did not finish',
  'job-failed': 'failed',
};

/** Words a change of a cron job's check in the past tense, such as `did not run`. Otherwise returns ''. */
export function jobChange({ Check, To, Output }: HealthEvent, checkName: string): string {
  if (Check !== 'run' || checkName !== 'Cron job') return '';
  if (To === 'critical') return pastTense[jobCauseIn(Output)?.kind ?? ''] ?? 'had a problem';
  return To === 'passing' ? 'succeeded' : '';
}

/** Returns `went down` or `recovered` if that describes a change of a target's check, and otherwise ''. */
export function targetChange({ From, To, Output, Evidence }: HealthEvent): string {
  if (!isRecord(Evidence) || !('Agents' in Evidence)) return '';
  if (To === 'critical' && readOutput(Output).meansDown) return 'went down';
  return From === 'critical' && To === 'passing' ? 'recovered' : '';
}
