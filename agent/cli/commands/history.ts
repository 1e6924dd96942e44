/** `rollcall history NODE|CHECK`: status over time, number of changes and uptime. */

import { Command } from 'commander';
import { isMaintenanceId } from '../../../proto/schema/built-in-checks.ts';
import { serfHealth } from '../../../proto/schema/constants.ts';
import type { ApiHistory } from '../../http/events/history-schemas.ts';
import { apiOf, printJson, type SharedOptions, wholeNumber, withAgent } from '../common-options.ts';
import type { Api } from '../http-api.ts';
import { type CheckNames, checksNamed, namesOf, unknownName, warnIfHidden } from '../names.ts';
import { formatHistory, summaryRow } from '../output/format-history.ts';
import { printTable } from '../output/table.ts';
import { Exit, exitFailed, type Io, stripControlChars } from '../terminal.ts';
import { type WatchOptions, watch, withWatch } from '../watch.ts';

interface Options extends SharedOptions, WatchOptions {
  readonly since: string;
  readonly last: number;
}

interface Subject {
  readonly node: string;
  /** '' for the node itself. */
  readonly check: string;
}

const spansShown = 20;
/** Each node or check takes one request. */
const subjectsMax = 200;

export function command(io: Io): Command {
  return withWatch(withAgent(new Command()))
    .argument('<name>', 'a node, service or check; NODE/CHECK if several nodes have the check')
    .option('--since <time>', 'start: a duration such as 24h, or a time', '24h')
    .option('--last <n>', 'number of status changes to list', wholeNumber, spansShown)
    .action((name: string, options: Options) =>
      watch(options, io, (screen) => showAll(name, options, screen)),
    );
}

async function showAll(name: string, options: Options, io: Io): Promise<void> {
  const api = apiOf(options, io);
  const { subjects, known } = await find(api, name);
  if (known.size === 0) await warnIfHidden(api, io);
  const wanted = subjects.slice(0, subjectsMax);
  const shown: ApiHistory[] = [];
  await io.progress(
    () => `Reading history ${shown.length + 1} of ${wanted.length}`,
    async () => {
      for (const subject of wanted) shown.push(await readHistory(api, subject, options));
    },
  );
  if (shown.every(({ Spans }) => Spans.length === 0)) throw unknown(name, known, options);
  if (options.format === 'json') return printJson(io, shown);
  await show(shown, options, io);
  const rest = subjects.length - shown.length;
  if (rest > 0) await io.print(`… and ${rest} more; use NODE/CHECK for one of them.\n`);
}

/** Prints the first history with a timeline and the others as a table. */
async function show([first, ...others]: readonly ApiHistory[], { last }: Options, io: Io): Promise<void> {
  await io.print(formatHistory(first!, last, io.display));
  if (others.length === 0) return;
  const header = ['Node', 'Check', 'Status', 'Since', 'Changes', 'Up'];
  await io.print('\n');
  await printTable(
    io,
    header,
    others.map((history) => summaryRow(history, io.display)),
  );
}

function readHistory(api: Api, { node, check }: Subject, { since }: Options): Promise<ApiHistory> {
  return api.json('/v1/events/history', { node, check: check === '' ? undefined : check, since });
}

/**
 * A node with its checks, or all checks of a service or with this id, or NODE/CHECK. A name that is not in the catalog may belong to
 * a removed node or check that is still in the event log.
 */
async function find(
  api: Api,
  name: string,
): Promise<{ readonly subjects: readonly Subject[]; readonly known: ReadonlySet<string> }> {
  const rows = await api.json('/v1/health/state/any');
  const nodes = (await api.json('/v1/catalog/nodes')).map(({ Node }) => Node);
  const checks = rows
    .filter(({ CheckID }) => !hasNoEvents(CheckID))
    .toSorted((a, b) => a.Node.localeCompare(b.Node) || a.CheckID.localeCompare(b.CheckID));
  const known = new Set([...nodes, ...checks.flatMap(namesOf)]);
  const select = (wanted: readonly CheckNames[]) =>
    wanted.map(({ Node: node, CheckID: check }) => ({ node, check }));
  if (nodes.includes(name)) {
    const own = select(checks.filter(({ Node }) => Node === name));
    return { known, subjects: [{ node: name, check: '' }, ...own] };
  }
  const named = select(checks.filter((row) => namesOf(row).includes(name)));
  if (named.length > 0) return { known, subjects: named };
  const slash = name.indexOf('/');
  const removed =
    slash === -1 ? { node: name, check: '' } : { node: name.slice(0, slash), check: name.slice(slash + 1) };
  if (slash === -1) return { known, subjects: [removed] };
  const onNode = select(
    checksNamed(
      checks.filter(({ Node }) => Node === removed.node),
      removed.check,
    ),
  );
  const paths = checks.flatMap((row) => namesOf(row).map((each) => `${row.Node}/${each}`));
  return { known: new Set(paths), subjects: onNode.length > 0 ? onNode : [removed] };
}

/** Checks that Consul has for gossip and maintenance. Their changes are node and maintenance events. */
function hasNoEvents(check: string): boolean {
  return check === serfHealth || isMaintenanceId(check);
}

function unknown(name: string, known: ReadonlySet<string>, { since }: Options): Exit {
  if (known.has(name)) return new Exit(exitFailed, `no events of ${stripControlChars(name)} since ${since}`);
  return unknownName('node, service or check', name, known);
}
