/** Cron expressions (`30 3 * * 1-5`, with optional seconds as the first of six fields). */
import { Cron } from 'croner';
import { messageOf } from '../errors.ts';

/** Returns the next time after the given one, both in Unix milliseconds; null if there is none. */
export type NextTime = (afterWallMs: number) => number | null;

export type ParsedCron =
  | { readonly ok: true; readonly next: NextTime }
  | { readonly ok: false; readonly message: string };

/** Parses a cron expression. `timezone` is an IANA name, such as `Europe/Berlin`. */
export function parseCron(expression: string, timezone: string): ParsedCron {
  try {
    const cron = new Cron(expression, { timezone });
    const next: NextTime = (afterWallMs) => cron.nextRun(new Date(afterWallMs))?.getTime() ?? null;
    // Compute one run time now, because only that reveals an invalid time zone or an impossible date such as February
    // 31.
    if (next(0) === null) return { ok: false, message: `"${expression}" never comes` };
    return { ok: true, next };
  } catch (error) {
    return { ok: false, message: messageOf(error).replace(/^Cron\w+: /, '') };
  }
}
