/** `rollcall problems`: what is wrong now, and who was notified. */
import { Command, Option } from 'commander';
import type { ApiProblem } from '../../../proto/schema/api/problem.ts';
import { serfHealth } from '../../../proto/schema/constants.ts';
import { about } from '../../../proto/schema/event-time.ts';
import type { ProblemCounts } from '../../../proto/schema/lists.ts';
import { type NodeKind, nodeKinds } from '../../../proto/schema/node-kind.ts';
import { formatJobTimes } from '../../../proto/wording/job-times.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';
import { combineProblems, countProblems, notifiedText } from '../../../proto/wording/problem-summary.ts';
import {
  expectedText,
  headlineOf,
  kindCount,
  nodesText,
  outputBelowTitle,
  remoteViewNote,
} from '../../api/text/problems.ts';
import { apiOf, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import type { Api } from '../http-api.ts';
import { awaySentences, readExpectedHosts, readKinds, readSiteNodes } from '../listed-nodes.ts';
import { checkNameFields, requireName, unlessFailed } from '../names.ts';
import { clockTime, timeOrAge } from '../output/age.ts';
import { paintStatus } from '../output/colors.ts';
import { cutEnd, wrap } from '../output/width.ts';
import { isSelected, requireSelected, type Selection, selectionOfPath, withSelection } from '../selection.ts';
import { type Display, type Io, isTerminal, stripControlChars } from '../terminal.ts';
import { type WatchOptions, watch, withWatch } from '../watch.ts';

const indent = ' '.repeat(10);
/**
 * Maximum number of output lines shown per problem. For a failing service, that is enough for the summary
 * line and the lines that name the causes.
 */
const outputLinesMax = 4;

interface Options extends SharedOptions, WatchOptions, Selection {
  readonly status?: string;
}

export function command(io: Io): Command {
  return withSelection(withWatch(withAgent(new Command())), 'problems')
    .argument('[name]', 'only problems of this node, service, check or NODE/CHECK')
    .addOption(
      new Option('--status <status>', 'only problems with this status or severity').choices([
        'critical',
        'warning',
        'stale',
        'failed',
        'missing',
      ]),
    )
    .action((name: string | undefined, options: Options) =>
      watch(options, io, (screen) => show(name, options, screen)),
    );
}

/** Returns the problems that match, together with their causes. Throws `Exit` for an unknown name. */
async function select(
  api: Api,
  problems: readonly ApiProblem[],
  name: string | undefined,
  options: Options,
): Promise<ApiProblem[]> {
  const path = await selectionOfPath(api, name, options);
  if (path !== undefined) return select(api, problems, undefined, { ...options, ...path });
  const candidates =
    options.site === undefined ? problems : ofNodes(problems, await readSiteNodes(api, options.site));
  const matching = candidates.filter(
    ({ ID, Kind, Node, ServiceID, ServiceName, CheckID, CheckName, Status, Severity }) => {
      const row = {
        Node,
        ServiceID,
        ServiceName,
        CheckID: Kind === 'node' ? serfHealth : CheckID,
        Name: CheckName,
      };
      const isNamed = name === ID || name === Node || isSelected(row, { check: name });
      return isNamed && isSelected(row, options) && [undefined, Status, Severity].includes(options.status);
    },
  );
  if (matching.length === 0) {
    await requireSelected(api, options);
    if (name !== undefined)
      await requireName(api, 'node, service or check', ['Node', 'Name', ...checkNameFields], name);
  }
  const ids = new Set(matching.flatMap(({ ID, Causes }) => [ID, ...Causes]));
  return problems.filter(({ ID }) => ids.has(ID));
}

/** Returns the problems of these nodes, and those that they cause, such as that of a whole service. */
function ofNodes(problems: readonly ApiProblem[], nodes: ReadonlySet<string>): ApiProblem[] {
  const ids = new Set(problems.flatMap(({ ID, Node }) => (nodes.has(Node) ? ID : [])));
  return problems.filter(({ ID, Causes }) => [ID, ...Causes].some((id) => ids.has(id)));
}

async function show(name: string | undefined, options: Options, io: Io): Promise<void> {
  const api = apiOf(options, io);
  const all = await api.json('/v1/problems');
  const isWhole =
    (name ?? options.site ?? options.node ?? options.service ?? options.check ?? options.status) ===
    undefined;
  const list = isWhole ? all : { ...all, Problems: await select(api, all.Problems, name, options) };
  if (options.format === 'json') return printJson(io, list);
  const kinds = await readKinds(api, relatedNodes(list.Problems));
  const entries = [false, true].flatMap((isExpected) =>
    formatEntries(
      list.Problems.filter(({ Expected }) => Expected === isExpected),
      io.display,
      kinds,
    ),
  );
  // These hosts are no problem yet, but they explain a summary such as "No open problems; 4 of 5 hosts
  // alive".
  const away = list.Nodes.Alive < list.Nodes.Expected ? await readExpectedHosts(api) : [];
  const notes = awaySentences(away).map((text) => wrap(text, io.display.columns).join('\n'));
  if (all.Nodes.Expected === 1 && (await unlessFailed(api.json('/v1/status/cluster')))?.IsRemote)
    notes.push(wrap(remoteViewNote, io.display.columns).join('\n'));
  // Always count the whole cluster, because a check without a problem of its own may be on a host that has
  // failed.
  const summary = summaryOf(countProblems(all));
  const heading = isWhole
    ? summary
    : `Matching problems: ${entries.length || 'none'}. Whole cluster: ${summary}`;
  await io.print(`${[heading, ...entries, ...notes].join('\n\n')}\n`);
}

export function summaryOf(counts: ProblemCounts): string {
  return [headlineOf(counts), expectedText(counts), nodesText(counts)].filter(Boolean).join('; ');
}

/** Returns one block for each problem that the summary counts. A service and its causes share a block. */
export function formatEntries(
  problems: readonly ApiProblem[],
  display: Display,
  kinds?: ReadonlyMap<string, NodeKind>,
): string[] {
  const printed = new Set<ApiProblem>();
  return combineProblems(problems).map(({ problem, related }) => {
    // A service that fails because of many hosts is printed only with the first of them.
    const others = related.filter((each) => !printed.has(each));
    for (const each of others) printed.add(each);
    // The name of a host or site would not say which of its checks, such as Kubernetes workloads, are affected.
    const hasOwnBlock = ({ Kind, Node }: ApiProblem) =>
      Kind === 'service' || (Kind === 'check' && ['host', 'site'].includes(kinds?.get(Node) ?? 'host'));
    const behindLink = problem.Kind === 'service' ? [] : others.filter((each) => !hasOwnBlock(each));
    const isSummed = behindLink.length > 1;
    const parts = others
      .filter((each) => !isSummed || hasOwnBlock(each))
      .map((each) => formatProblem(each, isCauseOf(each, problem) ? '  cause' : '  affects', display));
    if (isSummed) parts.unshift(formatBlock('  affects', behindLinkLines(behindLink, kinds), display));
    return [formatProblem(problem, problem.Status, display), ...parts].join('\n');
  });
}

/** Returns the nodes whose kind `formatEntries` needs for its first `entriesMax` entries. */
export function relatedNodes(problems: readonly ApiProblem[], entriesMax = Infinity): string[] {
  const entries = combineProblems(problems).slice(0, entriesMax);
  return entries.flatMap(({ related }) => related.map(({ Node }) => Node));
}

/** The block of a service also has what depends on it, and its checks that only notify, such as that of a repair. */
function isCauseOf(related: ApiProblem, { Kind, ServiceName, Causes }: ApiProblem): boolean {
  if (Kind !== 'service' || related.Kind !== 'check' || related.ServiceName !== ServiceName) return false;
  // The list has at most 100 causes, and none for a token that may not read all nodes.
  const isComplete = Causes.length > 0 && Causes.length < 100;
  return related.Causes.length === 0 && (!isComplete || Causes.includes(related.ID));
}

/**
 * Returns a line for each kind and status of the nodes behind a failed link, such as
 * `12 hosts (failed): till-1, till-2 …`.
 */
function behindLinkLines(problems: readonly ApiProblem[], kinds?: ReadonlyMap<string, NodeKind>): string[] {
  return nodeKinds.flatMap((kind) => {
    const ofKind = problems.filter(({ Node }) => (kinds?.get(Node) ?? 'host') === kind);
    return [...Map.groupBy(ofKind, ({ Status }) => Status)].map(([status, group]) => {
      const names = [...new Set(group.map(({ Node }) => Node))].sort();
      return `${kindCount(names.length, kind)} (${status}): ${joinNames(names)}`;
    });
  });
}

/**
 * Formats one problem as an indented block. A table of 80 columns would have no room for both the check's
 * output and the reason why nobody was notified.
 */
function formatProblem(problem: ApiProblem, label: string, display: Display): string {
  const again = problem.HealthySeconds === undefined ? '' : ', has since recovered and failed again';
  const worse = problem.CriticalSince
    ? ` as a warning, became critical ${timeOrAge(problem.CriticalSince, display)}`
    : '';
  const lines = [
    `${subjectOf(problem)}, began ${about(problem.SinceEstimated)}${timeOrAge(problem.Since, display)}${worse}${problem.Flapping ? '' : again}`,
    ...formatJobTimes(outputBelowTitle(problem), (time) => (isTerminal(display) ? clockTime(time) : time))
      .trim()
      .split(/\r?\n/, outputLinesMax)
      .map((line) => cutEnd(line, 500)),
    ...(problem.Notes ? [`Note: ${problem.Notes.replace(/\s+/g, ' ')}`] : []),
    notifiedText(problem),
  ];
  return formatBlock(label, lines, display);
}

function formatBlock(label: string, lines: readonly string[], display: Display): string {
  const status = stripControlChars(label).padEnd(indent.length);
  const [first, ...rest] = lines
    .filter((text) => text !== '')
    .flatMap((text) => wrap(stripControlChars(text), display.columns - indent.length));
  return [(display.colors ? paintStatus(status) : status) + first, ...rest].join(`\n${indent}`);
}

/**
 * Returns the name of the failing node, check or service, including the name that `rollcall ack` accepts for
 * it.
 */
function subjectOf({ ID, Kind, Node, ServiceName, CheckID, CheckName, Title }: ApiProblem): string {
  if (Kind === 'service') return `${Title ?? `service ${ServiceName}`} (${ID})`;
  if (Title !== undefined) return CheckID === '' ? Title : `${Title} (${Node}/${CheckID})`;
  const names = [
    [CheckID, ServiceName].includes(CheckName) ? '' : CheckName,
    ServiceName && `service ${ServiceName}`,
  ].filter(Boolean);
  return [Node, CheckID].filter(Boolean).join('/') + (names.length === 0 ? '' : ` (${names.join(', ')})`);
}
