/** How the results of several agents become the status of one check of a target. */
import type { AgentView, TargetResult } from '../../proto/schema/rpc/fleet.ts';

/** From the best to the worst. */
const severities: readonly string[] = ['passing', 'warning', 'critical'];

/** What an assigned agent has reported for the current definition; undefined if it has reported nothing yet. */
export type AgentResult = Pick<TargetResult, 'status' | 'isConfirmed'> | undefined;

export interface Majority {
  readonly status: string;
  /** All results are in, and no status has a majority. */
  readonly isTie: boolean;
  /** At least one agent runs the check. */
  readonly isChecked: boolean;
  /** An agent has no usable result yet, but will have one. */
  readonly isWaiting: boolean;
  /** At least half of the agents, including the awaited ones, see something worse than `status`. */
  readonly isHalfWorse: boolean;
}

/** Whether a result counts for a check with the status `current`. */
export function isUsable(result: AgentResult, current: string): boolean {
  if (result === undefined || !severities.includes(result.status)) return false;
  // The thresholds of a check, such as failures_before_critical, also hold for an agent that has just taken over.
  return result.isConfirmed || result.status === current || !severities.includes(current);
}

/**
 * The status is the median of the results: critical if more than half are critical, passing if more than half are passing.
 * With an even number, any status between the two middle results stays as it is.
 *
 * An agent whose result is still to come could have any, so the status changes only if it does so for all of them. Otherwise the
 * first agent to report, to a new leader or after a move, would be a majority by itself.
 */
export function majorityOf(current: string, reported: readonly AgentResult[]): Majority {
  const now = severities.indexOf(current);
  const results: number[] = [];
  let awaited = 0;
  for (const result of reported) {
    if (result?.status === 'refused' || result?.status === 'stale') continue;
    if (isUsable(result, current)) results.push(severities.indexOf(result!.status));
    else awaited += 1;
  }
  const isChecked = reported.some(
    (result) => result !== undefined && result.status !== 'refused' && result.status !== 'stale',
  );
  const isWaiting = awaited > 0;
  if (results.length === 0)
    return { status: current, isTie: false, isChecked, isWaiting, isHalfWorse: false };
  results.sort();
  const total = results.length + awaited;
  const lowest = results[Math.floor((total - 1) / 2) - awaited] ?? 0;
  const highest = results[Math.floor(total / 2)] ?? severities.length - 1;
  const isTie = !isWaiting && lowest !== highest;
  const next = now === -1 && lowest !== highest ? now : Math.min(highest, Math.max(lowest, now));
  const isHalfWorse = 2 * results.filter((severity) => severity > Math.max(0, next)).length >= total;
  return { status: severities[next] ?? current, isTie, isChecked, isWaiting, isHalfWorse };
}

/** The output of the check: what the majority saw, and for a failure also who saw what. */
export function outputOf(status: string, views: readonly AgentView[]): string {
  const agreeing = views.filter((view) => view.status === status);
  const { output = '' } = agreeing[0] ?? {};
  if (status === 'passing') return output;
  const agents = views.length === 1 ? 'agent' : 'agents';
  return `${output.trimEnd()}\n${agreeing.length} of ${views.length} ${agents}: ${summaryOf(views)}`.trim();
}

/** `web-1 critical, web-2 passing, web-3 no result yet` */
export function summaryOf(views: readonly AgentView[]): string {
  return views
    .map(({ node, status }) => `${node} ${status === 'pending' ? 'no result yet' : status}`)
    .join(', ');
}
