/** The uptime report as text, for the page and for `rollcall report`. */

import type { ReportKind } from '../../../proto/schema/node-kind.ts';
import type { Figures, Report } from '../../../proto/schema/report.ts';
import { durationText } from '../../../proto/time/duration.ts';
import { Calendar } from '../../../proto/time/period.ts';

/** The name of each kind of row, for the heading of a column or page. */
export const kindTitles: Readonly<Record<ReportKind, string>> = {
  service: 'Service',
  host: 'Host',
  target: 'Website or device',
  job: 'Cron job',
  site: 'Site',
};

/**
 * The report's columns on the web page and in `rollcall report`. Each heading maps to the function that
 * formats its cells.
 */
export const figureColumns: Readonly<Record<string, (figures: Figures) => string>> = {
  Uptime: ({ Uptime, Estimated }) => `${Estimated ? '~' : ''}${formatUptime(Uptime)}`,
  Down: ({ DownSeconds }) => formatSeconds(DownSeconds),
  'Times down': ({ Incidents, Ongoing }) => `${Incidents}${Ongoing ? ' (open)' : ''}`,
  Recovery: ({ MeanRecoverySeconds }) => formatSeconds(MeanRecoverySeconds),
  Longest: ({ LongestRecoverySeconds }) => formatSeconds(LongestRecoverySeconds),
  Degraded: ({ DegradedSeconds }) => formatSeconds(DegradedSeconds),
  Maintenance: ({ MaintenanceSeconds }) => formatSeconds(MaintenanceSeconds),
  Unknown: ({ UnknownSeconds }) => formatSeconds(UnknownSeconds),
};

/** Formats a share from 0 to 1 as a percentage. It rounds down, so that 100 % means no downtime at all. */
export function formatUptime(share: number | null): string {
  if (share === null) return '-';
  // Adding 1e-7 corrects floating-point errors, which would turn 0.29 into 28.999 %.
  return share === 1
    ? '100 %'
    : `${(Math.min(99_999, Math.floor(share * 100_000 + 1e-7)) / 1_000).toFixed(3)} %`;
}

/** Formats a cell with a duration. Zero and null become `-`. */
export function formatSeconds(seconds: number | null): string {
  if (seconds === null || seconds === 0) return '-';
  return seconds < 1 ? 'under 1 s' : durationText(seconds * 1_000);
}

export function periodText({ Since, Until, Timezone }: Report): string {
  const calendar = new Calendar(Timezone);
  return `From ${calendar.text(Date.parse(Since))} to ${calendar.text(Date.parse(Until))} (${Timezone})`;
}

/** Returns caveats about the report's figures, such as missing or estimated data. */
export function notesOf({ Since, Timezone, RecordedSince, ForgottenUntil, Rows }: Report): string[] {
  const timeText = (time: string) => new Calendar(Timezone).text(Date.parse(time));
  const isEstimated = Rows.some((row) => row.Estimated || row.Days?.some((day) => day.Estimated));
  return [
    RecordedSince > Since ? `The record begins at ${timeText(RecordedSince)}.` : '',
    ForgottenUntil &&
      `Some services or nodes that were removed until ${timeText(ForgottenUntil)} are missing, because there were too many to keep.`,
    isEstimated ? 'Figures with ~ are estimated: the status changed too often to keep every change.' : '',
  ].filter((note) => note !== '');
}
