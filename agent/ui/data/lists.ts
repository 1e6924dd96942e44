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
export function hasRuns({ Type }: ListedCheck): boolean {
  return !['ttl', 'alias', 'maintenance', 'cron_job', 'refused', ''].includes(Type);
}
