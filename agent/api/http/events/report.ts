/** `/v1/report`: uptime, interruptions and time to recovery of all services and nodes in a period. */
import { ExpectedError } from '../../../../proto/errors.ts';
import type { AvailabilityFigures, ReportRow } from '../../../../proto/rpc/rpc.ts';
import { runSliced, type Work } from '../../../../proto/runtime/slices/scheduler.ts';
import { reportKinds } from '../../../../proto/schema/node-kind.ts';
import type { Figures, Report } from '../../../../proto/schema/report.ts';
import { isoTime } from '../../../../proto/time/iso-time.ts';
import type { Calendar } from '../../../../proto/time/period.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import { calendarOf, invalid, recordedDays, timeOf, timezoneOf } from './periods.ts';

export const reportRoutes = defineRoutes(() => import('../../../../proto/schema/report.ts'), {
  'GET /v1/report': {
    summary:
      'Returns an uptime report for a period: the uptime, how often something was down, and the time to recovery. The report covers each service, host, cron job and target (a website or device without an agent).',
    access: { filtered: ['node:read', 'service:read'] },
    query: {
      month:
        'The month to report, such as `2026-11`, or `last` for the previous month. It cannot be combined with `since` or `until`.',
      since:
        'Start of the period: a duration before now, such as `30d` (the default), or a day such as `2026-11-01`, or a time.',
      until:
        'End of the period, in the same forms as `since`. A day stands for the start of that day. Default: now.',
      timezone:
        'Time zone in which days and months begin, such as `Europe/Berlin`. Default: that of the cluster.',
      kind: 'Report only this kind of row: `service`, `host`, `target` or `job`; default: all kinds.',
      name: 'Only services and nodes with this name. May be repeated.',
      site: 'Only this site and what belongs to it now.',
      q: 'Only names and titles that contain this text.',
      daily: 'Adds the figures of each day.',
      incidents: 'Adds a list of the times that something was down.',
      offset: 'Number of rows to skip.',
      limit: 'Maximum number of rows; default: all.',
    },
    answer: 'report',
    handler: report,
  },
});

const sinceDefaultMs = 30 * 86_400_000;
/**
 * Timeout of the report's RPC call. A report over a year, for 10,000 nodes that fail every day, takes several
 * seconds.
 */
const timeoutMs = 25_000;

async function report(request: ApiRequest, { rpc, clock }: RouteContext): Promise<ApiResponse<Report>> {
  const nowWallMs = Math.floor(clock.wallMs());
  const timezone = await timezoneOf(request, rpc);
  const calendar = calendarOf(timezone);
  const [sinceWallMs, untilWallMs] = periodOf(request, calendar, nowWallMs);
  const kind = (['', ...reportKinds] as const).find((each) => each === request.get('kind'));
  if (kind === undefined) throw invalid('kind', 'service, host, target or job');
  const isDaily = request.flag('daily');
  const withIncidents = request.flag('incidents');
  const dayStartsWallMs = isDaily
    ? recordedDays(calendar, sinceWallMs, Math.min(untilWallMs ?? nowWallMs, nowWallMs), nowWallMs)
    : [];
  const site = request.get('site');
  const selection = {
    ...(site !== '' && { site }),
    kind,
    names: request.all('name'),
    text: request.get('q'),
  } as const;
  const page = { offset: request.count('offset', 0) ?? 0, limit: request.count('limit', 0) };
  const query = { ...selection, ...page, sinceWallMs, untilWallMs, dayStartsWallMs, withIncidents };
  const found = await rpc.call('availability.report', query, { timeoutMs });
  const dates = isDaily ? dayStartsWallMs.map((startWallMs) => calendar.date(startWallMs)) : null;
  const { forgottenUntilWallMs } = found;
  return json({
    Since: isoTime(sinceWallMs),
    Until: isoTime(found.untilWallMs),
    Timezone: timezone,
    RecordedSince: isoTime(Math.max(0, found.recordedSinceWallMs)),
    ForgottenUntil:
      forgottenUntilWallMs === null || forgottenUntilWallMs < sinceWallMs
        ? ''
        : isoTime(forgottenUntilWallMs),
    Matching: found.matching,
    Rows: await runSliced(clock, rowsJson(found.rows, dates, withIncidents)),
  });
}

function periodOf(
  request: ApiRequest,
  calendar: Calendar,
  nowWallMs: number,
): readonly [number, number | null] {
  const untilWallMs = timeOf(request, 'until', calendar, nowWallMs);
  const sinceWallMs = timeOf(request, 'since', calendar, nowWallMs);
  const month = request.get('month');
  if (month !== '' && (sinceWallMs !== null || untilWallMs !== null))
    throw new ExpectedError('BAD_REQUEST', 'Use either month, or since and until');
  const period =
    month === ''
      ? ([sinceWallMs ?? Math.max(0, (untilWallMs ?? nowWallMs) - sinceDefaultMs), untilWallMs] as const)
      : calendar.month(month, nowWallMs);
  if (period === null) throw invalid('month', 'a month such as 2026-11, or last');
  if (period[0] > nowWallMs) throw new ExpectedError('BAD_REQUEST', 'The period begins in the future');
  if (period[1] !== null && period[1] <= period[0]) throw invalid('until', 'later than since');
  return period;
}

function* rowsJson(
  rows: readonly ReportRow[],
  dates: readonly string[] | null,
  withIncidents: boolean,
): Work<Report['Rows']> {
  const result: Report['Rows'] = [];
  for (const { kind, name, title, isRemoved, figures, days, incidents } of rows) {
    const row: Report['Rows'][number] = {
      Kind: kind,
      Name: name,
      ...(title && { Title: title }),
      Removed: isRemoved,
      ...figuresJson(figures),
    };
    if (dates !== null) {
      row.Days = days.flatMap((day, at) =>
        day.upMs + day.downMs + day.maintenanceMs + day.unknownMs === 0
          ? []
          : { Date: dates[at]!, ...figuresJson(day) },
      );
    }
    if (withIncidents) {
      row.IncidentList = incidents.map(({ fromWallMs, untilWallMs, downMs, end }) => ({
        Start: isoTime(fromWallMs),
        End: untilWallMs === null ? '' : isoTime(untilWallMs),
        DownSeconds: downMs / 1_000,
        Outcome: end || 'ongoing',
      }));
    }
    result.push(row);
    yield;
  }
  return result;
}

export function figuresJson(figures: AvailabilityFigures): Figures {
  const { upMs, downMs, recovered } = figures;
  return {
    Uptime: upMs + downMs === 0 ? null : upMs / (upMs + downMs),
    UpSeconds: upMs / 1_000,
    DegradedSeconds: figures.degradedMs / 1_000,
    DownSeconds: downMs / 1_000,
    MaintenanceSeconds: figures.maintenanceMs / 1_000,
    UnknownSeconds: figures.unknownMs / 1_000,
    Incidents: figures.incidents,
    MeanRecoverySeconds: recovered === 0 ? null : Math.round(figures.recoveryMs / recovered) / 1_000,
    LongestRecoverySeconds: recovered === 0 ? null : figures.longestMs / 1_000,
    Ongoing: figures.isOngoing,
    Estimated: figures.isEstimated,
  };
}
