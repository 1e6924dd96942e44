/** `rollcall events`: lists events, or follows the event log with `--follow`. */

import { Command, Option } from 'commander';
import { subscriberOption, tokenOptionsFor } from '../../../proto/acl/refusal-advice.ts';
import { messageOf } from '../../../proto/errors.ts';
import { kindsWithoutProblems, serfHealth } from '../../../proto/schema/constants.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { observedAt } from '../../../proto/schema/event-time.ts';
import type { LocalRecord } from '../../../proto/schema/local-event.ts';
import { parseWarnAfter } from '../../../proto/schema/warn-after.ts';
import { quoted } from '../../../proto/text/shell-word.ts';
import { storedCheckId } from '../../../proto/wording/plain-words.ts';
import type { Cursor } from '../../api/client/cursor.ts';
import type { Client, GapRecord, PositionRecord } from '../../api/client/index.ts';
import { keepInFile } from '../../api/client/received-file.ts';
import { attemptTimeoutMs } from '../../api/client/retries.ts';
import {
  apiOf,
  collect,
  durationMs,
  type SharedOptions,
  wholeNumber,
  withConnection,
  withFormat,
} from '../common-options.ts';
import {
  makeClient,
  makeFollowingClient,
  type Period,
  readLocal,
  readLogId,
  type SelectionOptions,
  searchLog,
  selectionOf,
  withExitErrors,
} from '../events/event-client.ts';
import { EventCommand } from '../events/exec-retry.ts';
import { isInPeriod, offsetBefore, periodWarning, pointInTime } from '../events/period.ts';
import { readTimeline } from '../events/timeline.ts';
import { type Api, HttpError } from '../http-api.ts';
import {
  anyEquals,
  type CheckNames,
  checkNameFields,
  isKnownName,
  list,
  requireNode,
  similarNames,
  splitPath,
  unknownName,
  warnIfHidden,
} from '../names.ts';
import { adviceFor } from '../output/advice.ts';
import { formatRecord } from '../output/format-event.ts';
import { itemsFilter, selectionOfPath } from '../selection.ts';
import { Exit, exitFailed, exitUsage, type Io, stripControlChars } from '../terminal.ts';

interface Options extends SharedOptions, SelectionOptions, Period {
  readonly follow?: boolean;
  readonly local?: boolean;
  readonly open?: boolean;
  readonly after?: number;
  readonly log?: string;
  readonly cursor?: string;
  readonly warnAfter?: string;
  readonly last?: number;
  readonly exec?: string;
  readonly execTimeout: number;
  readonly execAttempts?: number;
}

type Shown = HealthEvent | GapRecord | PositionRecord | LocalRecord;

const lastDefault = 20;

const help = `
An alert is a failure that needs a person now. To follow the beginning and the end of each alert:
  rollcall events --follow --kind 'alert.*'
The kinds 'problem.*' also report warnings, silenced problems and whole services.
Without --kind, --status, --filter, --exec or --open, the text output leaves out 'alert.*' and 'problem.*', because they repeat other events.

The command of --exec gets the variables ROLLCALL_KIND, ROLLCALL_OFFSET and ROLLCALL_LOG (the id for --log).
If the command fails, it runs again after 1s, 2s, … up to 1m, as often as --exec-attempts allows.
Until then, later events wait, and the cursor does not move.

With --format json, each record is one line.`;

export function command(io: Io): Command {
  return withConnection(withFormat(new Command(), 'markdown'))
    .argument('[name]', 'only events of this node, service, check or NODE/CHECK')
    .option('-f, --follow', 'print new events until stopped')
    .addOption(
      new Option(
        '--local',
        'show the events that this agent has received by gossip; works without servers, but may miss events',
      ).conflicts(['after', 'site', 'tag', 'label', 'cursor', 'since', 'until']),
    )
    .addOption(
      new Option(
        '--cursor <name>',
        'with --follow: let the servers store your position under this name, and resume from it; the output must not be a pipe',
      ).conflicts(['after', 'last', 'since']),
    )
    .option(
      '--warn-after <time>',
      'with --cursor: the servers send a warning if an event stays unhandled this long; `never` turns that off (default for a new cursor: 5m)',
    )
    .addOption(
      new Option(
        '--open',
        "first print the problems that are open now; with --cursor, only if the cursor is new; implied by --follow --kind 'alert.*'",
      ).conflicts(['after', 'last', 'local', 'since', 'until']),
    )
    .option(
      '--after <offset>',
      'only events after this offset (the number of an event); 0 starts at the oldest',
      wholeNumber,
    )
    .option(
      '--log <id>',
      'with --after: id of the event log that the offset is from; if the cluster has a new log, report a gap and read that log from its start',
    )
    .option(
      '--since <time>',
      'what happened since a day, a time, or a duration such as 1h or 7d',
      pointInTime,
    )
    .addOption(
      new Option('--until <time>', 'end of the period, in the same forms as --since')
        .argParser(pointInTime)
        .conflicts('follow'),
    )
    .addOption(
      new Option(
        '--last <n>',
        `number of newest events to print (default: ${lastDefault}; all with --since, none with --follow)`,
      )
        .argParser(wholeNumber)
        .conflicts('after'),
    )
    .option(
      '--kind <kind>',
      'only events of this kind, such as problem.* or node.failed; repeatable',
      collect,
    )
    .option('--node <name>', 'only events of this node; repeatable', collect)
    .option('--site <name>', 'only events of this site and of what belongs to it; repeatable', collect)
    .option('--service <id>', 'only events of this service; repeatable', collect)
    .option(
      '--check <id>',
      'only events of this check, or of the checks of this service; repeatable',
      collect,
    )
    .option('--status <status>', 'only changes to this status; repeatable', collect)
    .option('--tag <tag>', 'only events of services with this tag; repeatable', collect)
    .option('--label <name=value>', 'only events of checks with this label; repeatable', collect)
    .option('--filter <expression>', 'only events that match, such as: Node == "web-1" and To == "critical"')
    .option('--exec <command>', 'run this command for each event, with the event as JSON on standard input')
    .addOption(
      new Option('--exec-timeout <time>', 'with --exec: kill the command after this time')
        .argParser(durationMs)
        .default(attemptTimeoutMs, '1m'),
    )
    .option(
      '--exec-attempts <n>',
      'with --exec: skip an event after this number of failed runs; 0: retry forever (default: 0 with --follow, else 1)',
      wholeNumber,
    )
    .addHelpText('after', help)
    .action((name: string | undefined, options: Options) =>
      showEvents(name, options, io).catch((error: unknown) => explainRefusal(error, options, io)),
    );
}

/** The usual advice names a token for the first missing permission, which would not be enough for a cursor. */
async function explainRefusal(error: unknown, { cursor }: Options, io: Io): Promise<never> {
  if (cursor === undefined || !(error instanceof HttpError) || tokenOptionsFor(error.message) === '')
    throw error;
  const refusal = error.lines[0]!;
  await io.printError(`rollcall: ${refusal}\n${adviceFor(refusal, subscriberOption(cursor))}\n`);
  throw new Exit(exitFailed);
}

async function showEvents(name: string | undefined, given: Options, io: Io): Promise<void> {
  requireValidOptions(given);
  refusePipe(given, io);
  const api = apiOf(given, io);
  const options = withDefaultKinds(
    await withChecksOfServices(api, withAliveCheck(await withName(api, name, given))),
  );
  const { follow = false } = options;
  const signal = io.stopSignal();
  if (follow) await warnOfUnknownNames(api, options, io);
  const warning = await periodWarning(api, options);
  if (warning !== '') await io.printError(`rollcall: ${warning}\n`);
  await warnOfItems(api, options, io);
  if (isTimeline(options)) return printTimeline(api, options, signal, io);
  const client = follow ? makeFollowingClient(api, io) : makeClient(api);
  const cursor = follow ? client.cursorOf(cursorOptionsOf(options)) : undefined;
  const command = commandOf(options, signal, cursor, io);
  // Open problems and the results of a search arrive before `client` knows the event log.
  const logAtStart = command === null || options.local ? '' : await readLogId(api);
  let isEmpty = true;
  const records = options.local
    ? fromGossip(api, client, options, signal)
    : fromLog(api, client, cursor, options, signal, io);
  for await (const record of withExitErrors(api, records)) {
    // A subscriber must get every new event, however late it is.
    if (
      'Kind' in record &&
      hasPeriod(options) &&
      !isInPeriod(follow ? record.Time : observedAt(record), options)
    )
      continue;
    isEmpty = false;
    await print(record, options, io);
    // If the `--exec` command was interrupted, leave the loop. The event then stays unacknowledged, so a
    // cursor delivers it again.
    if (command !== null && 'Kind' in record && !(await command.run(record, client.log || logAtStart))) break;
  }
  // Report unknown node or service names only if no event was found, because a node that was removed from the
  // catalog may still have events.
  if (isEmpty && !follow) await explainNoEvents(api, options, io);
  if (signal.aborted && !follow) throw new Exit(exitFailed, 'stopped before the end');
  if (command !== null && command.skipped > 0) throw new Exit(exitFailed);
}

/** What follows offsets or runs a program keeps the order of the log. */
function isTimeline(options: Options): boolean {
  const { follow, local, open, after, exec, format, service } = options;
  if (follow || local || open || after !== undefined || exec !== undefined) {
    if (format !== 'markdown') return false;
    throw new Exit(
      exitUsage,
      '--format markdown cannot be used with --follow, --local, --open, --after or --exec',
    );
  }
  return hasPeriod(options) || format === 'markdown' || (format === 'table' && service !== undefined);
}

async function printTimeline(api: Api, options: Options, signal: AbortSignal, io: Io): Promise<void> {
  const { format, since, last = since === undefined ? lastDefault : undefined } = options;
  const markdown = format === 'markdown' ? await import('../output/event-table.ts') : null;
  const layout = { display: io.display, isLive: false };
  const lineOf = (record: HealthEvent | GapRecord) =>
    format === 'json' ? JSON.stringify(record) : (markdown?.tableRow(record) ?? formatRecord(record, layout));
  let isEmpty = true;
  for await (const records of readTimeline(api, options, last, signal)) {
    if (records.length === 0) continue;
    await io.print(`${(isEmpty && markdown?.tableHead) || ''}${records.map(lineOf).join('\n')}\n`);
    isEmpty = false;
  }
  if (signal.aborted) throw new Exit(exitFailed, 'stopped before the end');
  if (isEmpty) await explainNoEvents(api, options, io);
}

function hasPeriod({ since, until }: Period): boolean {
  return (since ?? until) !== undefined;
}

/**
 * Adds the argument to `--node`, `--service` or `--check`. A name that the catalog lacks may be a removed
 * node.
 */
async function withName(api: Api, name: string | undefined, options: Options): Promise<Options> {
  if (name === undefined) return options;
  const add = (key: 'node' | 'service' | 'check', value: string) => ({ [key]: collect(value, options[key]) });
  if (!options.local && !(await isKnownName(api, ['Node'], name))) {
    if (await isKnownName(api, ['ServiceID', 'ServiceName'], name))
      return { ...options, ...add('service', name) };
    if (await isKnownName(api, ['CheckID'], name)) return { ...options, ...add('check', name) };
  }
  const [node, check] = splitPath(name);
  const known = options.local ? undefined : await selectionOfPath(api, name, {});
  return {
    ...options,
    ...add('node', known?.node ?? node),
    ...(check !== '' && add('check', known?.check ?? check)),
  };
}

/**
 * Turns `--check _agent_alive` into `--kind 'node.*'`, because the changes of that check are logged as node
 * events.
 */
function withAliveCheck(options: Options): Options {
  const { check = [], ...others } = options;
  if (!check.map(storedCheckId).includes(serfHealth)) return options;
  if (check.length === 1 && options.kind === undefined && !options.open)
    return { ...others, kind: ['node.*'] };
  throw new Exit(
    exitUsage,
    "the events of a failed host belong to no check: select them with --kind 'node.*'",
  );
}

/**
 * Chooses which kinds of events to show if the user gave no `--kind`. The log has each failure twice, for
 * example as `check.changed` and as `problem.opened`. So output for a person leaves out `problem.*`, and
 * `--open` shows only `problem.*`. With JSON output, `--exec`, `--filter` or `--local`, all kinds are
 * included.
 */
function withDefaultKinds(options: Options): Options {
  const { kind, open, format, exec, status, filter, local } = options;
  if (kind !== undefined) return options;
  if (open) return { ...options, kind: ['problem.*'] };
  // With --status the problems stay in, because only they have a status for a host that stays off.
  const isForPerson = format !== 'json' && (exec ?? status ?? filter) === undefined && !local;
  return isForPerson ? { ...options, kind: kindsWithoutProblems } : options;
}

/**
 * Expands `--check SERVICE` to the ids of that service's current checks. This is skipped with `--local`,
 * which must work without servers.
 */
async function withChecksOfServices(api: Api, options: Options): Promise<Options> {
  if (options.check === undefined || options.local) return options;
  const ids = new Set(options.check);
  for (const name of options.check) {
    if (await isKnownName(api, ['CheckID'], name)) continue;
    const query = { stale: '', filter: anyEquals(['ServiceID', 'ServiceName'], name) };
    for (const { CheckID } of (await list<CheckNames>(api, '/v1/health/state/any', query)) ?? [])
      ids.add(CheckID);
  }
  return { ...options, check: [...ids] };
}

/**
 * A check such as `host-disks` keeps passing while its items fail. Says so if the recent events have such an
 * item.
 */
async function warnOfItems(api: Api, { check = [], node, local, cursor }: Options, io: Io): Promise<void> {
  if (check.length === 0 || local || cursor !== undefined) return;
  const filter = check.map((id) => itemsFilter('Check', id)).join(' or ');
  const query = { node, filter, kind: 'check.added', limit: '1' };
  // The request for the events themselves reports any error.
  const found = await api.json('/v1/events/search', query).catch(() => undefined);
  const item = found?.Events[0]?.Event.Check;
  if (item === undefined || check.includes(item)) return;
  const text = `items such as ${item} are checks of their own. For their events: rollcall events --filter ${quoted(filter)}`;
  await io.printError(`rollcall: ${stripControlChars(text)}\n`);
}

/** A cursor promises that no event is missed, but a pipe does not tell which lines its reader has handled. */
function refusePipe({ cursor, exec, follow }: Options, io: Io): void {
  if (cursor === undefined || !follow || exec !== undefined || !io.isPiped) return;
  throw new Exit(
    exitUsage,
    '--cursor cannot write into a pipe, because events would be lost when the reading program fails or stops. Use --exec PROGRAM, or --exec true if the output is only a log',
  );
}

async function explainNoEvents(api: Api, options: Options, io: Io): Promise<void> {
  await warnIfHidden(api, io);
  for (const name of options.node ?? []) await requireNode(api, name);
  await warnOfUnknownServices(api, options, io);
}

async function warnOfUnknownServices(api: Api, options: Options, io: Io): Promise<void> {
  const { service = [], check = [], local } = options;
  for (const name of local ? [] : [...service, ...check]) {
    const known = await similarNames(api, checkNameFields, name);
    // Only warn, because a removed service may still have events.
    if (known?.includes(name) === false)
      await io.printError(`rollcall: ${unknownName('service or check', name, known).message}\n`);
  }
}

/**
 * Warns about unknown nodes, services and checks. They are no error with `--follow`, because they may be
 * added later.
 */
async function warnOfUnknownNames(api: Api, options: Options, io: Io): Promise<void> {
  for (const name of [...(options.node ?? []), ...(options.site ?? [])]) {
    await requireNode(api, name).catch((error) => io.printError(`rollcall: ${messageOf(error)}\n`));
  }
  await warnOfUnknownServices(api, options, io);
}

function commandOf(
  options: Options,
  signal: AbortSignal,
  cursor: Cursor | undefined,
  io: Io,
): EventCommand | null {
  const { exec: command, execTimeout: timeoutMs, follow } = options;
  if (command === undefined) return null;
  const attempts = options.execAttempts ?? (follow ? 0 : 1);
  return new EventCommand({ command, timeoutMs, attempts, signal, cursor }, io);
}

async function* fromLog(
  api: Api,
  client: Client,
  cursor: Cursor | undefined,
  options: Options,
  signal: AbortSignal,
  io: Io,
): AsyncGenerator<Shown> {
  const { last = lastDefault, follow, log } = options;
  const after = options.after ?? (await startOffset(api, options, signal));
  const selection = selectionOf(options);
  const start = {
    ...selection,
    ...(after === undefined ? {} : { after, log }),
    signal,
  };
  if (follow) {
    // Make one plain request first, so that the command fails at once if the agent is unreachable. The client
    // for `--follow` would keep reconnecting instead.
    await api.get('/v1/events', { limit: '1' });
    const all = { ...start, ...cursorOptionsOf(options) };
    yield* options.open || (after === undefined && followsAlerts(options))
      ? client.recordsFromOpen(all, cursor, (...given) => keepInFile(...given, io.env))
      : client.recordsWith(all, cursor);
  } else if (options.open) yield* (await client.openProblems(start)).events;
  else if (after !== undefined) yield* client.read(start);
  else if (Object.keys(selection).length === 0) yield* client.read({ ...start, last });
  else if (last > 0) yield* await newestMatching(api, { ...options, last }, signal);
}

/** Whoever follows alerts and their ends holds a list of the open ones, which must be right without `--open`. */
function followsAlerts({ kind = [] }: Options): boolean {
  const hasBoth =
    kind.includes('alert.*') || (kind.includes('alert.opened') && kind.includes('alert.resolved'));
  return hasBoth && kind.every((each) => each.startsWith('alert.'));
}

/** Returns the offset after which to read, or undefined for only the newest or only new events. */
async function startOffset(api: Api, options: Options, signal: AbortSignal): Promise<number | undefined> {
  const { since, until, follow, last } = options;
  if (since !== undefined || (follow && last)) return offsetBefore(api, options, signal);
  return until === undefined ? undefined : offsetBefore(api, { last: lastDefault, ...options }, signal);
}

function cursorOptionsOf({ cursor, warnAfter }: Options) {
  return { ...(cursor !== undefined && { cursor }), ...(warnAfter !== undefined && { warnAfter }) };
}

function requireValidOptions({ local, follow, last, warnAfter, since = 0, until = Infinity }: Options): void {
  if (local && follow && last)
    throw new Exit(exitUsage, '--last cannot be used with both --local and --follow');
  if (until <= since) throw new Exit(exitUsage, '--until must be later than --since');
  if (warnAfter === undefined) return;
  try {
    parseWarnAfter(warnAfter, '--warn-after');
  } catch (error) {
    throw new Exit(exitUsage, messageOf(error));
  }
}

/**
 * Returns the newest events that match the filters, oldest first. The result also has a record for each gap
 * (a range of offsets that is missing from the event log) between or after those events.
 */
async function newestMatching(
  api: Api,
  options: Options & { last: number },
  signal: AbortSignal,
): Promise<Shown[]> {
  const events: HealthEvent[] = [];
  let gaps: GapRecord[] = [];
  for await (const { Events, Gaps } of searchLog(api, options, options.last)) {
    events.push(...Events.slice(0, options.last - events.length).map(({ Event }) => Event));
    gaps = Gaps.map((Gap) => ({ Gap }));
    if (events.length === options.last || signal.aborted) break;
  }
  const first = events.length === options.last ? events.at(-1)!.Offset : 0;
  const offsetOf = (record: HealthEvent | GapRecord) => ('Gap' in record ? record.Gap.From : record.Offset);
  return [...events, ...gaps.filter(({ Gap }) => Gap.From > first)].sort((a, b) => offsetOf(a) - offsetOf(b));
}

async function* fromGossip(
  api: Api,
  client: Client,
  options: Options,
  signal: AbortSignal,
): AsyncGenerator<Shown> {
  if (options.follow) yield* client.localEvents({ ...selectionOf(options), signal });
  else yield* await readLocal(api, options, options.last ?? lastDefault);
}

async function print(record: Shown, options: Options, io: Io): Promise<void> {
  if (options.format === 'json') return io.print(`${JSON.stringify(record)}\n`);
  // A `Position` record only reports how far the stream has read. That is useful only to programs, so the
  // text output omits it.
  if (!('Position' in record))
    await io.print(`${formatRecord(record, { display: io.display, isLive: options.follow === true })}\n`);
}
