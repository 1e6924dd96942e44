/**
 * Builds the text for the `${context}` placeholder of notification templates. The text names the cause of the problems,
 * or what is still failing.
 */

import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import { durationText } from '../../../proto/text/duration.ts';
import type { Catalog } from '../../catalog/catalog.ts';
import { nodeDependenciesKey, stoppedParents } from '../../fsm/problems/dependencies.ts';
import type { State } from '../../fsm/state.ts';
import type { Alert } from '../notification.ts';
import { subjectOf } from './message-text.ts';

interface Causes {
  /** The name of the failed dependency (from `depends_on`) of each problem, or '' for a problem without one. */
  readonly parents: readonly string[];
  /** Metadata that the failing nodes have in common. */
  readonly meta: readonly string[];
  readonly isOutage: boolean;
}

const namesMax = 5;
/** A notification mentions the age of the check output if the output is at least this old. */
const oldOutputMs = 30_000;
/**
 * A notification names the metadata that the failing nodes have in common only if at least this many nodes are failing.
 * Fewer nodes often have something in common by chance.
 */
const commonNodesMin = 3;
const commonShare = 0.8;

/** Returns the lines that describe the cause of the problems; [] if nothing is known about the cause. */
export function causeLines({ parents, meta, isOutage }: Causes): string[] {
  const names = listOf([...new Set(parents)].filter((name) => name !== ''));
  const lines: string[] = [];
  if (names !== '') lines.push(isOutage ? `Cause: ${names}` : `Waited for ${names}, which was down too`);
  if (meta.length > 0) lines.push(`The nodes have in common: ${listOf(meta)}`);
  return lines;
}

const pausedLines = {
  deregistered: 'The check is not registered at the moment',
  left: 'Its node was shut down',
  pending: 'The check has no new result yet',
};

/** Returns the additional context lines for a notification about a single problem. `wallMs` is in Unix milliseconds. */
export function problemLines(
  { catalog, problems }: Readonly<State>,
  problem: Problem,
  wallMs: number,
): string[] {
  const lines = stoppedParents(catalog, problem).map(
    (name) => `Depends on node ${name}, which was shut down`,
  );
  if (problem.ended !== null) return lines;
  if (problem.paused !== '') lines.push(pausedLines[problem.paused]);
  if (problem.kind === 'check' && problem.service === '') {
    // Name the services that this node check takes down, because they get no notification of their own and would not be
    // mentioned anywhere else.
    const names = [...new Set(catalog.servicesOf(problem.node).map(({ name }) => name))].filter((name) => {
      const service = problems.get('')?.get(name);
      return service?.ended === null && service.causes.includes(problem.key);
    });
    if (names.length > 0) lines.push(`Services that fail because of it: ${listOf(names)}`);
  }
  // The output may be old, because agents send it to the servers only when the status changes.
  const row = problem.paused === '' ? catalog.check(problem.node, problem.check) : undefined;
  const ageMs = wallMs - (Date.parse(row?.lastChange ?? '') || problem.sinceWallMs);
  if (problem.kind === 'check' && problem.output !== '' && ageMs >= oldOutputMs) {
    lines.push(`Output (up to ${durationText(ageMs)} old):`);
  }
  return lines;
}

/**
 * Returns the metadata, as `name=value`, that nearly all of the given nodes share and that few other nodes have. Such
 * metadata, for example a rack, may point to the cause.
 */
export function commonMeta(catalog: Catalog, nodes: ReadonlySet<string>): string[] {
  if (nodes.size < commonNodesMin) return [];
  const counts = new Map<string, { all: number; failing: number }>();
  for (const { name, meta } of catalog.nodes()) {
    for (const [key, value] of Object.entries(meta ?? {})) {
      if (value === '' || key === nodeDependenciesKey) continue;
      const pair = `${key}=${value}`;
      const { all, failing } = counts.get(pair) ?? { all: 0, failing: 0 };
      counts.set(pair, { all: all + 1, failing: failing + (nodes.has(name) ? 1 : 0) });
    }
  }
  return [...counts]
    .filter(([, { all, failing }]) => failing >= commonShare * Math.max(all, nodes.size))
    .map(([pair]) => pair);
}

export function stillFailingText(alerts: readonly Alert[]): string {
  return `Still failing: ${listOf(alerts.map(subjectOf))}`;
}

function listOf(names: readonly string[]): string {
  const more = names.length > namesMax ? ` and ${names.length - namesMax} more` : '';
  return `${names.slice(0, namesMax).join(', ')}${more}`;
}
