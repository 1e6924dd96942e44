/** The uptime report as text, for the page and for `rollcall report`. */
import type { Figures, Report } from '../../proto/schema/report.ts';
import { Calendar } from '../../proto/text/period.ts';

/** What the page and the table show of the figures, by heading. */
export const figureColumns: Readonly<Record<string, (figures: Figures) => string>> = {
  Uptime: ({ Uptime, Estimated }) => `${Estimated ? '~' : ''}${formatUptime(Uptime)}`,
  Down: ({ DownSeconds }) => formatSeconds(DownSeconds),
  Incidents: ({ Incidents, Ongoing }) => `${Incidents}${Ongoing ? ' (open)' : ''}`,
  Recovery: ({ MeanRecoverySeconds }) => formatSeconds(MeanRecoverySeconds),
  Longest: ({ LongestRecoverySeconds }) => formatSeconds(LongestRecoverySeconds),
  Degraded: ({ DegradedSeconds }) => formatSeconds(DegradedSeconds),
  Maintenance: ({ MaintenanceSeconds }) => formatSeconds(MaintenanceSeconds),
  Unknown: ({ UnknownSeconds }) => formatSeconds(UnknownSeconds),
};

/** Rounded down, so that 100 % means no downtime at all. */
export function formatUptime(share: number | null): string {
  if (share === null) return '-';
  // Without the small addend, 0.29 would be 28.999 %.
  return share === 1
    ? '100 %'
    : `${(Math.min(99_999, Math.floor(share * 100_000 + 1e-7)) / 1_000).toFixed(3)} %`;
}

/** Two units, such as `3h20m`; `-` for nothing. */
export function formatSeconds(seconds: number | null): string {
  if (seconds === null || seconds === 0) return '-';
  if (seconds < 1) return '<1s';
  const whole = Math.round(seconds);
  const counts = [whole / 86_400, (whole / 3_600) % 24, (whole / 60) % 60, whole % 60].map(Math.floor);
  const first = counts.findIndex((count) => count > 0);
  return counts.map((count, at) => (count === 0 || at > first + 1 ? '' : `${count}${'dhms'[at]}`)).join('');
}

export function periodText({ Since, Until, Timezone }: Report): string {
  const calendar = new Calendar(Timezone);
  return `From ${calendar.text(Date.parse(Since))} to ${calendar.text(Date.parse(Until))} (${Timezone})`;
}

/** What a reader must know about these figures. */
export function notesOf({ Since, Timezone, RecordedSince, ForgottenUntil, Rows }: Report): string[] {
  const timeText = (time: string) => new Calendar(Timezone).text(Date.parse(time));
  const isEstimated = Rows.some((row) => row.Estimated || row.Days?.some((day) => day.Estimated));
  return [
    RecordedSince > Since ? `The record begins at ${timeText(RecordedSince)}.` : '',
    ForgottenUntil &&
      `Some that were removed until ${timeText(ForgottenUntil)} are missing: there were too many.`,
    isEstimated ? 'Figures with ~ are estimated: the status changed too often to keep every change.' : '',
  ].filter((note) => note !== '');
}

const csvColumns: Readonly<Record<string, (figures: Figures) => number | boolean | null>> = {
  uptime_percent: ({ Uptime }) => (Uptime === null ? null : Math.floor(Uptime * 1e8 + 1e-4) / 1e6),
  up_seconds: ({ UpSeconds }) => UpSeconds,
  degraded_seconds: ({ DegradedSeconds }) => DegradedSeconds,
  down_seconds: ({ DownSeconds }) => DownSeconds,
  maintenance_seconds: ({ MaintenanceSeconds }) => MaintenanceSeconds,
  unknown_seconds: ({ UnknownSeconds }) => UnknownSeconds,
  incidents: ({ Incidents }) => Incidents,
  mean_recovery_seconds: ({ MeanRecoverySeconds }) => MeanRecoverySeconds,
  longest_recovery_seconds: ({ LongestRecoverySeconds }) => LongestRecoverySeconds,
  ongoing: ({ Ongoing }) => Ongoing,
  estimated: ({ Estimated }) => Estimated,
};

/** A line for each row of the report, or with `isDaily` for each of its days. */
export function reportCsv({ Rows }: Report, isDaily = false): string {
  const cellsOf = (figures: Figures) => Object.values(csvColumns).map((cell) => cell(figures) ?? '');
  const lines = Rows.flatMap((row) => {
    const subject = [row.Kind, csvText(row.Name), row.Removed];
    return isDaily
      ? (row.Days ?? []).map((day) => [...subject, day.Date, ...cellsOf(day)])
      : [[...subject, ...cellsOf(row)]];
  });
  const header = ['kind', 'name', 'removed', ...(isDaily ? ['date'] : []), ...Object.keys(csvColumns)];
  return [header, ...lines].map((cells) => `${cells.join(',')}\n`).join('');
}

/** Anyone who may register a service chooses its name, and a spreadsheet would run one that looks like a formula. */
function csvText(text: string): string {
  const safe = /^[=+\-@\t\r]/.test(text) ? `'${text}` : text;
  return /[",;\r\n]/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe;
}
