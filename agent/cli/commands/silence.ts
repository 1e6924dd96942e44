/** `rollcall silence …`: stops the notifications of matching failures for some time. */

import { Command, InvalidArgumentError } from 'commander';
import { formatDuration } from '../../../proto/text/duration.ts';
import type { AddedSilence, ApiSilence } from '../../http/notify/silences-schemas.ts';
import { apiOf, durationMs, printJson, type SharedOptions, userName, withAgent } from '../common-options.ts';
import { type Api, parseJson, pathSegment } from '../http-api.ts';
import { isKnownName, requireNode } from '../names.ts';
import { printTable } from '../output/table.ts';
import { Exit, exitFailed, type Io, isTerminal, stripControlChars } from '../terminal.ts';
import { type WatchOptions, watch, withWatch } from '../watch.ts';

interface AddOptions extends SharedOptions {
  readonly node?: string;
  readonly service?: string;
  readonly check?: string;
  readonly tag?: string;
  readonly label?: Readonly<Record<string, string>>;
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
  silence.addCommand(
    withAgent(new Command('add'))
      .description('Silence the notifications of what matches all patterns (* and ? are wildcards).')
      .option('--node <pattern>', 'nodes, and the checks on them')
      .option('--service <pattern>', 'checks of services with this id or name')
      .option('--check <pattern>', 'checks with this id or name')
      .option('--tag <pattern>', 'checks of services with this tag')
      .option('--label <name=pattern>', 'checks with this label; repeatable', collectLabel)
      .requiredOption('--for <time>', 'length, such as 2h', checkedDuration)
      .requiredOption('--reason <text>', 'reason, shown to others')
      .option('--by <name>', 'who wants it (default: your user name)')
      .option('--start <time>', 'start, such as 2026-12-24T22:00:00Z (default: now)')
      .option('--cron <expression>', 'start again at these times, such as "0 3 * * 0"')
      .option('--timezone <name>', 'time zone of --cron, such as Europe/Berlin (default: UTC)')
      .option('--end <time>', 'with --cron: no more silences after this time')
      .action((options: AddOptions) => add(options, io)),
  );
  silence.addCommand(
    withWatch(withAgent(new Command('list')))
      .description('List silences.')
      .option('--all', 'also those that are over')
      .action((options: SharedOptions & WatchOptions & { all?: boolean }) =>
        watch(options, io, (screen) => list(options, screen)),
      ),
  );
  silence.addCommand(
    withAgent(new Command('remove'))
      .description('End a silence now.')
      .argument('<id>', 'as in the list')
      .action(async (id: string, options: SharedOptions) => {
        await apiOf(options, io).delete(`/v1/silences/${pathSegment(id)}`);
        if (options.format === 'json') return printJson(io, { ID: id });
        await io.print(`Removed silence ${stripControlChars(id)}.\n`);
      }),
  );
  return silence;
}

async function add(options: AddOptions, io: Io): Promise<void> {
  const api = apiOf(options, io);
  const { node, service, check } = await resolveNames(api, options);
  const { tag, label, reason, start, cron, timezone, end } = options;
  const by = options.by ?? userName(io);
  const match = { Node: node, Service: service, Check: check, Tag: tag, Labels: label };
  const when = { For: options.for, Start: start, Cron: cron, Timezone: timezone, End: end };
  const body = JSON.stringify({ ...match, ...when, By: by, Reason: reason });
  const added = parseJson<AddedSilence>(await api.put('/v1/silences', {}, body), api.base);
  if (options.format === 'json') return printJson(io, added);
  await io.print(
    `Silence ${added.ID} (${stateOf(added, io)}) applies to ${added.Nodes} nodes and ${added.Checks} checks.\n`,
  );
}

/**
 * Checks the names in the options against the catalog. It rejects an unknown `--node`, and treats `--check NAME` as
 * `--service NAME` if NAME is a service and not a check.
 */
async function resolveNames(
  api: Api,
  options: AddOptions,
): Promise<Pick<AddOptions, 'node' | 'service' | 'check'>> {
  const { node, service, check } = options;
  if (node !== undefined && !/[*?]/.test(node)) {
    await requireNode(api, node).catch((error: Error) => {
      throw new Exit(
        exitFailed,
        `${error.message}\nFor a node that joins later, use a pattern: --node '${node}*'`,
      );
    });
  }
  if (check === undefined || service !== undefined) return options;
  if (await isKnownName(api, ['CheckID', 'Name'], check)) return options;
  return (await isKnownName(api, ['ServiceID', 'ServiceName'], check)) ? { node, service: check } : options;
}

async function list(options: SharedOptions & { all?: boolean }, io: Io): Promise<void> {
  const silences = await apiOf(options, io).json('/v1/silences');
  const shown = silences.filter((each) => options.all || each.ActiveUntil !== '' || each.Next !== '');
  if (options.format === 'json') return printJson(io, shown);
  if (shown.length === 0) return io.print('There are no silences.\n');
  const rows = shown.map((each) => [each.ID, stateOf(each, io), matchOf(each), each.By, each.Reason]);
  await printTable(io, ['Id', 'State', 'Match', 'By', 'Reason'], rows, { optional: ['By'] });
}

function stateOf({ ActiveUntil, Next }: ApiSilence, { display }: Io): string {
  if (isTerminal(display) && (ActiveUntil || Next)) {
    const minutes = Math.max(1, Math.round((Date.parse(ActiveUntil || Next) - Date.now()) / 60_000));
    const time = formatDuration(minutes * 60_000)
      .replace(/0s$/, '')
      .replace(/h0m$/, 'h');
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
  const names = { node: Node, service: Service, check: Check, tag: Tag, ...Labels };
  return Object.entries(names)
    .filter(([, pattern]) => pattern !== '')
    .map(([name, pattern]) => `${name}=${pattern}`)
    .join(' ');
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
