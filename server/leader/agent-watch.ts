/**
 * Finds agents that are alive in gossip but whose checks would keep their last status for ever, and adds a check to their node:
 *
 * - `_agent_sync`: the agent does not sync. Port 8300 is blocked, or its certificate or token is rejected. It is added sooner if
 *   gossip has a status change that the catalog lacks, and the agent does not answer a call.
 * - `_agent_stalled`: its main thread is blocked. Every member can send that gossip event about any node, so the leader calls the agent.
 *
 * The next anti-entropy run of the agent replaces or removes the check, like every check that the agent does not have.
 */

import { isExpected, messageOf } from '../../proto/errors.ts';
import { RunningClock } from '../../proto/running-time.ts';
import { builtInChecks, builtInRow } from '../../proto/schema/built-in-checks.ts';
import type { NodeRow, OwnCheck } from '../../proto/schema/catalog.ts';
import { isReachable } from '../../proto/schema/member-report.ts';
import { compareIntervalMs, scaleFactor } from '../../proto/sync-interval.ts';
import { every, onAbort } from '../../proto/tasks.ts';
import type { CheckHint, GossipMember } from '../gossip-view.ts';
import type { LeaderContext } from './context.ts';

const tickMs = 10_000;
/** For the retries of an agent. */
const graceMs = 30_000;
/** Time for a status change to reach the catalog, with a change of the server. */
const hintMs = 50_000;
/** Calls that must time out. A single one may do so because this server was paused. */
const stallCalls = 2;
const serverTimeoutMs = 1_500;

export class AgentWatch {
  readonly #leader: LeaderContext;
  /** Agents cannot sync while this server is paused, so that time does not count against them. */
  readonly #running: RunningClock;
  /** Time that each agent has left to sync before it is reported, by node name. */
  #remainingMs = new Map<string, number>();
  /** Status changes that the catalog lacks, by node. `waitedMs` is null once the agent has synced: then the hint was old or false. */
  readonly #hints = new Map<string, { readonly hint: CheckHint; waitedMs: number | null }>();
  /** Nodes of the catalog whose agent is being called. */
  readonly #verifying = new Set<string>();

  constructor(leader: LeaderContext) {
    this.#leader = leader;
    this.#running = new RunningClock(leader.clock, tickMs);
  }

  /** Runs until `signal` aborts at the end of the term. */
  start(signal: AbortSignal): void {
    const { clock, gossip } = this.#leader;
    this.#remainingMs.clear();
    this.#hints.clear();
    void every({ clock, signal, intervalMs: tickMs }, () => this.#findUnsynced());
    const unsubscribe = gossip.onStallHint((node) => void this.#verifyStall(node, signal));
    onAbort(signal, unsubscribe);
  }

  /** The catalog has accepted changes of this agent, or has the same services and checks. */
  synced(node: string): void {
    this.#remainingMs.delete(node);
    const missing = this.#hints.get(node);
    if (missing !== undefined) missing.waitedMs = null;
  }

  #findUnsynced(): void {
    const members = this.#leader.gossip.members();
    // An agent may know more members than this server, and then has a longer interval.
    const timeoutMs = 2 * compareIntervalMs * scaleFactor(2 * members.length) + graceMs;
    const passedMs = this.#running.lapMs();
    const before = this.#remainingMs;
    this.#remainingMs = new Map();
    for (const member of members) {
      const row = this.#aliveRow(member);
      if (row === undefined) continue;
      const remainingMs = (before.get(row.name) ?? timeoutMs) - passedMs;
      this.#remainingMs.set(row.name, remainingMs);
      if (remainingMs < 0) void this.#writeUnsynced(row);
      else if (this.#countMissingChange(member, passedMs) >= hintMs) void this.#verifyUnsynced(row.name);
    }
    for (const node of this.#hints.keys()) if (!this.#remainingMs.has(node)) this.#hints.delete(node);
  }

  /** Called once per tick. Returns the milliseconds for which the catalog has lacked a status change of this member. */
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
    const { gossip, pingAgent } = this.#leader;
    try {
      await pingAgent(node);
    } catch (error) {
      if (!isExpected(error)) throw error;
      const row = this.#aliveRow(gossip.member(node));
      if (row !== undefined && (this.#hints.get(node)?.waitedMs ?? 0) >= hintMs)
        await this.#writeUnsynced(row);
    }
  }

  #writeUnsynced(row: NodeRow): Promise<void> {
    const output = `The agent of ${row.name} is alive but does not sync with the servers, so its checks may be out of date. Run \`rollcall doctor\` on that host.`;
    // With `critical`, one expired token would remove the services of all agents from DNS.
    return this.#write(
      row,
      builtInRow(builtInChecks.sync, 'warning', output),
      'does not sync with the servers',
    );
  }

  async #verifyStall(node: string, signal: AbortSignal): Promise<void> {
    const { gossip } = this.#leader;
    const suspected = this.#aliveRow(gossip.member(node));
    if (suspected === undefined || this.#verifying.has(node)) return;
    this.#verifying.add(node);
    const isStalled = await this.#isStalled(suspected);
    this.#verifying.delete(node);
    const row = this.#aliveRow(gossip.member(node));
    if (!isStalled || row === undefined || signal.aborted) return;
    const output = `The agent of ${node} is alive in gossip but does not answer the servers. Its main thread seems to be blocked, so it runs no checks.`;
    await this.#write(row, builtInRow(builtInChecks.stalled, 'critical', output), 'does not answer');
  }

  /**
   * False for an agent without a connection, and while a server that may have its connection does not answer either. Neither proves a
   * stall, and `_agent_sync` reports the agent if it lasts.
   */
  async #isStalled(node: NodeRow): Promise<boolean> {
    const { id: ownId, state, rpc, pingAgent } = this.#leader;
    const servers = [...state().servers.keys()].filter((id) => id !== ownId && id !== node.id);
    for (let call = 0; call < stallCalls; call++) {
      const serverPings = servers.map((id) => rpc(id).call('status', {}, { timeoutMs: serverTimeoutMs }));
      const [ofAgent, ...ofServers] = await Promise.all([pingAgent(node.name), ...serverPings].map(timesOut));
      if (!ofAgent || ofServers.includes(true)) return false;
    }
    return true;
  }

  /** The row of a rollcall agent that is alive in gossip and in the catalog. */
  #aliveRow(member: GossipMember | undefined): NodeRow | undefined {
    if (!member?.isRollcall || !isReachable(member)) return undefined;
    const row = this.#leader.state().catalog.node(member.name);
    return row?.state === 'alive' && !row.external ? row : undefined;
  }

  async #write(row: NodeRow, check: OwnCheck, problem: string): Promise<void> {
    const { logger, state, propose } = this.#leader;
    const { name, id, address, datacenter, taggedAddresses, meta } = row;
    if (state().catalog.check(name, check.id)?.status === check.status) return;
    const node = { name, id, address, datacenter, taggedAddresses, meta, skipUpdate: true };
    const checks = [{ ...check, node: name, serviceName: '', serviceTags: [] }];
    try {
      await propose({ kind: 'catalog.register', v: 1, node, service: null, checks });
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
