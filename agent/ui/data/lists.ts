/**
 * Loads pages of the lists of checks, instances, nodes and services. The servers filter and count the rows.
 */
import { signal } from '@preact/signals';
import type { ApiProblemPage } from '../../../proto/schema/api/lists.ts';
import type {
  ListedCheck,
  ListedInstance,
  ListedNode,
  ListedService,
  ListPage,
  ProblemCounts,
} from '../../../proto/schema/lists.ts';
import { type Params, requestInTurn, withParams } from './api.ts';
import { useLive } from './live.ts';
import { usePolled } from './polled.ts';

export interface Rows {
  readonly checks: ListedCheck;
  readonly instances: ListedInstance;
  readonly nodes: ListedNode;
  readonly services: ListedService;
}

export function useList<Name extends keyof Rows>(
  name: Name,
  params: Params,
): ListPage<Rows[Name]> | undefined {
  return useLive(withParams(`/v1/lists/${name}`, params));
}

const figuresEveryMs = 5_000;
const historiesEveryMs = 30_000;

/** Adds the newest results to checks of one node. `outputMax` is in characters. */
export function useCheckFigures(checks: readonly ListedCheck[], outputMax = 2_000): ListedCheck[] {
  return useAdded(
    'Figures',
    checks,
    { ...selectionOf(checks), figures: true, output: outputMax },
    figuresEveryMs,
  );
}

/** Adds the recent histories to checks. `selection` is needed if they belong to several nodes. */
export function useCheckHistories(
  checks: readonly ListedCheck[],
  selection = selectionOf(checks),
): ListedCheck[] {
  return useAdded('History', checks, { ...selection, history: true, output: 0 }, historiesEveryMs);
}

function selectionOf(checks: readonly ListedCheck[]): Params {
  return { node: checks[0]?.Node, id: checks.map(({ ID }) => ID) };
}

/** Polls one more field of all these checks. It has its own request, so that the statuses never wait for it. */
function useAdded(
  field: 'Figures' | 'History',
  checks: readonly ListedCheck[],
  params: Params,
  everyMs: number,
): ListedCheck[] {
  const version = checks.map(({ Since, NodeSince }) => Since + NodeSince).join();
  const path = withParams('/v1/lists/checks', { ...params, limit: checks.length });
  const [found] = usePolled<ListPage<ListedCheck>>(path, everyMs, version);
  const rows = typeof found === 'object' ? found.Rows : [];
  return checks.map((check) => ({
    ...check,
    [field]: rows.find(({ Node, ID }) => Node === check.Node && ID === check.ID)?.[field],
  }));
}

/** Interval at which problems are polled. Problems also change as time passes, without any event. */
const problemsEveryMs = 4_000;

export function problemsPath(params: Params): string {
  return withParams('/v1/lists/problems', params);
}

export function useProblems(params: Params): ApiProblemPage | undefined {
  return useLive(problemsPath(params), { everyMs: problemsEveryMs });
}

/** The problem counts of the whole cluster, or null before the first response. */
export const problemCounts = signal<ProblemCounts | null>(null);

/**
 * Loads one page of the problem list and keeps `problemCounts` current, even while the browser tab is hidden.
 * Each view of the web page calls it once.
 */
export function useAllProblems(params: Params): ApiProblemPage | undefined {
  const path = problemsPath(params);
  const read = async (stop: AbortSignal) => {
    const page = await requestInTurn<ApiProblemPage>(path, stop);
    problemCounts.value = page.Counts;
    return page;
  };
  return useLive(path, { everyMs: problemsEveryMs, always: true, read });
}

/**
 * Whether an agent actively runs this check, unlike a TTL check for example. Only such a check can be run on
 * demand and has a duration.
 */
export function hasRuns({ Type, NodeKind }: ListedCheck): boolean {
  // The check of a site moves between agents, so no agent has all its runs.
  if (NodeKind === 'site') return false;
  return !['ttl', 'alias', 'maintenance', 'cron_job', 'refused', ''].includes(Type);
}
