/**
 * Limits how long the status of a target waits for one agent. Without a limit, an agent that reports "no result yet" for ever would keep
 * the target at its last status, whatever the other agents see.
 */
import type { Clock } from '../../proto/host.ts';
import type { CheckDefinition } from '../../proto/schema/definitions.ts';
import { parseCron } from '../../proto/text/cron.ts';
import { type AgentResult, isUsable } from './majority.ts';

/** An agent has the time of this many runs of the check, or of as many as the thresholds of the check need. */
const runsMin = 3;
/** The time for a restart of an agent. No wait is shorter, also if the check runs every second. */
export const restartMs = 30_000;
/** Bounds the computation for a check with `cron` and very high thresholds. */
const cronRunsMax = 100;

/** One for each check that lacks a usable result of one of its agents. */
export class AwaitedAgents {
  readonly #clock: Pick<Clock, 'wallMs'>;
  readonly #definition: CheckDefinition | undefined;
  /** By node name. An agent stays here while it is not assigned, so that leaving and returning does not start its time again. */
  readonly #waits = new Map<string, { readonly sinceMs: number; limitMs?: number }>();
  readonly #overdue = new Set<string>();

  /** `definition` is undefined if this server cannot parse it. */
  constructor(clock: Pick<Clock, 'wallMs'>, definition: CheckDefinition | undefined) {
    this.#clock = clock;
    this.#definition = definition;
  }

  /** Call it in each round for each agent of the target. `current` is the status of the check, `nowMs` the time of this leader. */
  note(node: string, result: AgentResult, current: string, nowMs: number): void {
    if (isUsable(result, current)) {
      this.#waits.delete(node);
      this.#overdue.delete(node);
      return;
    }
    const wait = this.#waits.get(node) ?? { sinceMs: nowMs };
    this.#waits.set(node, wait);
    // A new leader waits briefly for all checks, and must not evaluate thousands of cron expressions for that.
    if (nowMs - wait.sinceMs < restartMs) return;
    wait.limitMs ??= waitLimitMs(this.#definition, this.#clock.wallMs());
    if (nowMs - wait.sinceMs >= wait.limitMs) this.#overdue.add(node);
  }

  /** The result as it counts. When the time of an agent is over, its unconfirmed status counts, and without a status it has no vote. */
  counted(node: string, result: AgentResult): AgentResult {
    if (!this.#overdue.has(node)) return result;
    const status = result === undefined || result.status === 'pending' ? 'stale' : result.status;
    return { status, isConfirmed: true };
  }
}

/** For example 40 s with `interval: 5s` and `timeout: 10s`, and 3 hours and 10 s with `interval: 1h`. */
function waitLimitMs(definition: CheckDefinition | undefined, wallMs: number): number {
  if (definition === undefined) return restartMs;
  // Each run that a threshold needs may last until its timeout, and the next one starts only after it.
  const needed = Math.max(1, definition.failuresBeforeCritical, definition.successBeforePassing);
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
