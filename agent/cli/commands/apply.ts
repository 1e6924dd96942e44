/**
 * `rollcall apply PATH…`: stores definitions on the servers. These are fleet checks (checks for many hosts),
 * targets (nodes without an agent, which other agents check), cron jobs, the rules for notifications and the
 * status page.
 */

import { Command, Option } from 'commander';
import { definitionKindNames } from '../../../proto/schema/constants.ts';
import type { ApiApplyResult } from '../../api/http/applied/apply-schemas.ts';
import { readAppliedFiles } from '../../config/definitions/applied-files.ts';
import { formatProblem } from '../../config/problems.ts';
import { apiOf, authorName, byHelp, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { parseJson } from '../http-api.ts';
import { differences } from '../output/differences.ts';
import { prunedLines } from '../output/pruned.ts';
import { Exit, exitFailed, exitUsage, type Io, stripControlChars } from '../terminal.ts';
import { hasPassed, requestTests, testLines } from '../test-applied.ts';

interface Options extends SharedOptions {
  readonly dryRun?: boolean;
  readonly exitCode?: boolean;
  readonly test?: boolean;
  readonly prune?: boolean;
  readonly forPage?: boolean;
  readonly by?: string;
}

type Change = ApiApplyResult['Changes'][number];

const exitDifferent = 3;

export function command(io: Io): Command {
  return withAgent(new Command())
    .argument('<path...>', 'files, or directories of .yaml, .yml and .json files; - reads standard input')
    .option('--dry-run', 'only show the differences and the hosts that they affect')
    .option('--exit-code', 'with --dry-run: exit with 3 if there are differences or warnings')
    .addOption(
      new Option('--test', 'run the new and changed checks once on their hosts, and store nothing').conflicts(
        'dryRun',
      ),
    )
    .option(
      '--prune',
      'also remove the stored definitions that are not in these files, except those of the web page; to undo that, apply them again within seven days',
    )
    .option(
      '--for-page',
      'let people edit these targets, cron jobs, receivers and the status page on the web page from now on',
    )
    .option('--by <name>', byHelp)
    .action(async (paths: string[], options: Options) => {
      if (paths.indexOf('-') !== paths.lastIndexOf('-'))
        throw new Exit(exitUsage, '- can be given only once');
      if (paths.includes('-') && process.stdin.isTTY)
        throw new Exit(
          exitUsage,
          'standard input is a terminal: redirect it, as in `rollcall apply - <FILE`',
        );
      const { definitions, problems, locate } = await readAppliedFiles(paths, {
        prune: options.prune === true,
      });
      for (const problem of problems) await io.printError(`${stripControlChars(formatProblem(problem))}\n`);
      if (problems.some(({ level }) => level === 'error')) throw new Exit(exitFailed, 'nothing was applied');
      if (Object.keys(definitions).length === 0) {
        throw new Exit(
          exitFailed,
          'the files have no fleet_checks, targets, cron_jobs, notify or status_page, so nothing was applied',
        );
      }
      const api = apiOf(options, io);
      const query = {
        // The dry run of a test finds the mistakes and the missing rights that `apply` would find.
        'dry-run': options.dryRun || options.test ? '' : undefined,
        strict: options.test ? '' : undefined,
        prune: options.prune ? '' : undefined,
        by: options.by ?? (await authorName(api, io)),
      };
      const path = options.forPage ? '/v1/apply/for-page' : '/v1/apply';
      const answer = parseJson<ApiApplyResult>(
        await api.put(path, query, JSON.stringify(definitions)).catch((error: unknown) => {
          if (error instanceof Error) error.message = locate(error.message);
          throw error;
        }),
        api.base,
      );
      const printWarnings = async () => {
        for (const warning of answer.Warnings)
          await io.printError(`warning: ${stripControlChars(locate(warning))}\n`);
      };
      if (options.test) {
        const own = { prune: query.prune, by: query.by, 'for-page': options.forPage ? '' : undefined };
        const hasChecks = answer.Changes.some(({ Kind }) => Kind === 'fleet_checks' || Kind === 'targets');
        const run = () => requestTests(api, own, JSON.stringify(definitions));
        const Tests = hasChecks ? await io.progress('Testing on the hosts', run) : [];
        if (options.format === 'json') await printJson(io, { ...answer, Tests });
        else await printWarnings().then(() => io.print(`${testLines(Tests, answer, io).join('\n')}\n`));
        if (!Tests.every(hasPassed)) throw new Exit(exitFailed);
        return;
      }
      const lines = [
        ...answer.Changes.flatMap((change) => linesOf(change, answer.Timezone)),
        ...(answer.Uncompared ?? []).map(
          ({ Kind, Name, Keys }) =>
            `? ${definitionKindNames[Kind]} ${Name}, not compared: ${Keys.join(', ')}`,
        ),
        ...movedLines(answer, options),
        ...reroutedLines(answer, options),
        ...prunedLines(answer.Changes, options.dryRun === true),
        summary(answer, options),
      ];
      if (options.format === 'json') await printJson(io, answer);
      else await io.print(`${lines.map(stripControlChars).join('\n')}\n`).then(printWarnings);
      if (options.exitCode && answer.Changes.length + answer.Warnings.length + problems.length > 0)
        throw new Exit(exitDifferent);
    });
}

const signs = { add: '+', change: '~', remove: '-' };

function linesOf(change: Change, clusterZone: string | undefined): string[] {
  const { Action, Kind, Name, Before, After, Hosts } = change;
  const title = `${signs[Action]} ${definitionKindNames[Kind]} ${Name}${Hosts === null ? '' : `, ${affectedText(Action, Hosts)}`}${ownerText(change)}`;
  if (Action !== 'change') return [`${title}${zoneText(After, clusterZone)}`];
  return [title, ...differences(Before, After, Kind === 'notify' || Kind === 'status_page' ? Name : '')];
}

/** Names the zones of what is added, because a file that names none does not show them. */
function zoneText(added: unknown, clusterZone: string | undefined): string {
  const entries = [added, Object(added).checks].flat().map(Object);
  const zones = new Set(
    entries.flatMap(
      ({ timezone, cron, hours, weekdays }) => timezone ?? ((cron || hours || weekdays) && clusterZone) ?? [],
    ),
  );
  return zones.size === 0 ? '' : ` (time zone ${[...zones].join(', ')})`;
}

function movedLines({ Timezone, Moved }: ApiApplyResult, { dryRun }: Options): string[] {
  if (Moved === undefined) return [];
  const { From, Count, Names } = Moved;
  return [
    `These ${dryRun ? 'would move' : 'have moved'} from ${From} to ${Timezone}, because they follow the time zone of the cluster:`,
    ...['the times in messages, and the days of reports', ...Names].map((name) => `    ${name}`),
    ...(Count > Names.length ? [`    and ${Count - Names.length} more`] : []),
  ];
}

function ownerText({ Action, FromPage, ForPage }: Change): string {
  if (Action === 'remove' || FromPage === ForPage) return '';
  if (FromPage) return ': the file takes it over from the web page';
  return Action === 'add' ? ', for the web page' : ': the web page takes it over from a file';
}

function reroutedLines(
  { Changes, Rerouted: { Count, Problems } }: ApiApplyResult,
  { dryRun }: Options,
): string[] {
  if (Count === 0) {
    const changesNotify = Changes.some(({ Kind }) => Kind === 'receivers' || Kind === 'notify');
    return dryRun && changesNotify ? ['No open problem would go to other receivers.'] : [];
  }
  const names = (receivers: readonly string[]) => receivers.join(', ') || '(nobody)';
  return [
    `Open problems that ${dryRun ? 'would' : 'now'} go to other receivers:`,
    ...Problems.map(({ Node, ServiceName, CheckID, Before, After }) => {
      const name = Node === '' ? `service ${ServiceName}` : [Node, CheckID].filter(Boolean).join('/');
      return `    ${name}: ${names(Before)} → ${names(After)}`;
    }),
    ...(Count > Problems.length ? [`    and ${Count - Problems.length} more`] : []),
  ];
}

type AffectedHosts = NonNullable<Change['Hosts']>;

/**
 * For example `on 1 host: web-1`, or `stays on 1 host; removed from 1 host: db-1` if a change selects other
 * hosts.
 */
function affectedText(action: Change['Action'], hosts: AffectedHosts): string {
  const { Count, Gaining, Losing } = hosts;
  const staying = Count - Gaining.Count - Losing.Count;
  if (action !== 'change' || staying === Count) return `on ${hostsText(hosts)}`;
  const parts = [
    staying > 0 && `stays on ${hostCount(staying)}`,
    Gaining.Count > 0 && `added to ${hostsText(Gaining)}`,
    Losing.Count > 0 && `removed from ${hostsText(Losing)}`,
  ];
  return parts.filter(Boolean).join('; ');
}

const hostCount = (count: number) => `${count} ${count === 1 ? 'host' : 'hosts'}`;

function hostsText({ Count, Names }: AffectedHosts['Gaining']): string {
  if (Count === 0) return 'no host';
  const more = Count > Names.length ? ` and ${Count - Names.length} more` : '';
  return `${hostCount(Count)}: ${Names.join(', ')}${more}`;
}

function summary({ Changes, Unchanged, Uncompared, Offset }: ApiApplyResult, { dryRun }: Options): string {
  const count = (action: Change['Action']) => Changes.filter(({ Action }) => Action === action).length;
  if (Changes.length === 0 && Uncompared)
    return 'Dry run: the hidden values may differ. All others are as stored.';
  if (Changes.length === 0) return `No differences (${Unchanged} unchanged).`;
  if (dryRun) {
    return `Dry run: ${count('add')} to add, ${count('change')} to change, ${count('remove')} to remove, ${Unchanged} unchanged.`;
  }
  const hasNewJobs = Changes.some(({ Action, Kind }) => Action === 'add' && Kind === 'cron_jobs');
  const hint = hasNewJobs ? ' `rollcall cron-jobs` shows the URLs of the jobs.' : '';
  return `Applied as event ${Offset}: ${count('add')} added, ${count('change')} changed, ${count('remove')} removed, ${Unchanged} unchanged.${hint}`;
}
