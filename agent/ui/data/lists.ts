/** Pages of the lists that the servers select and count. */
import { signal } from '@preact/signals';
import type {
  ListedCheck,
  ListedInstance,
  ListedNode,
  ListedService,
  ListPage,
  ProblemCounts,
} from '../../../proto/schema/lists.ts';
import type { ApiProblemPage } from '../../http/ui/lists-schemas.ts';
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

/** Problems also change with time. */
const problemsEveryMs = 4_000;

export function problemsPath(params: Params): string {
  return withParams('/v1/lists/problems', params);
}

export function useProblems(params: Params): ApiProblemPage | undefined {
  return useLive(problemsPath(params), { everyMs: problemsEveryMs });
}

/** Of the whole cluster; null before the first response. */
export const problemCounts = signal<ProblemCounts | null>(null);

/** As `useProblems`, and keeps `problemCounts` current, also in a hidden tab. Each page uses it once. */
export function useAllProblems(params: Params): ApiProblemPage | undefined {
  const path = problemsPath(params);
  const read = async (stop: AbortSignal) => {
    const page = await requestInTurn<ApiProblemPage>(path, stop);
    problemCounts.value = page.Counts;
    return page;
  };
  return useLive(path, { everyMs: problemsEveryMs, always: true, read });
}

/** The agent runs the check, so it can be run now and has a duration. */
export function hasRuns({ Type }: ListedCheck): boolean {
  return !['ttl', 'alias', 'maintenance', 'cron_job', 'refused', ''].includes(Type);
}
