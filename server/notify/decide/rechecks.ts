import { isExpected } from '../../../proto/errors.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import { groupBy } from '../../../proto/runtime/group-by.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { isReservedCheckId } from '../../../proto/schema/built-in-checks.ts';
import { isSite } from '../../../proto/schema/catalog.ts';
import { recheckMs, targetCheckId } from '../../../proto/schema/constants.ts';
import { outputChecksMax } from '../../../proto/schema/rpc/agents.ts';
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import type { State } from '../../state/fsm/state.ts';

/** Interval at which the leader asks the agents whether the runs have ended. */
export const recheckPollMs = 250;
/** An agent states the timeout, and must not hold a problem back for long. */
const timeoutMsMax = 10 * 60_000;
/** How long the outcome is kept for a pass that is late. */
const keptMs = 10 * 60_000;

/** One run: the agent, and the id that the check has on that agent. */
type Run = { readonly agent: string; readonly id: string };

/** Whether agents can be asked for a new result of this problem's check. */
export function canRecheck(state: Readonly<State>, problem: Problem): boolean {
  const { kind, ended, paused, status } = problem;
  const isRegistered = ended === null && (paused === '' || paused === 'pending');
  return kind === 'check' && isRegistered && status !== 'stale' && runsOf(state, problem).length > 0;
}

function runsOf({ catalog, targetAgents }: Readonly<State>, { node, check }: Problem): Run[] {
  const [host, row] = [catalog.node(node), catalog.check(node, check)];
  if (host === undefined || row === undefined || isReservedCheckId(check)) return [];
  // A check with `cron` must run only at its times.
  if (row.definition.Scheduled || row.type === 'ttl') return [];
  if (!host.external) return [{ agent: node, id: check }];
  const runner = isSite(host) && catalog.check(node, row.definition.ItemOf ?? check)?.definition.AliasNode;
  if (runner) return [{ agent: runner, id: check }];
  return (targetAgents.get(node) ?? []).map((agent) => ({ agent, id: targetCheckId(node, check) }));
}

interface Recheck {
  /** Lets the agents distinguish this request from an earlier one about the same check. */
  readonly releasedClusterMs: number;
  readonly startedMs: number;
  readonly runs: readonly Run[];
  /** The timeout of the check, once an agent has said it. */
  timeoutMs: number;
  /** The status that the check has after the run, by agent. Null if the agent cannot run the check. */
  readonly statuses: Map<string, string | null>;
}

export interface RecheckPorts {
  readonly clock: Clock;
  readonly localRpc: Pick<Rpc, 'call'>;
  state(): Readonly<State>;
}

export class Rechecks {
  readonly #ports: RecheckPorts;
  readonly #signal: AbortSignal;
  /** By problem id, oldest first. */
  readonly #rechecks = new Map<string, Recheck>();
  /** The agents whose answer is outstanding. */
  readonly #asked = new Set<string>();
  #isPolling = false;

  /** Asks no agent after `signal` has aborted. */
  constructor(ports: RecheckPorts, signal: AbortSignal) {
    this.#ports = ports;
    this.#signal = signal;
  }

  /**
   * Whether a new result confirms the problem, or none has come within 15 s plus the timeout of the check.
   * The first call for a release starts the runs. After a better result this stays false, because the agent's
   * report is about to change the problem.
   */
  isDone(problem: Problem, releasedClusterMs: number): boolean {
    const known = this.#rechecks.get(problem.id);
    if (known?.releasedClusterMs !== releasedClusterMs) {
      this.#start(problem, releasedClusterMs);
      return false;
    }
    const statuses = [...known.statuses.values()];
    const confirming = statuses.filter((each) => each === null || each === problem.status).length;
    return 2 * confirming > known.runs.length || this.#isOverdue(known);
  }

  #start(problem: Problem, releasedClusterMs: number): void {
    const startedMs = this.#ports.clock.nowMs();
    for (const [id, each] of this.#rechecks) {
      if (startedMs - each.startedMs - each.timeoutMs < keptMs) break;
      this.#rechecks.delete(id);
    }
    const runs = runsOf(this.#ports.state(), problem);
    this.#rechecks.delete(problem.id);
    this.#rechecks.set(problem.id, { releasedClusterMs, startedMs, runs, timeoutMs: 0, statuses: new Map() });
    if (!this.#isPolling) void this.#poll();
  }

  #isOverdue({ startedMs, timeoutMs }: Recheck): boolean {
    return this.#ports.clock.nowMs() - startedMs >= recheckMs + timeoutMs;
  }

  async #poll(): Promise<void> {
    this.#isPolling = true;
    // Let the pass finish, so that each agent gets all its checks in one call.
    await sleep(this.#ports.clock, 1, this.#signal);
    while (!this.#signal.aborted) {
      const waiting = [...this.#rechecks.values()]
        .filter((recheck) => !this.#isOverdue(recheck))
        .flatMap((recheck) => recheck.runs.map((run) => ({ ...run, recheck })))
        .filter(({ agent, recheck }) => !recheck.statuses.has(agent));
      if (waiting.length === 0) break;
      for (const [agent, runs] of groupBy(waiting, (run) => run.agent))
        if (!this.#asked.has(agent)) void this.#ask(agent, runs.slice(0, outputChecksMax));
      // Ask at most 1,000 agents a second.
      await sleep(this.#ports.clock, Math.max(recheckPollMs, this.#asked.size), this.#signal);
    }
    this.#isPolling = false;
  }

  async #ask(node: string, runs: ReadonlyArray<Run & { readonly recheck: Recheck }>): Promise<void> {
    const checks = runs.map(({ id, recheck }) => ({ id, request: recheck.releasedClusterMs }));
    this.#asked.add(node);
    try {
      const { results } = await this.#ports.localRpc.call('agent.recheck', { node, checks });
      for (const [at, { recheck }] of runs.entries()) {
        const result = results[at];
        recheck.timeoutMs = Math.max(recheck.timeoutMs, Math.min(timeoutMsMax, result?.timeoutMs ?? 0));
        if (result?.isRunning !== true) recheck.statuses.set(node, result?.status ?? null);
      }
    } catch (error) {
      if (!isExpected(error)) throw error;
    } finally {
      this.#asked.delete(node);
    }
  }
}
