/** `rollcall silence …`: stops the notifications of matching failures for some time. */

import { Command, InvalidArgumentError } from 'commander';
import { tokenOptionsFor } from '../../../proto/acl/refusal-advice.ts';
import { addedSilencesMax } from '../../../proto/schema/constants.ts';
import { durationText } from '../../../proto/time/duration.ts';
import { silenceMatchText } from '../../../proto/wording/silence-match.ts';
import type { AddedSilence, ApiSilence } from '../../api/http/notify/silences-schemas.ts';
import { countText } from '../../api/text/problems.ts';
import {
  apiOf,
  authorName,
  byHelp,
  collect,
  durationMs,
  printJson,
  type SharedOptions,
  withAgent,
} from '../common-options.ts';
import { type Api, parseJson, pathSegment } from '../http-api.ts';
import { readSiteNodes } from '../listed-nodes.ts';
import { isKnownName, requireNode } from '../names.ts';
import { printTable } from '../output/table.ts';
import { Exit, exitFailed, exitUsage, type Io, isTerminal, stripControlChars } from '../terminal.ts';
import { type WatchOptions, watch, withWatch } from '../watch.ts';

const selectors = ['site', 'node', 'service', 'check', 'tag'] as const;
type Selection<Value> = { readonly [Name in (typeof selectors)[number]]?: Value };

interface AddOptions extends SharedOptions, Selection<readonly string[]> {
  readonly label?: Readonly<Record<string, string>>;
  readonly maintenance?: true;
  readonly for: string;
  readonly reason: string;
  readonly by?: string;
  readonly start?: string;
  readonly cron?: string;
  readonly timezone?: string;
  readonly end?: string;
}

export function command(io: Io): Command {
  const silence = new Command();
  withAgent(silence.command('add'))
    .description(
      'Stop the notifications about the nodes and checks that match all given patterns (* and ? are wildcards). If you repeat an option, each value gets its own silence.',
    )
    .option('--node <pattern>', 'nodes, and the checks on them; repeatable', collect)
    .option('--site <pattern>', 'sites, with their hosts, targets and cron jobs; repeatable', collect)
    .option('--service <pattern>', 'checks of services with this id or name; repeatable', collect)
    .option('--check <pattern>', 'checks with this id or name; repeatable', collect)
    .option('--tag <pattern>', 'checks of services with this tag; repeatable', collect)
    .option('--label <name=pattern>', 'checks with this label; repeatable', collectLabel)
    .requiredOption('--for <time>', 'length, such as 2h', checkedDuration)
    .requiredOption('--reason <text>', 'reason, shown to others')
    .option('--by <name>', byHelp)
    .option('--start <time>', 'start, such as 2026-12-24T22:00:00Z (default: now)')
    .option('--cron <expression>', 'start again at these times, such as "0 3 * * 0"')
    .option('--timezone <name>', 'time zone of --cron, such as Europe/Berlin (default: that of the cluster)')
    .option('--end <time>', 'with --cron: no more silences after this time')
    .option(
      '--maintenance',
      'with --node or --site: count the time as maintenance, so that it does not lower the uptime; DNS is not affected',
    )
    .action((options: AddOptions) => add(options, io));
  withWatch(withAgent(silence.command('list')))
    .description('List silences.')
    .option('--all', 'also those that are over')
    .action((options: SharedOptions & WatchOptions & { all?: boolean }) =>
      watch(options, io, (screen) => list(options, screen)),
    );
  withAgent(silence.command('remove'))
    .description('End a silence now.')
    .argument('<id>', 'as in the list')
    .action(async (id: string, options: SharedOptions) => {
      const api = apiOf(options, io);
      await api.delete(`/v1/silences/${pathSegment(id)}`, { by: await authorName(api, io) });
      if (options.format === 'json') return printJson(io, { ID: id });
      await io.print(`Removed silence ${stripControlChars(id)}.\n`);
    });
  return silence;
}

async function add(options: AddOptions, io: Io): Promise<void> {
  const api = apiOf(options, io);
  const selections: Array<Selection<string>> = [];
  // Check all names first, so that a typo in the last name adds no silence.
  for (const selection of combinationsOf(options)) selections.push(await resolveNames(api, selection));
  const { label, reason, start, cron, timezone, end } = options;
  const by = options.by ?? (await authorName(api, io));
  const when = { For: options.for, Start: start, Cron: cron, Timezone: timezone, End: end };
  let zone = 'UTC';
  for (const { site, node, service, check, tag } of selections) {
    const match = { Site: site, Node: node, Service: service, Check: check, Tag: tag, Labels: label };
    const body = JSON.stringify({
      ...match,
      ...when,
      Maintenance: options.maintenance,
      By: by,
      Reason: reason,
    });
    const added = parseJson<AddedSilence>(await api.put('/v1/silences', {}, body), api.base);
    const which = selections.length === 1 ? '' : ` for ${matchOf(added)}`;
    zone = added.Timezone;
    const repeats = cron === undefined ? '' : ` It repeats in the time zone ${zone}.`;
    // Print each silence at once, because the servers may refuse the next one.
    await (options.format === 'json'
      ? printJson(io, added)
      : io.print(
          `Silence ${added.ID}${which} (${stateOf(added, io)}) applies to ${countText(added.Nodes, 'node')} and ${countText(added.Checks, 'check')}.${repeats}\n`,
        ));
  }
  if (cron === undefined) return;
  const { leavesNoGap } = await import('../../../proto/time/cron.ts');
  if (leavesNoGap(cron, zone, durationMs(options.for), Date.now()))
    await io.printError(
      `warning: --cron starts it again before --for is over, so nobody is notified ${end === undefined ? 'until you remove it' : 'until --end'}. For 03:00 on each day, write --cron '0 3 * * *'\n`,
    );
}

/**
 * Returns each combination of the values: `--node a --node b --check disk` selects the check `disk` on both
 * nodes.
 */
function combinationsOf(options: AddOptions): Array<Selection<string>> {
  let all: Array<Selection<string>> = [{}];
  for (const name of selectors) {
    const values = [...new Set(options[name])];
    if (values.length > 0) all = all.flatMap((each) => values.map((value) => ({ ...each, [name]: value })));
    if (all.length > addedSilencesMax)
      throw new Exit(
        exitUsage,
        `these options would add more than ${addedSilencesMax} silences: use a pattern such as 'web-*'`,
      );
  }
  return all;
}

/**
 * Checks the names in the options against the catalog. It rejects an unknown `--node`, and treats
 * `--check NAME` as `--service NAME` if NAME is a service and not a check.
 */
async function resolveNames(api: Api, options: Selection<string>): Promise<Selection<string>> {
  const { site, node, service, check } = options;
  if (site !== undefined && !/[*?]/.test(site)) await readSiteNodes(api, site);
  if (node !== undefined && !/[*?]/.test(node)) {
    await requireNode(api, node).catch((error: Error) => {
      // A pattern matches names, and this text is probably a title.
      if (/[^a-z\d_.-]/.test(node)) throw error;
      throw new Exit(
        exitFailed,
        `${error.message}\nFor a node that joins later, use a pattern: --node '${node}*'`,
      );
    });
  }
  if (check === undefined || service !== undefined) return options;
  if (await isKnownName(api, ['CheckID', 'Name'], check)) return options;
  return (await isKnownName(api, ['ServiceID', 'ServiceName'], check))
    ? { ...options, service: check, check: undefined }
    : options;
}

async function list(options: SharedOptions & { all?: boolean }, io: Io): Promise<void> {
  const api = apiOf(options, io);
  let isOwnOnly = false;
  const silences = await api.json('/v1/silences').catch((error: Error) => {
    if (tokenOptionsFor(error.message) === '') throw error;
    isOwnOnly = true;
    return api.json('/v1/agent/silences').catch(() => Promise.reject(error));
  });
  if (isOwnOnly)
    await io.printError(
      'This token may list only the silences that this host has added. For all silences, run the command on a server.\n',
    );
  const shown = silences.filter((each) => options.all || each.ActiveUntil !== '' || each.Next !== '');
  if (options.format === 'json') return printJson(io, shown);
  if (shown.length === 0)
    return io.print(isOwnOnly ? 'This host has no silences of its own.\n' : 'There are no silences.\n');
  const rows = shown.map((each) => [
    each.ID,
    stateOf(each, io),
    matchOf(each),
    each.ByHost === undefined ? each.By : `${each.By} on ${each.ByHost}`,
    each.Maintenance ? `${each.Reason} (maintenance)` : each.Reason,
  ]);
  await printTable(io, ['Id', 'State', 'Match', 'By', 'Reason'], rows, { optional: ['By'] });
}

function stateOf({ ActiveUntil, Next }: ApiSilence, { display }: Io): string {
  if (isTerminal(display) && (ActiveUntil || Next)) {
    const minutes = Math.max(1, Math.round((Date.parse(ActiveUntil || Next) - Date.now()) / 60_000));
    const time = durationText(minutes * 60_000);
    return ActiveUntil === '' ? `in ${time}` : `${time} left`;
  }
  if (ActiveUntil !== '') return `until ${timeOf(ActiveUntil)}`;
  return Next === '' ? 'over' : `from ${timeOf(Next)}`;
}

/** Formats a time like `2026-12-24 22:00Z`. */
function timeOf(iso: string): string {
  return `${iso.slice(0, 16).replace('T', ' ')}Z`;
}

function matchOf({ Node, Service, Check, Tag, Labels }: ApiSilence): string {
  return silenceMatchText({ node: Node, service: Service, check: Check, tag: Tag, labels: Labels });
}

function collectLabel(
  text: string,
  before: Readonly<Record<string, string>> = {},
): Readonly<Record<string, string>> {
  const at = text.indexOf('=');
  if (at < 1) throw new InvalidArgumentError('It must be NAME=PATTERN.');
  return { ...before, [text.slice(0, at)]: text.slice(at + 1) };
}

function checkedDuration(text: string): string {
  durationMs(text);
  return text;
}
