/** `rollcall problems`: what is wrong now, and who was notified. */
import { Command } from 'commander';
import { combineProblems, countProblems, notifiedText } from '../../../proto/problem-summary.ts';
import type { ApiProblem } from '../../../proto/schema/api/problem.ts';
import type { ProblemCounts } from '../../../proto/schema/lists.ts';
import { type NodeKind, nodeKindNames } from '../../../proto/schema/node-kind.ts';
import { expectedText, headlineOf, nodesText, outputOf } from '../../text/problems.ts';
import { apiOf, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { awaySentences, readExpectedHosts, readKinds } from '../listed-nodes.ts';
import { timeOrAge } from '../output/age.ts';
import { paintStatus } from '../output/colors.ts';
import { cutEnd, wrap } from '../output/width.ts';
import { type Display, type Io, stripControlChars } from '../terminal.ts';
import { type WatchOptions, watch, withWatch } from '../watch.ts';

const indent = ' '.repeat(10);
/**
 * Maximum number of output lines shown per problem. For a failing service, that is enough for the summary line and the
 * lines that name the causes.
 */
const outputLinesMax = 4;

export function command(io: Io): Command {
  return withWatch(withAgent(new Command())).action((options: SharedOptions & WatchOptions) =>
    watch(options, io, (screen) => show(options, screen)),
  );
}

async function show(options: SharedOptions, io: Io): Promise<void> {
  const api = apiOf(options, io);
  const list = await api.json('/v1/problems');
  if (options.format === 'json') return printJson(io, list);
  const kinds = list.Problems.length === 0 ? undefined : await readKinds(api);
  const entries = [false, true].flatMap((isExpected) =>
    formatEntries(
      list.Problems.filter(({ Expected }) => Expected === isExpected),
      io.display,
      kinds,
    ),
  );
  // These hosts are no problem yet, but they explain a summary such as "No open problems; 4 of 5 hosts alive".
  const away = list.Nodes.Alive < list.Nodes.Expected ? await readExpectedHosts(api) : [];
  const notes = awaySentences(away).map((text) => wrap(text, io.display.columns).join('\n'));
  await io.print(`${[summaryOf(countProblems(list)), ...entries, ...notes].join('\n\n')}\n`);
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
    const label = problem.Kind === 'service' ? '  cause' : '  affects';
    // A service that fails because of many hosts is printed only with the first of them.
    const others = related.filter((each) => !printed.has(each));
    for (const each of others) printed.add(each);
    const parts = others.map((each) => formatProblem(each, label, display, kinds?.get(each.Node)));
    return [formatProblem(problem, problem.Status, display, kinds?.get(problem.Node)), ...parts].join('\n');
  });
}

/**
 * Formats one problem as an indented block. A table of 80 columns would have no room for both the check's output and
 * the reason why nobody was notified.
 */
function formatProblem(problem: ApiProblem, label: string, display: Display, kind?: NodeKind): string {
  const status = stripControlChars(label).padEnd(indent.length);
  const [first, ...rest] = [
    `${kind === undefined ? '' : `${nodeKindNames[kind]} `}${subjectOf(problem)}, began ${timeOrAge(problem.Since, display)}`,
    ...outputOf(problem)
      .trim()
      .split(/\r?\n/, outputLinesMax)
      .map((line) => cutEnd(line, 500)),
    notifiedText(problem),
  ]
    .filter((text) => text !== '')
    .flatMap((text) => wrap(stripControlChars(text), display.columns - indent.length));
  return [(display.colors ? paintStatus(status) : status) + first, ...rest].join(`\n${indent}`);
}

/** Returns the name of the failing node, check or service, including the name that `rollcall ack` accepts for it. */
function subjectOf({ ID, Kind, Node, ServiceName, CheckID, CheckName }: ApiProblem): string {
  if (Kind === 'service') return `service ${ServiceName} (${ID})`;
  const names = [CheckName === CheckID ? '' : CheckName, ServiceName && `service ${ServiceName}`].filter(
    Boolean,
  );
  return [Node, CheckID].filter(Boolean).join('/') + (names.length === 0 ? '' : ` (${names.join(', ')})`);
}
