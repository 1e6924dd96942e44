/**
 * Adds to one page of a list the figures that are not in the catalog: response times, certificates, disk and
 * memory, recent history, and the runs of cron jobs. The work depends on the page, not on the cluster's size.
 */
import type { Access } from '../../../proto/acl/access.ts';
import { runSliced, type Work } from '../../../proto/runtime/slices/scheduler.ts';
import type { CheckRow } from '../../../proto/schema/catalog.ts';
import { networkTypes } from '../../../proto/schema/check-type-table.ts';
import { httpPhases, type PhaseTimes } from '../../../proto/schema/http-phases.ts';
import type { CheckFigures, ListedCheck, ListedNode, NodeFigures } from '../../../proto/schema/lists.ts';
import type { NewestResult } from '../../../proto/schema/rpc/agents.ts';
import { isoTime } from '../../../proto/time/iso-time.ts';
import { shownCheckName } from '../../../proto/wording/plain-words.ts';
import type { History } from '../../events/history.ts';
import { cronJobStatus } from '../../leader/applied/cron-jobs.ts';
import { type Now, readAvailability } from '../../state/fsm/availability/read.ts';
import { dayMs } from '../../state/fsm/availability/time.ts';
import { hostsOf, isOrdinary } from './hosts.ts';
import { newestResults, type ResultPorts } from './newest-results.ts';
import { byWorst, cutText } from './page.ts';
import { partSecondsFor, recentHistory, type Timeline } from './recent-history.ts';

const rowsMax = 100;
/** The history of a check costs a search of the event log's index, so fewer rows get one. */
const checkHistoriesMax = 20;
/** Maximum number of checks of each type from which the figures of one node are taken. */
const checksPerTypeMax = 8;
const failureLengthMax = 500;
const uptimeMs = 30 * dayMs;

export interface FigurePorts extends ResultPorts {
  readonly access: Access;
  readonly history: Pick<History, 'read'>;
  now(): Now;
}

export async function withCheckFigures(
  rows: readonly ListedCheck[],
  outputMax: number,
  ports: ResultPorts,
): Promise<ListedCheck[]> {
  const checks = rows
    .slice(0, rowsMax)
    .map(({ Node, ID, Status }) => ({ node: Node, id: ID, status: Status }));
  const results = await newestResults(checks, outputMax, ports);
  return rows.map((row, at) => {
    const result = checks[at] && results.get(checks[at]);
    if (result === undefined) return row;
    const Figures = {
      Time: isoTime(result.atWallMs),
      Output: cutText(result.output, outputMax),
      IntervalSeconds: result.intervalMs && result.intervalMs / 1_000,
      ResponseMs: result.responseMs,
      CertificateEnd: isoTime(result.certificateEndWallMs),
      ...(result.phasesMs && { Phases: phasesOf(result.phasesMs) }),
    };
    return { ...row, Figures };
  });
}

function phasesOf(timesMs: PhaseTimes): NonNullable<CheckFigures['Phases']> {
  return httpPhases.flatMap((Name) => (timesMs[Name] === undefined ? [] : { Name, Ms: timesMs[Name] }));
}

export async function withCheckHistories(
  rows: readonly ListedCheck[],
  { history, access, now }: FigurePorts,
): Promise<ListedCheck[]> {
  const { wallMs } = now();
  const timelines: Timeline[] = [];
  for (const { Node, ID } of rows.slice(0, checkHistoriesMax))
    timelines.push(await history.read({ node: Node, check: ID, sinceWallMs: wallMs - uptimeMs }, access));
  const partSeconds = partSecondsFor(timelines, wallMs);
  return rows.map((row, at) =>
    timelines[at] ? { ...row, History: recentHistory(timelines[at], partSeconds, wallMs) } : row,
  );
}

export async function withNodeFigures(
  rows: readonly ListedNode[],
  ports: FigurePorts,
): Promise<ListedNode[]> {
  const nodes = await runSliced(ports.clock, readNodes(rows.slice(0, rowsMax), ports), 'reads');
  const { wallMs } = ports.now();
  const partSeconds = partSecondsFor(
    nodes.flatMap(({ timeline }) => timeline ?? []),
    wallMs,
  );
  const results = await newestResults(
    nodes.flatMap(({ measuring }) => measuring),
    failureLengthMax,
    ports,
  );
  const spans = await checkSpans(
    nodes.flatMap(({ timeline, checks }) => (timeline ? checks : [])),
    ports,
  );
  const first = nodes.map(({ row, checks, measuring, timeline, job }) => ({
    ...row,
    Figures: {
      ...measuredFigures(measuring, results),
      CheckCount: checks.length,
      Failing: row.State === 'alive' ? worstFailure(checks, results) : null,
      History:
        timeline &&
        recentHistory(
          timeline,
          partSeconds,
          wallMs,
          checks.map((check) => spans.get(check)!),
        ),
      Job: job,
    },
  }));
  return [...first, ...rows.slice(rowsMax)];
}

/**
 * Returns the statuses of checks during the last day. The event log is searched only for the 20 checks that
 * changed last in that time. The others get their current status since its start.
 */
async function checkSpans(checks: readonly CheckRow[], { history, access, now }: FigurePorts) {
  const sinceWallMs = now().wallMs - dayMs;
  const changedWallMs = ({ lastChange }: CheckRow) => Date.parse(lastChange);
  const spans = new Map<CheckRow, Timeline['spans']>(
    checks.map((check) => [check, [{ status: check.status, fromWallMs: changedWallMs(check) }]]),
  );
  const changed = checks
    .filter((check) => changedWallMs(check) > sinceWallMs)
    .sort((a, b) => changedWallMs(b) - changedWallMs(a));
  for (const check of changed.slice(0, checkHistoriesMax))
    spans.set(check, (await history.read({ node: check.node, check: check.id, sinceWallMs }, access)).spans);
  return spans;
}

/** What the servers themselves know about a node. */
interface StoredNode {
  readonly row: ListedNode;
  /** The checks that the token may read. */
  readonly checks: readonly CheckRow[];
  /** The checks whose newest results are needed. */
  readonly measuring: readonly CheckRow[];
  readonly timeline: Timeline | null;
  readonly job: NodeFigures['Job'];
}

function* readNodes(rows: readonly ListedNode[], ports: FigurePorts): Work<StoredNode[]> {
  const { state, access } = ports;
  const nodes: StoredNode[] = [];
  for (const row of rows) {
    const [host] = hostsOf(state, { node: row.Name, service: '', kind: '' }, access);
    const checks = host?.checks.filter(isOrdinary) ?? [];
    const measuring = (row.Kind === 'target' ? networkTypes : ['disk', 'memory']).flatMap((type) =>
      checks.filter((check) => check.type === type).slice(0, checksPerTypeMax),
    );
    const run = state.cronRuns.get(row.Name);
    const job = run === undefined ? null : { ...cronJobStatus(state, run), Output: '' };
    nodes.push({ row, checks, measuring, timeline: timelineOf(row, ports), job });
    yield;
  }
  return nodes;
}

function timelineOf({ Name: name, Kind }: ListedNode, { state, access, now }: FigurePorts): Timeline | null {
  if ((Kind !== 'target' && Kind !== 'site') || !access.readsWhole('node', name)) return null;
  const query = { kind: 'node', name, sinceWallMs: now().wallMs - uptimeMs, dayStartsWallMs: [] } as const;
  const { spans, figures } = readAvailability(state, query, now());
  return { spans, upMs: figures.upMs, knownMs: figures.upMs + figures.downMs };
}

type Results = ReadonlyMap<CheckRow, NewestResult>;

function measuredFigures(checks: readonly CheckRow[], results: Results) {
  const ends = checks.flatMap((check) => results.get(check)?.certificateEndWallMs ?? []);
  const usageOf = (type: string) => {
    const ofType = checks.filter((check) => check.type === type);
    const shares = ofType.flatMap((check) => results.get(check)?.usedPercent ?? []);
    if (shares.length === 0) return null;
    return { Percent: Math.max(...shares), Status: ofType.map(({ status }) => status).sort(byWorst)[0]! };
  };
  return {
    // Always the same check counts. Otherwise a website that does not respond would get the time of its ping.
    ResponseMs: (checks[0] && results.get(checks[0])?.responseMs) ?? null,
    CertificateEnd: ends.length === 0 ? '' : isoTime(Math.min(...ends)),
    Disk: usageOf('disk'),
    Memory: usageOf('memory'),
  };
}

function worstFailure(checks: readonly CheckRow[], results: Results): NodeFigures['Failing'] {
  const failing = checks.filter(({ status }) => status !== 'passing' && status !== 'pending');
  const [worst] = failing.sort((a, b) => byWorst(a.status, b.status));
  if (worst === undefined) return null;
  const { output } = results.get(worst) ?? worst;
  return { Name: shownCheckName(worst.name) || worst.id, Output: cutText(output, failureLengthMax) };
}
