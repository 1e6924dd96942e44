/**
 * Finds agents that run but no longer report their checks, which would then keep their last status
 * forever. Adds one of these checks to such an agent's node:
 * - `_agent_sync`: the agent does not sync, because port 8300 is blocked or its certificate or token is
 *   rejected. This check is added sooner if gossip shows a status change that the catalog lacks and the agent
 *   does not answer a call, or if the pings of a remote agent say that its results do not get through.
 * - `_agent_stalled`: the agent's main thread is blocked. The leader learns that from a gossip event. Any
 *   gossip member can send that event about any node, so the leader verifies it by calling the agent.
 *
 * The agent's next anti-entropy run replaces or removes the added check, as it does with every check that the
 * agent does not have itself.
 */

import { isExpected, messageOf } from '../../proto/errors.ts';
import { pingMsMax } from '../../proto/remote/ping.ts';
import {
  compareIntervalMs,
  remoteCompareIntervalMs,
  scaleFactor,
  syncDelayMsMax,
} from '../../proto/rpc/sync-interval.ts';
import { forEachSliced } from '../../proto/runtime/slices/lists.ts';
import { runSliced, type Work } from '../../proto/runtime/slices/scheduler.ts';
import { RunningClock } from '../../proto/runtime/tasks/running-time.ts';
import { every, onAbort } from '../../proto/runtime/tasks/tasks.ts';
import { builtInChecks, builtInRow } from '../../proto/schema/built-in-checks.ts';
import type { NodeRow, OwnCheck } from '../../proto/schema/catalog.ts';
import type { CheckHint, GossipMember } from '../gossip-view.ts';
import type { LeaderContext } from './context.ts';
import type { PresenceOf } from './presence.ts';

const tickMs = 10_000;
/**
 * Number of ticks at which an agent must be overdue and running before it is reported as not syncing. That
 * gives the agent 30 s for its retries or a switch to another server. One tick proves nothing, because the
 * host may have been down until a moment ago.
 */
const overdueTicksMin = 4;
/** How long a status change seen in gossip may take to reach the catalog before its agent is overdue. */
const hintMs = 20_000;
/**
 * Number of calls to an agent that must time out before the leader concludes that the agent's main thread is
 * blocked. A single call may time out just because this server was paused.
 */
const stallCalls = 2;
const serverTimeoutMs = 1_500;
/** After this long, an agent that has not reconnected is found to have failed, or to be out of sync. */
const reconnectMsMax = 30_000;

export class AgentMonitor {
  readonly #leader: LeaderContext;
  readonly #presenceOf: PresenceOf;
  /** Agents cannot sync while this server is paused, so that time does not count against them. */
  readonly #running: RunningClock;
  /** Time that each agent has left to sync before it is overdue, by node name. */
  readonly #remainingMs = new Map<string, number>();
  /** By node name: the number of ticks since the last sync at which the agent was overdue and running. */
  readonly #overdueTicks = new Map<string, number>();
  /**
   * The check status changes that agents have announced by gossip but that have not reached the catalog, by
   * node. `waitedMs` is how long the change has been missing. It becomes null once the agent has synced,
   * which shows that the announcement was outdated or false.
   */
  readonly #hints = new Map<string, { readonly hint: CheckHint; waitedMs: number | null }>();
  /** By node name: for how long the pings of a remote agent have reported a delay, and when the last did. */
  readonly #delays = new Map<string, { readonly countedMs: number; readonly lastMs: number }>();
  /** The nodes whose agent the leader is calling right now to verify that its main thread is blocked. */
  readonly #verifying = new Set<string>();
  /** The nodes whose agents have compared all their checks with the catalog in this term. */
  readonly #compared = new Set<string>();
  /**
   * The overdue nodes that wait for a ping. They are pinged one at a time, because all agents can stop
   * syncing together.
   */
  readonly #queued = new Set<string>();
  #lastPing = Promise.resolve(false);
  /** The nodes whose agents have synced in this term. */
  readonly #reported = new Set<string>();
  #startMs = 0;

  constructor(leader: LeaderContext, presenceOf: PresenceOf) {
    this.#presenceOf = presenceOf;
    this.#leader = leader;
    this.#running = new RunningClock(leader.clock, tickMs);
  }

  /** Runs until `signal` aborts at the end of the term. */
  start(signal: AbortSignal): void {
    const { clock, gossip } = this.#leader;
    this.#remainingMs.clear();
    this.#overdueTicks.clear();
    this.#hints.clear();
    this.#delays.clear();
    this.#queued.clear();
    this.#compared.clear();
    this.#reported.clear();
    this.#startMs = clock.nowMs();
    void every({ clock, signal, intervalMs: tickMs }, () => runSliced(clock, this.#findUnsynced(signal)));
    const unsubscribe = gossip.onStallHint((node) => void this.#verifyStall(node, signal));
    onAbort(signal, unsubscribe);
  }

  /**
   * Records that an agent has synced: the catalog has accepted its changes, or already had the same services
   * and checks.
   */
  synced(node: string): void {
    this.#reported.add(node);
    this.#remainingMs.delete(node);
    this.#overdueTicks.delete(node);
    this.#queued.delete(node);
    this.#delays.delete(node);
    const missing = this.#hints.get(node);
    if (missing !== undefined) missing.waitedMs = null;
  }

  /**
   * Records that the catalog has all services and checks of the agent. After a restore, a single accepted
   * change does not show that.
   */
  compared(node: string): void {
    this.synced(node);
    this.#compared.add(node);
  }

  /** Records that a ping of a remote agent has arrived, while its results have not. */
  noteSyncDelay(node: string): void {
    const row = this.#aliveRow(node);
    if (row === undefined) return;
    const nowMs = this.#leader.clock.nowMs();
    const before = this.#delays.get(node);
    // After a longer time without pings, the link was down, and the results may be about to arrive.
    const countedMs = before ? before.countedMs + Math.min(pingMsMax, nowMs - before.lastMs) : 0;
    this.#delays.set(node, { countedMs: countedMs % syncDelayMsMax, lastMs: nowMs });
    if (countedMs >= syncDelayMsMax) void this.#reportUnsynced(row);
  }

  /** Returns the hosts that may still have results from a time without servers, which has just ended. */
  unreportedHosts(): string[] {
    const { clock, state } = this.#leader;
    if (clock.nowMs() - this.#startMs >= reconnectMsMax) return [];
    const { catalog, servers, leaderless } = state();
    // After an ordinary election, agents with nothing new send nothing.
    if (servers.size > 1 && clock.wallMs() - (leaderless.at(-1)?.[1] ?? 0) >= reconnectMsMax) return [];
    const alive = [...catalog.lookups.nodeState.nodes('alive').keys()];
    return alive.filter((name) => !this.#reported.has(name) && !catalog.node(name)?.external);
  }

  /** Whether the node is alive, and its agent has compared all its checks with the catalog in this term. */
  hasComparedAll(node: string): boolean {
    return this.#compared.has(node);
  }

  /**
   * Puts the warning `_agent_index` on a node whose agent has sent an index without a valid signature; see
   * `lost-history.ts`.
   */
  async reportUnsignedIndex(node: string): Promise<void> {
    const row = this.#leader.state().catalog.node(node);
    if (row?.state !== 'alive' || row.external) return;
    const problem = 'has reported an index that these servers have not signed';
    const output = `The agent of ${node} ${problem}. The servers have ignored the index.`;
    await this.#write(row, builtInRow(builtInChecks.index, 'warning', output), problem);
  }

  *#findUnsynced(signal: AbortSignal): Work<void> {
    const { gossip, state, enrollment } = this.#leader;
    const members = new Map<string, GossipMember>();
    yield* forEachSliced(gossip.members(), (member) => members.set(member.name, member));
    const names = state().catalog.names();
    // Agents sync less often in larger clusters. Compute the timeout for twice the cluster size, because an
    // agent may know more gossip members than this server does.
    const timeoutMs = 2 * compareIntervalMs * scaleFactor(2 * (enrollment ? names.length : members.size));
    const passedMs = this.#running.lapMs();
    const monitored = new Set<string>();
    yield* forEachSliced(names, (name) => {
      const member = members.get(name);
      const row = this.#aliveRow(name);
      if (row === undefined || signal.aborted) return;
      // A remote host that is silent must fail before it counts as out of sync.
      const limitMs = row.remote ? 2 * (remoteCompareIntervalMs + row.remote.failedAfterMs) : timeoutMs;
      const remainingMs = (this.#remainingMs.get(row.name) ?? limitMs) - passedMs;
      this.#remainingMs.set(row.name, remainingMs);
      monitored.add(row.name);
      if (remainingMs < 0) void this.#countOverdue(row);
      else if (member && !row.remote && this.#countMissingChange(member, passedMs) >= hintMs)
        void this.#verifyUnsynced(row.name);
    });
    for (const byNode of [
      this.#remainingMs,
      this.#overdueTicks,
      this.#hints,
      this.#delays,
      this.#compared,
      this.#reported,
    ])
      yield* forEachSliced(byNode.keys(), (node) => monitored.has(node) || byNode.delete(node));
  }

  /**
   * Returns the milliseconds for which a check status change that this agent announced by gossip has been
   * missing from the catalog. Must be called exactly once per tick, because each call adds `tickMs`.
   */
  #countMissingChange({ name, checkHint: hint }: GossipMember, passedMs: number): number {
    if (hint === undefined) return 0;
    const known = this.#hints.get(name);
    if (known !== undefined && known.waitedMs !== null) {
      known.waitedMs += passedMs;
      return known.waitedMs;
    }
    const isMissing = this.#leader.state().catalog.check(name, hint.check)?.status !== hint.to;
    if (isMissing && known?.hint !== hint) this.#hints.set(name, { hint, waitedMs: 0 });
    return 0;
  }

  async #verifyUnsynced(node: string): Promise<void> {
    const { pingAgent } = this.#leader;
    try {
      await pingAgent(node);
    } catch (error) {
      if (!isExpected(error)) throw error;
      const row = this.#aliveRow(node);
      if (row !== undefined && (this.#hints.get(node)?.waitedMs ?? 0) >= hintMs)
        await this.#countOverdue(row);
    }
  }

  /**
   * Counts this tick against an overdue agent if the agent is running, and adds `_agent_sync` after enough
   * ticks.
   */
  async #countOverdue(row: NodeRow): Promise<void> {
    if (this.#leader.state().catalog.check(row.name, builtInChecks.sync.id)?.status === 'warning') return;
    if (this.#queued.has(row.name)) return;
    this.#queued.add(row.name);
    this.#lastPing = this.#lastPing.then(
      () => this.#aliveRow(row.name) !== undefined && this.#presenceOf(row).isRunning(row),
    );
    const isRunning = await this.#lastPing;
    // `synced` removes an agent that has synced in the meantime.
    if (!this.#queued.delete(row.name) || !isRunning) return;
    const ticks = (this.#overdueTicks.get(row.name) ?? 0) + 1;
    this.#overdueTicks.set(row.name, ticks);
    if (ticks >= overdueTicksMin) await this.#reportUnsynced(row);
  }

  #reportUnsynced(row: NodeRow): Promise<void> {
    const output = `The agent of ${row.name} is alive but does not sync with the servers, so its checks may be out of date. Run \`rollcall doctor\` on that host.`;
    // Use `warning`, because with `critical` a single expired token that all agents share would make all
    // their nodes critical.
    return this.#write(
      row,
      builtInRow(builtInChecks.sync, 'warning', output),
      'does not sync with the servers',
    );
  }

  async #verifyStall(node: string, signal: AbortSignal): Promise<void> {
    const suspected = this.#aliveRow(node);
    // A remote agent does not gossip, so the hint is forged. If its main thread is blocked, the host fails.
    if (suspected === undefined || suspected.remote || this.#verifying.has(node)) return;
    this.#verifying.add(node);
    const isStalled = await this.#isStalled(suspected);
    this.#verifying.delete(node);
    const row = this.#aliveRow(node);
    if (!isStalled || row === undefined || signal.aborted) return;
    const output = `The agent of ${node} is alive in gossip but does not answer the servers. Its main thread seems to be blocked, so it runs no checks.`;
    await this.#write(row, builtInRow(builtInChecks.stalled, 'critical', output), 'does not answer');
  }

  /**
   * Calls the agent to verify that its main thread is blocked. Returns false if the agent has no connection,
   * or if a server that might hold its connection does not answer either. Neither case proves that the agent
   * is blocked, and the check `_agent_sync` reports the agent if the condition lasts.
   */
  async #isStalled(node: NodeRow): Promise<boolean> {
    const { id: ownId, state, rpc, pingAgent } = this.#leader;
    const servers = [...state().servers.keys()].filter((id) => id !== ownId && id !== node.id);
    for (let call = 0; call < stallCalls; call++) {
      const serverPings = servers.map((id) => rpc(id).call('status', {}, { timeoutMs: serverTimeoutMs }));
      const [ofAgent, ...ofServers] = await Promise.all([pingAgent(node.name), ...serverPings].map(timesOut));
      if (!ofAgent || ofServers.includes(true)) return false;
      // A ping after each call shows that the host was running both before and after the last call.
      if (!(await this.#presenceOf(node).isRunning(node))) return false;
    }
    return true;
  }

  /** Returns the node's row if it is alive in the catalog, and its rollcall agent seems to run. */
  #aliveRow(node: string): NodeRow | undefined {
    const row = this.#leader.state().catalog.node(node);
    return row?.state === 'alive' && !row.external && this.#presenceOf(row).isSeen(row) ? row : undefined;
  }

  async #write(row: NodeRow, check: OwnCheck, problem: string): Promise<void> {
    const { logger, state, propose } = this.#leader;
    const { name, id, address, datacenter, taggedAddresses, meta } = row;
    if (state().catalog.check(name, check.id)?.status === check.status) return;
    const node = { name, id, address, datacenter, taggedAddresses, meta, skipUpdate: true };
    const checks = [{ ...check, node: name, serviceName: '', serviceTags: [] }];
    try {
      await propose({ kind: 'catalog.register', node, service: null, checks });
      logger.warn(`agent ${name} (${address}) is alive but ${problem}`);
    } catch (error) {
      if (!isExpected(error)) throw error;
      logger.debug(`cannot add the check ${check.id} to ${name}: ${messageOf(error)}`);
    }
  }
}

async function timesOut(call: Promise<unknown>): Promise<boolean> {
  try {
    await call;
    return false;
  } catch (error) {
    if (!isExpected(error)) throw error;
    return error.code === 'TIMEOUT';
  }
}
