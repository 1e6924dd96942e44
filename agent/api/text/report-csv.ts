/** The uptime report as CSV, for the page and for `rollcall report`. */

import Papa from 'papaparse';
import type { Figures, Report } from '../../../proto/schema/report.ts';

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

/**
 * Formats a report as CSV, with one line per service or node. With `isDaily`, each of them has one line per
 * day.
 */
export function reportCsv({ Rows }: Report, isDaily = false): string {
  const cellsOf = (figures: Figures) => Object.values(csvColumns).map((cell) => cell(figures));
  const lines = Rows.flatMap((row) => {
    const subject = [row.Kind, row.Name, row.Removed];
    // The title is last, because programs may read the other columns by position.
    const title = row.Title ?? '';
    return isDaily
      ? (row.Days ?? []).map((day) => [...subject, day.Date, ...cellsOf(day), title])
      : [[...subject, ...cellsOf(row), title]];
  });
  const header = [
    'kind',
    'name',
    'removed',
    ...(isDaily ? ['date'] : []),
    ...Object.keys(csvColumns),
    'title',
  ];
  const csv = Papa.unparse([header, ...lines], {
    newline: '\n',
    // A spreadsheet would run a formula, and anyone who may register a service can choose its name. With
    // `true`, the library misses a formula that has a line break.
    escapeFormulae: /^[=+\-@\t\r]/,
    // In many locales, a spreadsheet also ends a cell at a semicolon.
    quotes: (cell: unknown) => String(cell).includes(';'),
  });
  return `${csv}\n`;
}
