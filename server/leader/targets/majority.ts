/**
 * Combines the results of several agents into the status of one check of a target (a host or URL that has no
 * agent of its own).
 */
import type { Votes } from '../../../proto/schema/result-cause.ts';
import type { AgentView, TargetResult } from '../../../proto/schema/rpc/applied.ts';

/** The statuses that agents can vote for, from best to worst. */
const severities: readonly string[] = ['passing', 'warning', 'critical'];

/**
 * What an assigned agent has reported for the current definition; undefined if it has reported nothing yet.
 */
export type AgentResult = Pick<TargetResult, 'status' | 'isConfirmed'> | undefined;

export interface Majority {
  readonly status: string;
  /** Whether all results have arrived but no status has a majority. */
  readonly isTie: boolean;
  /** Whether at least one agent is running the check. */
  readonly isChecked: boolean;
  /** Whether an agent has no usable result yet, but is expected to deliver one. */
  readonly isWaiting: boolean;
  /**
   * Whether at least half of the assigned agents report something worse than `status`. Agents that have no
   * result yet count toward the total.
   */
  readonly isHalfWorse: boolean;
}

/**
 * Whether the agent has no vote and is not waited for, because it cannot run the check or its result is too
 * old.
 */
export function isAbstention(result: AgentResult): boolean {
  return result?.status === 'refused' || result?.status === 'stale';
}

/** Whether an agent's result counts as a vote for a check whose status is `current`. */
export function isUsable(result: AgentResult, current: string): boolean {
  if (result === undefined || !severities.includes(result.status)) return false;
  // One lost request must not begin the uptime of a new check with an outage.
  if (current === 'pending' && result.status === 'critical') return result.isConfirmed;
  // A result that differs from the current status counts only once it is confirmed, that is, once the agent
  // has seen it as often as `failures_before_critical` or a similar threshold requires. Otherwise an agent
  // that has just taken over the check would bypass the threshold with its first result.
  return result.isConfirmed || result.status === current || !severities.includes(current);
}

/**
 * Computes a check's status as the median of the agents' results: critical if more than half are critical,
 * passing if more than half are passing. With an even number of results, the current status is kept if it
 * lies between the two middle results. With `prefersBetter`, such a tie gives the better of the two instead.
 *
 * A result that is still outstanding could be anything, so the status changes only if it would change
 * whatever those results are. Otherwise the first agent to report to a new leader, or after a reassignment,
 * would be a majority by itself.
 */
export function majorityOf(
  current: string,
  reported: readonly AgentResult[],
  prefersBetter = false,
): Majority {
  const now = severities.indexOf(current);
  const results: number[] = [];
  let awaited = 0;
  for (const result of reported) {
    if (isAbstention(result)) continue;
    if (isUsable(result, current)) results.push(severities.indexOf(result!.status));
    else awaited += 1;
  }
  const isChecked = reported.some((result) => result !== undefined && !isAbstention(result));
  const isWaiting = awaited > 0;
  if (results.length === 0)
    return { status: current, isTie: false, isChecked, isWaiting, isHalfWorse: false };
  results.sort();
  const total = results.length + awaited;
  const lowest = results[Math.floor((total - 1) / 2) - awaited] ?? 0;
  const highest = results[Math.floor(total / 2)] ?? severities.length - 1;
  const isTie = !isWaiting && lowest !== highest;
  const kept = now === -1 && lowest !== highest ? now : Math.min(highest, Math.max(lowest, now));
  const next = isTie && prefersBetter ? lowest : kept;
  const isHalfWorse = 2 * results.filter((severity) => severity > Math.max(0, next)).length >= total;
  return { status: severities[next] ?? current, isTie, isChecked, isWaiting, isHalfWorse };
}

/**
 * The agents that have been assigned to a check while it has had one status. A tie does not begin a failure,
 * so it ends one too, or a host that can never reach a target would keep that target down. But if two of
 * three agents see a failure and one of the two is switched off, the resulting tie says nothing new.
 */
export class Voters {
  readonly status: string;
  /** For each agent, whether it has ever voted for `status` or a worse one. */
  readonly #hasAgreed = new Map<string, boolean>();

  constructor(status: string) {
    this.status = status;
  }

  /**
   * Notes the votes of the assigned agents, and returns whether a tie may improve the status: an agent that
   * saw the failure now sees something better, or no agent's vote is missing.
   */
  note(agents: readonly string[], results: readonly AgentResult[]): boolean {
    let votes = 0;
    let hasImproved = false;
    for (const [at, node] of agents.entries()) {
      const hasVote = isUsable(results[at], this.status);
      const isBetter = hasVote && severities.indexOf(results[at]!.status) < severities.indexOf(this.status);
      const hasAgreed = this.#hasAgreed.get(node) === true;
      this.#hasAgreed.set(node, hasAgreed || (hasVote && !isBetter));
      hasImproved ||= hasAgreed && isBetter;
      if (hasVote) votes += 1;
    }
    return hasImproved || votes === this.#hasAgreed.size;
  }
}

/**
 * Builds the check's output: the output of an agent in the majority and, for a failure, the status that each
 * agent saw.
 */
export function outputOf(status: string, views: readonly AgentView[]): string {
  const { output = '' } = views.find((view) => view.status === status) ?? {};
  return status === 'passing' ? output : withVotes(output, status, views);
}

export function withVotes(output: string, status: string, votes: Votes): string {
  const agreeing = votes.filter((vote) => vote.status === status);
  const agents = votes.length === 1 ? 'agent' : 'agents';
  return `${output.trimEnd()}\n${agreeing.length} of ${votes.length} ${agents}: ${summaryOf(votes)}`.trim();
}

const statusTexts: Readonly<Record<string, string>> = {
  pending: 'no result yet',
  failed: 'has failed',
  left: 'has left',
};

/** Lists each agent's status, such as `web-1 critical, web-2 has failed, web-3 no result yet`. */
export function summaryOf(votes: Votes): string {
  return votes.map(({ node, status }) => `${node} ${statusTexts[status] ?? status}`).join(', ');
}
