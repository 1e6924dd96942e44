/** Uptime, interruptions and time to recovery of all services and nodes, as in `rollcall report`. */

import { reportKinds } from '../../../proto/schema/node-kind.ts';
import type { Report as ApiReport } from '../../../proto/schema/report.ts';
import { Calendar } from '../../../proto/time/period.ts';
import { figureColumns, kindTitles, notesOf, periodText } from '../../api/text/report.ts';
import { ActionButton } from '../action/action.tsx';
import { type Params, request, withParams } from '../data/api.ts';
import { usePolled } from '../data/polled.ts';
import { zoneInput } from '../edit/forms.ts';
import { usePager } from '../parts/pager.tsx';
import { Choice, SearchBar } from '../parts/search.tsx';
import { type Columns, Table } from '../parts/table.tsx';
import { nodeHref, query, serviceHref } from '../route.ts';
import { browserZone } from '../text/plans.ts';
import { formatShare } from '../text/time.ts';

const everyMs = 60_000;
const rowsPerPage = 100;
/** Number of months in the month selector. It covers the 400 days for which the servers keep uptime data. */
const monthsOffered = 14;

/** The periods besides the months and the default of 30 days, by their value of `since`. */
const recent: Readonly<Record<string, string>> = { '7d': 'Last 7 days', '365d': 'Last 365 days' };

type Row = ApiReport['Rows'][number];

/** A cell without a figure is empty, so that a phone can leave it out. */
const figures: Columns<Row> = Object.fromEntries(
  Object.entries(figureColumns).map(([name, cell]) => [name, (row: Row) => cell(row).replace(/^[-0]$/, '')]),
);

const columns: Columns<Row> = {
  Kind: ({ Kind }) => kindTitles[Kind],
  Name: ({ Kind, Name, Title, Removed }) => (
    <>
      <a href={Kind === 'service' ? serviceHref(Name) : nodeHref(Name)}>{Title ?? Name}</a>
      {Removed && <span class="quiet"> (removed)</span>}
    </>
  ),
  ...figures,
  Uptime: ({ Uptime, Estimated }) =>
    Uptime !== null && (
      <span class={`marked ${Uptime >= 0.999 ? 'good' : Uptime >= 0.99 ? 'warn' : 'bad'}`}>
        {Estimated && '~'}
        {formatShare(Uptime)}
      </span>
    ),
};

/** Leaves out what says nothing: less than a minute that is no downtime, and the longest of one recovery. */
function withoutNegligible(row: Row): Row {
  const shown = { ...row, ...(row.Incidents < 2 && { LongestRecoverySeconds: null }) };
  for (const key of ['DegradedSeconds', 'MaintenanceSeconds', 'UnknownSeconds'] as const)
    if (row[key] < 60) shown[key] = 0;
  return shown;
}

function ReportTable({ rows }: { rows: readonly Row[] }) {
  const filled = Object.entries(columns).filter(([, cell]) => rows.some(cell));
  return (
    <Table rows={rows} keyOf={({ Kind, Name }) => `${Kind} ${Name}`} columns={Object.fromEntries(filled)} />
  );
}

export function Report() {
  const names = ['month', 'since', 'until', 'kind', 'q'];
  const params = {
    ...Object.fromEntries(names.map((name) => [name, query(name)])),
    ...(Object.hasOwn(recent, query('month')) && { month: '', since: query('month') }),
    timezone: query('timezone'),
  };
  const pager = usePager(rowsPerPage, JSON.stringify(params));
  const [report] = usePolled<ApiReport>(withParams('/v1/report', { ...params, ...pager.page }), everyMs);
  const zones = [...new Set(zoneInput.suggestions)];
  return (
    <>
      <h1 tabIndex={-1}>Report</h1>
      <SearchBar what="by name" statuses={[]}>
        <Choice
          name="month"
          label="Period"
          none="Last 30 days"
          options={[...Object.keys(recent), ...months()]}
          titles={recent}
        />
        <Choice name="timezone" label="Time zone" none="Cluster time zone" options={zones} />
        <Choice name="kind" label="Kind" none="Any kind" options={reportKinds} titles={kindTitles} />
      </SearchBar>
      {report === undefined && <p class="quiet">Loading the report …</p>}
      {typeof report === 'string' && <p role="alert">The report cannot be loaded: {report}</p>}
      {typeof report === 'object' && (
        <>
          <p>{[`${periodText(report)}.`, ...notesOf(report)].join(' ')}</p>
          {report.Rows.length === 0 ? (
            <p class="quiet">Nothing is recorded in this period.</p>
          ) : (
            <ReportTable rows={report.Rows.map(withoutNegligible)} />
          )}
          {pager.buttons(report.Matching)}
          <p class="quiet">
            Uptime leaves out maintenance and unknown time. Recovery is the mean time from going down to
            working again.
          </p>
          <p class="actions">
            <ActionButton work={() => download(params)}>Download as CSV</ActionButton>
          </p>
        </>
      )}
    </>
  );
}

/** Returns the selectable months as `YYYY-MM`, newest first. */
function months(): string[] {
  const [year = 0, month = 0] = new Calendar(browserZone).date(Date.now()).split('-').map(Number);
  return Array.from({ length: monthsOffered }, (_, back) =>
    new Date(Date.UTC(year, month - 1 - back)).toISOString().slice(0, 7),
  );
}

/** A plain link would not work, because the request needs the token header. */
async function download(params: Params): Promise<void> {
  const report = await request<ApiReport>(withParams('/v1/report', params));
  const { reportCsv } = await import('../../api/text/report-csv.ts');
  // Without the byte order mark, Excel does not read the file as UTF-8.
  const href = URL.createObjectURL(new Blob(['\uFEFF', reportCsv(report)], { type: 'text/csv' }));
  const name = `uptime-${params.month || report.Until.slice(0, 10)}.csv`;
  Object.assign(document.createElement('a'), { href, download: name }).click();
  URL.revokeObjectURL(href);
}
