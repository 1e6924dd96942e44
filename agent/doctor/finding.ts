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

export const passing = (Message: string): Result => ({ Status: 'passing', Message, Advice: '' });
export const skipped = (Message: string): Result => ({ Status: 'skipped', Message, Advice: '' });
export const warning = (Message: string, Advice: string): Result => ({ Status: 'warning', Message, Advice });
export const critical = (Message: string, Advice: string): Result => ({
  Status: 'critical',
  Message,
  Advice,
});

/** Returns `problems`, or one passing result with `message` if that list is empty. */
export function orPassing(problems: readonly Result[], message: string): readonly Result[] {
  return problems.length > 0 ? problems : [passing(message)];
}

/** Code of a system error, such as `EACCES`. */
export function codeOf(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? String(error);
}
