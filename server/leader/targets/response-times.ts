/**
 * Collects the response times that agents report for targets. They stay in memory, and are written to Raft
 * once an hour, before a backup and when this server stops. One instance serves all terms, so that a former
 * leader can pass on to the new leader what it has collected.
 */
import { isExpected, messageOf } from '../../../proto/errors.ts';
import type { ParamsOf, Rpc } from '../../../proto/rpc/rpc.ts';
import { every } from '../../../proto/runtime/tasks/tasks.ts';
import { targetCheckId } from '../../../proto/schema/constants.ts';
import {
  batchEntriesMax,
  type HourlyTimes,
  type TimesBatch,
} from '../../../proto/schema/rpc/response-times.ts';
import { recentAgents } from '../../state/fsm/availability/response-times.ts';
import { byHour, merged } from '../../state/fsm/availability/time-buckets.ts';
import { parsedOrNull } from '../../state/fsm/parsed-rows.ts';
import type { LeaderContext } from '../context.ts';
import { cronIntervalMs } from './detection-time.ts';

/** Short, because a server without a quorum waits this long when it stops. */
const saveTimeoutMs = 2_000;
/** Enough for three hours of 20,000 checks. Older batches are dropped. */
const batchesMax = 120;
const dueKeptMs = 86_400_000;

type Ports = Pick<LeaderContext, 'id' | 'clock' | 'logger' | 'state'> & { readonly localRpc: Rpc };

export class ResponseTimes {
  readonly #ports: Ports;
  /** By `targetCheckId`, with one entry for each hour. */
  readonly #collected = new Map<string, HourlyTimes[]>();
  /** For each agent, the number of the next time that it has not reported yet. */
  readonly #reported = new Map<string, { readonly runId: string; readonly next: number }>();
  /** For each agent and `targetCheckId`, when the next run is due at the highest rate, on the monotonic clock. */
  readonly #dueMs = new Map<string, number>();
  /** The batches that the leader has not confirmed yet. */
  readonly #batches: TimesBatch[] = [];
  #batchCount = 0;
  #saving: Promise<void> | null = null;

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  /** Saves once an hour, until `signal` aborts. */
  start(signal: AbortSignal): void {
    void every({ clock: this.#ports.clock, signal, intervalMs: byHour.stepMs, firstMs: 0 }, () =>
      this.save(),
    );
  }

  /** Adds the times in a report, if they are new and possible, and the agent is assigned to their target. */
  receive({ node, runId, times }: Pick<ParamsOf<'targets.report'>, 'node' | 'runId' | 'times'>): void {
    const { targetAgents, responseTimes, catalog } = this.#ports.state();
    if (times === undefined) return;
    const known = this.#reported.get(node);
    const next = known?.runId === runId ? Math.max(known.next, times.first) : times.first;
    this.#reported.set(node, { runId, next: Math.max(next, times.first + times.runs.length) });
    const nowWallMs = this.#ports.clock.wallMs();
    for (const [target, check, ageMs, ms] of times.runs.slice(next - times.first)) {
      const id = targetCheckId(target, check);
      // After a restart, the only agent of a target runs its checks before the leader has assigned them again.
      const agents = targetAgents.get(target) ?? responseTimes.get(id)?.agents;
      if (!agents?.includes(node) || catalog.check(target, check) === undefined) continue;
      if (!this.#isPossible(node, target, check, ageMs, ms)) continue;
      const atWallMs = Math.max(0, Math.floor((nowWallMs - ageMs) / byHour.stepMs)) * byHour.stepMs;
      const run = { atWallMs, count: 1, lowMs: ms, meanMs: ms, highMs: ms };
      const hours = this.#collected.get(id) ?? [];
      const hour = hours.find((each) => each.atWallMs === atWallMs);
      if (hour === undefined) this.#collected.set(id, [...hours, { ...run, id, lastMs: ms, agents: [node] }]);
      else {
        Object.assign(hour, merged(hour, run)).lastMs = ms;
        if (!hour.agents.includes(node)) hour.agents = recentAgents([node], hour.agents);
      }
    }
  }

  /**
   * Whether a run has kept the timeout of its check, and the agent has not reported too many: two for each
   * interval, and three at once, as after a restart. That limits the weight of a stolen host in the mean.
   */
  #isPossible(node: string, target: string, check: string, ageMs: number, ms: number): boolean {
    const row = this.#ports.state().applied.targets.get(target);
    const checks = (row && parsedOrNull('targets', row)?.checks) ?? [];
    const definition = checks.find((each) => each.definition.id === check)?.definition;
    if (definition === undefined || ms > definition.timeoutMs) return false;
    const intervalMs = definition.intervalMs || cronIntervalMs;
    // The runs at an earlier, longer interval must not hold back those at the new one.
    const key = `${node}\0${targetCheckId(target, check)}\0${intervalMs}`;
    const endedMs = this.#ports.clock.nowMs() - ageMs;
    const dueMs = Math.max(endedMs, this.#dueMs.get(key) ?? endedMs);
    if (dueMs > endedMs + intervalMs) return false;
    this.#dueMs.set(key, dueMs + intervalMs / 2);
    return true;
  }

  /** Returns the times of a check that are not in this server's state yet, oldest first. */
  unsaved(id: string): HourlyTimes[] {
    const { timesBatchIds } = this.#ports.state();
    const sent = this.#batches.flatMap(({ batchId, entries }) =>
      timesBatchIds.includes(batchId) ? [] : entries.filter((entry) => entry.id === id),
    );
    return [...sent, ...(this.#collected.get(id) ?? [])];
  }

  /** Sends the collected times to the leader, which may be this server. What fails waits for the next call. */
  async save(): Promise<void> {
    while (this.#saving !== null) await this.#saving;
    this.#saving = this.#save().finally(() => {
      this.#saving = null;
    });
    await this.#saving;
  }

  async #save(): Promise<void> {
    const { id, clock, logger, state, localRpc } = this.#ports;
    for (const node of this.#reported.keys()) if (!state().catalog.node(node)) this.#reported.delete(node);
    for (const [key, dueMs] of this.#dueMs) if (clock.nowMs() - dueMs > dueKeptMs) this.#dueMs.delete(key);
    const entries = [...this.#collected.values()].flat();
    this.#collected.clear();
    while (entries.length > 0) {
      const batchId = `${id} ${Math.round(clock.wallMs())} ${this.#batchCount++}`;
      this.#batches.push({ batchId, entries: entries.splice(0, batchEntriesMax) });
    }
    this.#batches.splice(0, this.#batches.length - batchesMax);
    try {
      for (; this.#batches.length > 0; this.#batches.shift())
        await localRpc.call('responseTimes.add', this.#batches[0]!, { timeoutMs: saveTimeoutMs });
    } catch (error) {
      if (!isExpected(error)) throw error;
      logger.info(`cannot save the newest response times of the targets: ${messageOf(error)}`);
    }
  }
}
