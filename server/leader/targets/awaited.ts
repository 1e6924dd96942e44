/**
 * Limits how long the leader waits for one agent's result when it determines the status of a target (a host
 * or URL that several agents check). Without a limit, an agent that reports "no result yet" forever would
 * freeze the target's status, whatever the other agents see.
 */
import type { Clock } from '../../../proto/runtime/host.ts';
import type { CheckDefinition } from '../../../proto/schema/definitions.ts';
import { parseCron } from '../../../proto/time/cron.ts';
import { failedRunsOf } from './detection-time.ts';
import { type AgentResult, isUsable } from './majority.ts';

/**
 * Minimum number of check runs that the leader waits for an agent's result. Checks with higher thresholds get
 * more runs.
 */
const runsMin = 3;
/**
 * Time allowed for an agent to restart. The leader never waits less than this, even if the check runs every
 * second.
 */
export const restartMs = 30_000;
/**
 * Maximum number of scheduled runs that are evaluated for a check with `cron`, so that very high thresholds
 * stay cheap.
 */
const cronRunsMax = 100;

/**
 * Tracks how long the leader has waited for each agent's result of one check of a target (a host or URL that
 * several agents check). An instance exists only while a usable result is missing.
 */
export class AwaitedAgents {
  readonly #clock: Pick<Clock, 'wallMs'>;
  readonly #definition: CheckDefinition | undefined;
  /**
   * Start and limit of the wait for each agent's result, by node name. An entry is kept even while the check
   * is not assigned to the agent, so that an agent that leaves and returns does not restart the wait.
   */
  readonly #waits = new Map<string, { readonly sinceMs: number; limitMs?: number; failedMs?: number }>();
  readonly #overdue = new Set<string>();

  /** `definition` is the check's definition, or undefined if this server cannot parse it. */
  constructor(clock: Pick<Clock, 'wallMs'>, definition: CheckDefinition | undefined) {
    this.#clock = clock;
    this.#definition = definition;
  }

  /**
   * Starts, continues or ends the wait for one agent's result. Call it for each assigned agent every time the
   * leader evaluates the check. `current` is the check's status in the catalog, and `nowMs` is how long this
   * server has run as leader.
   */
  note(node: string, result: AgentResult, current: string, nowMs: number): void {
    if (isUsable(result, current)) {
      this.#waits.delete(node);
      this.#overdue.delete(node);
      return;
    }
    const wait = this.#waits.getOrInsert(node, { sinceMs: nowMs });
    if (current === 'pending' && result?.status === 'critical') wait.failedMs ??= nowMs;
    // Compute the actual time limit only after the minimum wait has passed. Right after an election no check
    // has results yet, and the new leader would otherwise evaluate thousands of cron expressions.
    if (nowMs - wait.sinceMs < restartMs) return;
    // By now, the agent has repeated the failed first run of a new check. That run may have had to wait for
    // those of other targets.
    if (current === 'pending' && nowMs - (wait.failedMs ?? nowMs) >= restartMs) this.#overdue.add(node);
    wait.limitMs ??= waitLimitMs(this.#definition, this.#clock.wallMs());
    if (nowMs - wait.sinceMs >= wait.limitMs) this.#overdue.add(node);
  }

  /**
   * Returns the agent's result as it counts toward the majority. If the leader has waited too long for this
   * agent, the agent's latest status counts even though it has not reached the check's threshold
   * (`isConfirmed`). An agent that has no status at all then loses its vote.
   */
  counted(node: string, result: AgentResult): AgentResult {
    if (!this.#overdue.has(node)) return result;
    const status = result === undefined || result.status === 'pending' ? 'stale' : result.status;
    return { status, isConfirmed: true };
  }
}

/**
 * Returns how long to wait for an agent's result: for example 50 s with `interval: 5s` and `timeout: 10s`, or
 * 3 hours and 20 s with `interval: 1h`.
 */
function waitLimitMs(definition: CheckDefinition | undefined, wallMs: number): number {
  if (definition === undefined) return restartMs;
  // Add one timeout for each run that a threshold needs, because each run may last until its timeout and the
  // next run starts only afterwards.
  const needed = Math.max(failedRunsOf(definition), definition.successBeforePassing);
  const runsMs = timeOfRunsMs(definition, Math.max(runsMin, needed), wallMs);
  return Math.max(restartMs, runsMs) + needed * definition.timeoutMs;
}

function timeOfRunsMs(definition: CheckDefinition, runs: number, wallMs: number): number {
  const { cron, intervalMs, retryIntervalMs, recoveryIntervalMs } = definition;
  if (cron === null) return runs * Math.max(intervalMs, retryIntervalMs ?? 0, recoveryIntervalMs ?? 0);
  const schedule = parseCron(cron.expression, cron.timezone);
  let atWallMs: number | null = wallMs;
  for (let left = Math.min(runs, cronRunsMax); left > 0 && atWallMs !== null; left--) {
    atWallMs = schedule.ok ? schedule.next(atWallMs) : null;
  }
  return atWallMs === null ? Number.POSITIVE_INFINITY : atWallMs - wallMs + restartMs;
}
