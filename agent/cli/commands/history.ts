/** `rollcall history NODE|SERVICE|CHECK`: status over time, number of changes and uptime. */

import { Command } from 'commander';
import { hostZone } from '../../../proto/runtime/host-zone.ts';
import { isMaintenanceId } from '../../../proto/schema/built-in-checks.ts';
import { serfHealth } from '../../../proto/schema/constants.ts';
import { storedCheckId } from '../../../proto/wording/plain-words.ts';
import type { ApiHistory, ApiSpan } from '../../api/http/events/history-schemas.ts';
import { apiOf, printJson, type SharedOptions, wholeNumber, withAgent } from '../common-options.ts';
import { type Api, HttpError, type Query } from '../http-api.ts';
import {
  checkNameFields,
  checksNamed,
  checksOfNode,
  findKubernetesItem,
  namesOf,
  similarNames,
  splitPath,
  unknownName,
  warnIfHidden,
} from '../names.ts';
import { formatHistory, type ShownHistory, summaryRow } from '../output/format-history.ts';
import { printTable } from '../output/table.ts';
import { Exit, exitFailed, exitUsage, type Io, stripControlChars } from '../terminal.ts';
import { type WatchOptions, watch, withWatch } from '../watch.ts';

interface Options extends SharedOptions, WatchOptions {
  readonly since: string;
  readonly last: number;
}

interface Subject {
  readonly node: string;
  /** Id of the check, or '' for the node itself. */
  readonly check: string;
}

const spansShown = 20;
/** Maximum number of nodes and checks to show. Each costs one request. */
const subjectsMax = 200;

export function command(io: Io): Command {
  return withWatch(withAgent(new Command()))
    .argument('<name>', 'a node, service or check; NODE/CHECK if several nodes have the check')
    .option('--since <time>', 'start: a duration such as 24h or 30d, or a time', '24h')
    .option('--last <n>', 'number of status changes to list', wholeNumber, spansShown)
    .action((name: string, options: Options) =>
      watch(options, io, (screen) => showAll(name, options, screen)),
    );
}

async function showAll(name: string, options: Options, io: Io): Promise<void> {
  const api = apiOf(options, io);
  const { subjects, count, isNode } = await find(api, name);
  const wanted = subjects.slice(0, subjectsMax);
  const shown: ApiHistory[] = [];
  const service = isNode ? [] : await uptimeHistory(api, 'service', name, options);
  await io.progress(
    () => `Reading history ${shown.length + 1} of ${wanted.length}`,
    async () => {
      for (const subject of wanted) shown.push(await readHistory(api, subject, options));
    },
  );
  // If the name is not in the catalog, it was looked up in the event log as a removed node. Drop that history
  // if it is empty.
  const all = [...service, ...shown.filter(({ Spans }) => count > 0 || Spans.length > 0)];
  if (all.every(({ Spans }) => Spans.length === 0)) {
    if (count === 0) throw await unknown(api, name, io);
    throw new Exit(exitFailed, `no events of ${stripControlChars(name)} since ${options.since}`);
  }
  const rest =
    count > shown.length ? `… and ${count - shown.length} more; use NODE/CHECK for one of them.\n` : '';
  if (options.format === 'json') {
    await printJson(io, all);
    return io.printError(rest);
  }
  // The history of a node itself only says whether it was alive.
  const [uptime] =
    isNode && subjects[0]?.node === name ? await uptimeHistory(api, 'node', name, options) : [];
  await show(all, uptime?.Spans.filter(({ Status }) => Status === 'maintenance') ?? [], options, io);
  await io.print(rest);
}

/** Prints the first history with a timeline and the others as a table. */
async function show(
  [first, ...others]: readonly ShownHistory[],
  maintenance: readonly ApiSpan[],
  { last }: Options,
  io: Io,
): Promise<void> {
  const Spans = first!.Spans.flatMap((span) => withMaintenance(span, maintenance, first!.Until));
  await io.print(formatHistory({ ...first!, Spans }, last, io.display));
  if (others.length === 0) return;
  const header = ['Node', 'Check', 'Status', 'Since', 'Changes', 'Up'];
  await io.print('\n');
  await printTable(
    io,
    header,
    others.map((history) => summaryRow(history, io.display)),
  );
}

/** Divides a time in which a host was alive wherever its maintenance begins or ends. */
function withMaintenance(span: ApiSpan, maintenance: readonly ApiSpan[], until: string): ApiSpan[] {
  if (span.Status !== 'alive') return [span];
  const end = span.To || until;
  const edges = maintenance.flatMap(({ From, To }) => [From, To]).filter((at) => at > span.From && at < end);
  return [span.From, ...edges].map((From, at) => ({
    ...(at === 0 ? span : { Offset: 0, Output: '' }),
    Status: maintenance.some((each) => each.From <= From && From < (each.To || end))
      ? 'maintenance'
      : 'alive',
    From,
    To: edges[at] ?? span.To,
    Seconds: (Date.parse(edges[at] ?? end) - Date.parse(From)) / 1_000,
  }));
}

/** Returns the uptime history of the service or node with this name, or an empty list if the servers have none. */
async function uptimeHistory(
  api: Api,
  kind: 'service' | 'node',
  name: string,
  { since }: Options,
): Promise<ShownHistory[]> {
  const path = `/v1/events/history/${kind}/${encodeURIComponent(name)}` as const;
  const found = await api.json(path, { since, timezone: hostZone().name }).catch((error) => {
    // Ignore 403 and 404: the name may belong to a check and not to a service, and the token may lack
    // `service:read` for that name.
    if (error instanceof HttpError && [403, 404].includes(error.status)) return null;
    throw error;
  });
  if (found === null || found.Spans.length === 0) return [];
  const { Since, Until, StatusSince, Uptime, Estimated } = found;
  const Spans = found.Spans.map(({ Status, From, To }) => {
    const Seconds = (Date.parse(To || Until) - Date.parse(From)) / 1_000;
    return { Status: Status || 'unknown', From, To, Seconds, Offset: 0, Output: '' };
  });
  const subject = { Service: name, Node: '', Check: '', Since, Until, Truncated: false, Leaderless: [] };
  const Status = found.Status || 'unknown';
  return [{ ...subject, Status, StatusSince, Changes: Spans.length - 1, Uptime, Estimated, Spans }];
}

function readHistory(api: Api, { node, check }: Subject, { since }: Options): Promise<ApiHistory> {
  return api.json('/v1/events/history', {
    node,
    check: check === '' ? undefined : check,
    since,
    timezone: hostZone().name,
  });
}

/**
 * Resolves `name` to the nodes and checks whose history is shown. `name` may be a node (shown with its
 * checks), a service (all its checks), a check id (with its items, such as `disks:/var`), or NODE/CHECK.
 * `count` is the number of matches in the catalog. If there are too many, `subjects` contains only those with
 * the worst status. A name that is not in the catalog is still returned, because a removed node or check may
 * be in the event log.
 */
async function find(
  api: Api,
  name: string,
): Promise<{ subjects: readonly Subject[]; count: number; isNode?: true }> {
  if (name === '') throw new Exit(exitUsage, 'the name is empty');
  if (storedCheckId(name) === serfHealth) {
    const { subjects, count } = await findChecks(api, { check: serfHealth, recorded: 'true' });
    return { subjects: subjects.map(({ node }) => ({ node, check: '' })), count, isNode: true };
  }
  if ((await api.json('/v1/lists/nodes', { node: name, limit: '0' })).Total > 0) {
    const { subjects, count } = await findChecks(api, { node: name });
    return { subjects: [{ node: name, check: '' }, ...subjects], count: count + 1, isNode: true };
  }
  const named = await findChecks(api, { named: name });
  if (named.count > 0) return named;
  const [node, check] = splitPath(name);
  if (storedCheckId(check) === serfHealth) return { subjects: [{ node, check: '' }], count: 0 };
  const checks = check === '' ? [] : await checksWithEvents(api, node);
  const items = checks.filter(({ CheckID }) => CheckID.startsWith(`${check}:`));
  const onNode = [...new Set([...checksNamed(checks, check), ...items])];
  const subjects = onNode.map(({ CheckID }) => ({ node, check: CheckID }));
  if (subjects.length > 0) return { subjects, count: subjects.length };
  const item = await findKubernetesItem(api, name);
  return { subjects: [item ?? { node, check }], count: item ? 1 : 0 };
}

async function findChecks(api: Api, query: Query) {
  const found = await api.json('/v1/lists/checks', { ...query, limit: `${subjectsMax}`, output: '0' });
  return { subjects: found.Rows.map(({ Node, ID }) => ({ node: Node, check: ID })), count: found.Matching };
}

/**
 * Returns the checks of a node, except `serfHealth` and the maintenance checks. Their changes are logged as
 * node and maintenance events, not as check events.
 */
async function checksWithEvents(api: Api, node: string) {
  const checks = await checksOfNode(api, node);
  return checks.filter(({ CheckID }) => CheckID !== serfHealth && !isMaintenanceId(CheckID));
}

async function unknown(api: Api, name: string, io: Io): Promise<Exit> {
  await warnIfHidden(api, io);
  const [node, check] = splitPath(name);
  const [similar = node] =
    (await similarNames(api, check === '' ? ['Node', ...checkNameFields] : ['Node'], node)) ?? [];
  const checks = check === '' ? [] : await checksWithEvents(api, similar);
  const known = [similar, ...checks.flatMap(namesOf).map((each) => `${similar}/${each}`)];
  return unknownName(
    'node, service or check',
    name,
    known.filter((each) => each !== node),
    check === '' && similar !== node ? similar : undefined,
  );
}
