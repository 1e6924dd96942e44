/** Builds the line of a crontab with which a cron job reports its runs. */

type Schedule = { readonly cron: string } | { readonly everyMs: number };

/** The user has to replace `YOUR_COMMAND`, and also `YOUR_SCHEDULE` if cron cannot express the schedule. */
export function crontabLine(name: string, schedule: Schedule, url: string): string {
  return `${timeFields(schedule) ?? 'YOUR_SCHEDULE'} rollcall cron-jobs run ${name} --url ${url} -- YOUR_COMMAND`;
}

function timeFields(schedule: Schedule): string | null {
  if ('cron' in schedule) {
    const fields = schedule.cron.trim().split(/\s+/);
    // A crontab has no field for seconds.
    return fields.length <= 5 ? fields.join(' ') : null;
  }
  const minutes = schedule.everyMs / 60_000;
  const hours = minutes / 60;
  const step = (count: number) => (count === 1 ? '*' : `*/${count}`);
  if (hours === 7 * 24) return '0 0 * * 0';
  if (hours === 24) return '0 0 * * *';
  if (Number.isInteger(hours) && 24 % hours === 0) return `0 ${step(hours)} * * *`;
  return Number.isInteger(minutes) && 60 % minutes === 0 ? `${step(minutes)} * * * *` : null;
}
