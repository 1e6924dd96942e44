/** `rollcall report`: uptime, interruptions and time to recovery of services and nodes in a period. */
import { Command, Option } from 'commander';
import { reportKinds } from '../../../proto/schema/node-kind.ts';
import type { Figures, Report } from '../../../proto/schema/report.ts';
import { Calendar } from '../../../proto/time/period.ts';
import { figureColumns, formatSeconds, kindTitles, notesOf, periodText } from '../../api/text/report.ts';
import { type AgentOptions, apiOf, printJson, withConnection } from '../common-options.ts';
import { type Api, HttpError } from '../http-api.ts';
import { readSiteNodes } from '../listed-nodes.ts';
import { similarNames, warnIfHidden } from '../names.ts';
import { formatTable } from '../output/table.ts';
import { Exit, exitFailed, exitUsage, type Io, stripControlChars } from '../terminal.ts';

interface Options extends AgentOptions {
  readonly month?: string;
  readonly since?: string;
  readonly until?: string;
  readonly timezone?: string;
  readonly site?: string;
  readonly kind?: string;
  readonly daily?: true;
  readonly format: 'table' | 'csv' | 'json';
}

export function command(io: Io): Command {
  return withConnection(new Command())
    .argument('[names...]', 'report only these services and nodes, and list each time that they were down')
    .addOption(
      new Option('--month <month>', 'a month such as 2026-11, or last').conflicts(['since', 'until']),
    )
    .option('--since <time>', 'start: a duration such as 30d, a day or a time (default: 30d)')
    .option('--until <time>', 'end, in the same form; a day means its start (default: now)')
    .option(
      '--timezone <name>',
      'time zone in which days and months begin, such as Europe/Berlin (default: that of the cluster)',
    )
    .addOption(
      new Option('--kind <kind>', 'only one kind; `target` means websites and devices').choices(reportKinds),
    )
    .option('--site <name>', 'only this site, with its hosts, services, targets and cron jobs')
    .option('--daily', 'a row for each day')
    .addOption(
      new Option('--format <form>', 'output format').choices(['table', 'csv', 'json']).default('table'),
    )
    .action((names: string[], options: Options) => show(names, options, io));
}

async function show(names: readonly string[], options: Options, io: Io): Promise<void> {
  const { month, since, until, timezone, kind, daily = false, format } = options;
  const api = apiOf(options, io);
  if (options.site !== undefined) await readSiteNodes(api, options.site);
  const query = { site: options.site, month, since, until, timezone, kind, name: names };
  const totals = (await api
    .json('/v1/report', { ...query, incidents: `${names.length > 0}` })
    .catch((error) => {
      throw error instanceof HttpError && error.status === 400 ? new Exit(exitUsage, error.message) : error;
    })) as Report;
  const report = daily ? await withDays(totals, timezone, api) : totals;
  const missing = names.filter((name) => !report.Rows.some(({ Name }) => Name === name));
  if (missing.length > 0 || report.Rows.length === 0) await warnIfHidden(api, io);
  const notes = notesOf(report).map((note) => `${note}\n`);
  if (format === 'table')
    await io.print([`${periodText(report)}\n`, ...notes, tables(report, daily, io)].join(''));
  else if (format === 'json') await printJson(io, report);
  else {
    const { reportCsv } = await import('../../api/text/report-csv.ts');
    await io.print(reportCsv(report, daily));
    await io.printError(notes.join(''));
  }
  if (missing.length === 0) return;
  const list = missing.map((name) => `"${stripControlChars(name)}"`).join(', ');
  const [near = missing[0]!] = (await similarNames(api, ['Node', 'ServiceName'], missing[0]!)) ?? [];
  const hint = near === missing[0] ? '' : `: did you mean "${stripControlChars(near)}"?`;
  throw new Exit(
    exitFailed,
    `nothing is recorded in this period for a ${kind ?? 'service or node'} named ${list}${hint}`,
  );
}

/** Asks for the days of a few names at a time, because one response has at most 100,000 days. */
async function withDays(report: Report, timezone: string | undefined, api: Api): Promise<Report> {
  const period = { since: report.Since, until: report.Until, timezone, daily: 'true' };
  const names = [...new Set(report.Rows.map(({ Name }) => Name))];
  const days = new Map<string, Report['Rows'][number]['Days']>();
  while (names.length > 0) {
    const name = names.splice(0, 1);
    // The names must fit into a URL.
    while (names.length > 0 && name.length < 100 && name.join().length < 2_000) name.push(names.shift()!);
    const { Rows } = (await api.json('/v1/report', { ...period, name })) as Report;
    for (const { Kind, Name, Days } of Rows) days.set(`${Kind} ${Name}`, Days);
  }
  return {
    ...report,
    Rows: report.Rows.map((row) => ({ ...row, Days: days.get(`${row.Kind} ${row.Name}`) ?? [] })),
  };
}

function tables({ Rows, Timezone }: Report, isDaily: boolean, { display }: Io): string {
  if (Rows.length === 0) return 'Nothing is recorded in this period.\n';
  const cellsOf = (figures: Figures) => Object.values(figureColumns).map((cell) => cell(figures));
  const parts = reportKinds.flatMap((kind) => {
    const rows = Rows.filter(({ Kind }) => Kind === kind).flatMap((row) => {
      const name = `${row.Name}${row.Title ? ` (${row.Title})` : ''}${row.Removed ? ' (removed)' : ''}`;
      if (!isDaily) return [[name, ...cellsOf(row)]];
      return [...row.Days!.map((day) => [name, day.Date, ...cellsOf(day)]), [name, 'total', ...cellsOf(row)]];
    });
    const header = [kindTitles[kind], ...(isDaily ? ['Day'] : []), ...Object.keys(figureColumns)];
    return rows.length === 0
      ? []
      : [formatTable(header, rows, { display, optional: ['Longest', 'Degraded'] })];
  });
  const calendar = new Calendar(Timezone);
  const timeText = (time: string) => (time === '' ? '' : calendar.text(Date.parse(time)));
  const interruptions = Rows.flatMap(({ Name, IncidentList = [] }) =>
    IncidentList.map((each) => [
      Name,
      timeText(each.Start),
      timeText(each.End),
      formatSeconds(each.DownSeconds),
      each.Outcome,
    ]),
  );
  if (interruptions.length > 0)
    parts.push(formatTable(['Down time of', 'Start', 'End', 'Down', 'Outcome'], interruptions, { display }));
  return `\n${parts.join('\n')}`;
}
