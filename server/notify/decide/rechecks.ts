import { isExpected } from '../../../proto/errors.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { isReservedCheckId } from '../../../proto/schema/built-in-checks.ts';
import { isSite } from '../../../proto/schema/catalog.ts';
import { recheckMs, targetCheckId } from '../../../proto/schema/constants.ts';
import { outputChecksMax } from '../../../proto/schema/rpc/agents.ts';
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import { parsedOrNull } from '../../state/fsm/parsed-rows.ts';
import type { State } from '../../state/fsm/state.ts';

/** Interval at which the leader asks the agents whether the runs have ended. */
export const recheckPollMs = 250;
/** An agent states the timeout, and must not hold a problem back for long. */
const timeoutMsMax = 10 * 60_000;
export const recheckMsMax = recheckMs + timeoutMsMax;
/** How long the outcome is kept for a pass that is late. */
const keptMs = 10 * 60_000;

/** One run: the agent, and the id that the check has on that agent. */
type Run = { readonly agent: string; readonly id: string };

/** Whether agents can be asked for a new result of this problem's check. */
export function canRecheck(state: Readonly<State>, problem: Problem): boolean {
  const { kind, ended, paused, status } = problem;
  const isRegistered = ended === null && (paused === '' || paused === 'pending');
  return kind === 'check' && isRegistered && status !== 'stale' && runsOf(state, problem) !== null;
}

/** Returns null if the check cannot be run on request, and [] while a target has no agent. */
function runsOf({ catalog, targetAgents }: Readonly<State>, { node, check }: Problem): Run[] | null {
  const [host, row] = [catalog.node(node), catalog.check(node, check)];
  if (host === undefined || row === undefined || isReservedCheckId(check)) return null;
  // A check with `cron` must run only at its times.
  if (row.definition.Scheduled || row.type === 'ttl') return null;
  if (!host.external) return [{ agent: node, id: check }];
  const runner = isSite(host) && catalog.check(node, row.definition.ItemOf ?? check)?.definition.AliasNode;
  if (runner) return [{ agent: runner, id: check }];
  if (host.appliedAs !== 'targets') return null;
  return (targetAgents.get(node) ?? []).map((agent) => ({ agent, id: targetCheckId(node, check) }));
}

/** Returns the timeout of a target's check, which may have no agent to state it; 0 for any other check. */
function targetTimeoutMs({ applied }: Readonly<State>, { node, check }: Problem): number {
  const row = applied.targets.get(node);
  const found = row && parsedOrNull('targets', row)?.checks.find(({ definition }) => definition.id === check);
  return Math.min(timeoutMsMax, found?.definition.timeoutMs ?? 0);
}

interface Recheck {
  /** Lets the agents distinguish this request from an earlier one about the same check. */
  readonly releasedClusterMs: number;
  readonly startedMs: number;
  problem: Problem;
  /** The timeout of the check, or 0 until it is known. */
  timeoutMs: number;
  /** The status that the check has after the run, by agent. */
  readonly statuses: Map<string, string>;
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
    known.problem = problem;
    const runs = this.#runsOf(known);
    const confirming = runs.filter(({ agent }) => known.statuses.get(agent) === problem.status);
    return 2 * confirming.length > runs.length || this.#isOverdue(known);
  }

  /** The agents can change during the wait, as when the only agent of a target restarts. */
  #runsOf({ problem }: Recheck): Run[] {
    return runsOf(this.#ports.state(), problem) ?? [];
  }

  #start(problem: Problem, releasedClusterMs: number): void {
    const startedMs = this.#ports.clock.nowMs();
    for (const [id, each] of this.#rechecks) {
      if (startedMs - each.startedMs - each.timeoutMs < keptMs) break;
      this.#rechecks.delete(id);
    }
    const timeoutMs = targetTimeoutMs(this.#ports.state(), problem);
    this.#rechecks.delete(problem.id);
    this.#rechecks.set(problem.id, { releasedClusterMs, startedMs, problem, timeoutMs, statuses: new Map() });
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
      const open = [...this.#rechecks.values()].filter((recheck) => !this.#isOverdue(recheck));
      if (open.length === 0) break;
      const waiting = open
        .flatMap((recheck) => this.#runsOf(recheck).map((run) => ({ ...run, recheck })))
        .filter(({ agent, recheck }) => !recheck.statuses.has(agent));
      for (const [agent, runs] of Map.groupBy(waiting, (run) => run.agent))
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
        // An agent that has just started may not have loaded the check yet, so it is asked again.
        if (!result) continue;
        recheck.timeoutMs = Math.max(recheck.timeoutMs, Math.min(timeoutMsMax, result.timeoutMs));
        if (!result.isRunning) recheck.statuses.set(node, result.status);
      }
    } catch (error) {
      if (!isExpected(error)) throw error;
    } finally {
      this.#asked.delete(node);
    }
  }
}
