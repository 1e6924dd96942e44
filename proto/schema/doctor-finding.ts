import { plainMessage } from '../wording/plain-words.ts';
/** One result of `rollcall doctor`, as the HTTP API returns it. */
export interface Finding {
  /** What was examined, such as `disk`. */
  readonly Subject: string;
  readonly Status: 'passing' | 'warning' | 'critical' | 'skipped';
  readonly Message: string;
  /** What the operator should do, or '' if there is no advice. */
  readonly Advice: string;
}

export interface Diagnosis {
  readonly Node: string;
  readonly Findings: readonly Finding[];
}

export type Result = Omit<Finding, 'Subject'>;

function result(Status: Result['Status'], message: string, Advice = ''): Result {
  return { Status, Message: plainMessage(message), Advice };
}

export const passing = (message: string): Result => result('passing', message);
export const skipped = (message: string): Result => result('skipped', message);
export const warning = (message: string, advice: string): Result => result('warning', message, advice);
export const critical = (message: string, advice: string): Result => result('critical', message, advice);

/** Returns `problems`, or one passing result with `message` if that list is empty. */
export function orPassing(problems: readonly Result[], message: string): readonly Result[] {
  return problems.length > 0 ? problems : [passing(message)];
}

/** Code of a system error, such as `EACCES`. */
export function codeOf(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? String(error);
}
