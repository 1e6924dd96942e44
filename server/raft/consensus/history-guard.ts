/**
 * Keeps a server whose disk was restored from harming the cluster. Raft assumes that a disk never forgets, so
 * servers also tell each other how far their history goes: with each batch of Raft messages, in the
 * handshake, and on request while there is no leader.
 *
 *     another voter has committed more   ──▶ start no election, and catch up
 *     the histories have diverged        ──▶ ignore the other server; the outdated server stops; subscribers get a gap
 *     another cluster has the same CA    ──▶ the server that has founded the second cluster stops
 *     a restore has replaced the cluster ──▶ the old servers stop
 */
import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import type { HistorySummary, RaftMessage, ServerId, ServerSummary } from '../../../proto/raft/raft.ts';
import { dialTimeoutMs } from '../../../proto/rpc/client.ts';
import type { ServerHello } from '../../../proto/rpc/handshake/handshake.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import { Notifier, sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { every, idleWhile } from '../../../proto/runtime/tasks/tasks.ts';
import { clientIndex } from '../../state/fsm/events/skipped-indexes.ts';
import type { Consensus } from './consensus.ts';
import {
  aheadOfLeaderReason,
  divergenceReason,
  haveDiverged,
  isRestoredAgain,
  isSecondCluster,
  lacksCommittedEntry,
  leadsAlone,
  wasDownAtRestore,
} from './history-rules.ts';

export interface HistoryGuardPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly consensus: Consensus;
  /** RPC address of this server. */
  readonly address: string;
  /** For how long after its start the only voter does not elect itself, in milliseconds. */
  readonly singleVoterWaitMs: number;
  /** The node ids of the servers that gossip reports as reachable. */
  serversInGossip(): readonly ServerId[];
  rpc(server: ServerId): Rpc;
  /** Calls this server, which forwards a call to the leader if necessary. */
  localRpc(): Rpc;
  /**
   * Called with a DISK_OUTDATED error when this server must stop. It may exit when `reported` has resolved.
   */
  onOutdated(error: ExpectedError, reported: Promise<unknown>): void;
}

const askEveryMs = 500;
const reportMsMax = 1_000;
/** A summary counts for this long. A server that is gone must not prevent elections. */
const summaryLifeMs = 3_000;
/** For this long after the start, the server with the longest log has precedence; see `mayCampaign`. */
const startMs = 5_000;
/**
 * A server that has had no leader for this long after its start stops if its cluster was recovered without
 * it.
 */
const replacedAfterMs = 10_000;

export class HistoryGuard {
  readonly #ports: HistoryGuardPorts;
  /** The recent summaries of servers whose history agrees with this server's. */
  readonly #others = new Map<ServerId, { readonly summary: HistorySummary; readonly atMs: number }>();
  /** The servers whose different history has been logged. */
  readonly #diverged = new Set<ServerId>();
  readonly #asked = new Set<ServerId>();
  /** Wakes the idle task when the leader changes or a summary arrives. */
  readonly #news: Notifier;
  #startedMs: number;
  #hasHadLeader = false;
  /** The commit index of the first leader that this server has heard from. */
  #firstLeaderCommit: number | null = null;
  #hasCaughtUp = false;
  /** The highest index of a diverged server that the leader has not been told yet; 0 if there is none. */
  #lostIndex = 0;
  #isStopped = false;

  constructor(ports: HistoryGuardPorts) {
    this.#ports = ports;
    this.#startedMs = ports.clock.nowMs();
    this.#news = new Notifier(ports.clock);
    ports.consensus.raftNode.onSoftState(({ leader }) => {
      this.#news.notify();
      this.#hasHadLeader ||= leader !== null;
    });
  }

  /** Asks the other servers for their summaries while there is no leader. Call it when Raft starts. */
  run(signal: AbortSignal): Promise<void> {
    const { clock, consensus, serversInGossip } = this.#ports;
    this.#startedMs = clock.nowMs();
    const isSettled = () => this.#hasCaughtUp && this.#others.size === 0 && this.#lostIndex === 0;
    const idle = idleWhile(
      () => isSettled() && consensus.raftNode.softState.leader !== null,
      this.#news.subscribe,
    );
    return every({ clock, signal, intervalMs: askEveryMs, firstMs: 0, idle }, async () => {
      for (const [id, { atMs }] of this.#others) if (this.#isStale(atMs)) this.#others.delete(id);
      this.noteProgress();
      if (consensus.raftNode.softState.leader !== null) return await this.#reportLostIndex();
      const { id: ownId, membership } = consensus.raftNode.status();
      for (const id of new Set([...membership.voters, ...serversInGossip()]))
        if (id !== ownId && !this.#asked.has(id)) void this.#ask(id, signal);
    });
  }

  /** Returns the summary of this server for the handshake. */
  serverSummary(): ServerSummary {
    const { consensus, address } = this.#ports;
    const { raftNode, fsm, identity } = consensus;
    const { voters, outgoing } = raftNode.status().membership;
    return {
      ...this.summary(),
      address,
      voters: new Set([...voters, ...(outgoing ?? [])]).size,
      clusterMs: raftNode.clusterMs,
      isRebuilt: (identity.formerly ?? []).length > 0 || fsm.state.lastRestoreId !== '',
      restoredWallMs: identity.restoredWallMs ?? 0,
    };
  }

  summary(): HistorySummary {
    const { raftNode, fsm, isDamaged } = this.#ports.consensus;
    const { id, leader, commit, lastIndex, lastTerm, membership } = raftNode.status();
    const { skippedIndexes, votersIndex } = fsm.state;
    const canLead = !isDamaged && membership.voters.includes(id);
    const log = canLead ? { commit, lastIndex, lastTerm } : null;
    const index = clientIndex(fsm.state);
    return {
      index,
      skippedIndexes,
      votersIndex,
      hasLeader: leader !== null,
      hasCaughtUp: this.#hasCaughtUp,
      log,
    };
  }

  /** Call this after an entry was applied, to note when this server has caught up. */
  noteProgress(): void {
    if (this.#hasCaughtUp) return;
    const { raftNode, fsm } = this.#ports.consensus;
    // A leader's `leader.elected` comes after its skip of indexes.
    if (fsm.state.electedTerm !== raftNode.softState.term) return;
    this.#hasCaughtUp =
      raftNode.isLeader || fsm.state.index >= (this.#firstLeaderCommit ?? Number.POSITIVE_INFINITY);
  }

  /**
   * Whether this server, which has just been elected, may lack committed entries. That is possible if it or
   * another voter has not caught up since its start, because a restored disk forgets its votes and the
   * entries that it has acknowledged.
   */
  mayHaveLostEntries(): boolean {
    return !this.#hasCaughtUp || this.#voters().some(({ hasCaughtUp }) => !hasCaughtUp);
  }

  /** Adds this server's summary to a batch of messages for another server. */
  attachTo(messages: readonly RaftMessage[]): readonly RaftMessage[] {
    const [first, ...rest] = messages;
    return first === undefined ? messages : [{ ...first, history: this.summary() }, ...rest];
  }

  /** Returns the messages of a batch from another server that Raft may see. */
  admit(messages: readonly RaftMessage[]): readonly RaftMessage[] {
    const [first] = messages;
    const history = first?.history;
    if (history !== undefined && !this.#compare(first!.from, history)) return [];
    const { raftNode, fsm } = this.#ports.consensus;
    const status = raftNode.status();
    if (messages.some((message) => lacksCommittedEntry(message, history?.log ?? null, status))) {
      // A leader with an older set of voters is itself the outdated server.
      if ((history?.votersIndex ?? 0) >= fsm.state.votersIndex)
        this.#stop(aheadOfLeaderReason, [first!.from]);
      return [];
    }
    if (messages.some(({ type, term }) => (type === 'append' || type === 'heartbeat') && term >= status.term))
      this.#firstLeaderCommit ??= history?.log?.commit ?? null;
    // Only restored voters could elect a candidate that lacks committed entries.
    return messages.filter(
      (message) => message.type !== 'vote' || this.#logs().every(({ commit }) => commit <= message.lastIndex),
    );
  }

  /** Handles the handshake of a server that has a certificate from this cluster's CA. */
  meet({ nodeId, node, clusterId, formerly, summary }: ServerHello): void {
    const { consensus, clock } = this.#ports;
    const ownId = consensus.identity.clusterId;
    const own = this.serverSummary();
    if (clusterId === ownId) this.#compare(nodeId, summary, node);
    else if (formerly.includes(ownId) || isRestoredAgain(own, summary)) {
      // An operator may only be trying out a recovery or a restore, so a server whose cluster has kept
      // working never stops.
      const isLeftOver = !this.#hasHadLeader && clock.nowMs() - this.#startedMs >= replacedAfterMs;
      const wasDown = wasDownAtRestore(own, summary, consensus.fsm.state.leaderless);
      if ((isLeftOver || wasDown) && summary.hasLeader)
        this.#stop(`the disk of this server is from before the cluster of ${node} was recovered or restored`);
    } else if (isSecondCluster(own, summary))
      this.#stop(
        `this server was restored from an old disk and has founded a second cluster beside that of ${node}`,
      );
  }

  /**
   * Whether this server may start an election. It may not if another voter has committed entries that this
   * server lacks. Without restored disks, it would lose that election anyway.
   */
  mayCampaign(): boolean {
    const { consensus, clock, singleVoterWaitMs } = this.#ports;
    const { lastIndex, lastTerm, membership } = consensus.raftNode.status();
    const runningMs = clock.nowMs() - this.#startedMs;
    // The configuration of the only voter may be outdated. Newer servers then connect within a moment.
    if (membership.voters.length === 1 && runningMs < singleVoterWaitMs) return false;
    // A server that has just restarted does not know that its newest entries are committed.
    const isStarting = !this.#hasHadLeader && runningMs < startMs;
    return !this.#logs().some(
      (log) =>
        log.commit > lastIndex || (isStarting && log.lastIndex > lastIndex && log.lastTerm >= lastTerm),
    );
  }

  /** The summaries of the other voters from which this server has heard recently. */
  #voters(): HistorySummary[] {
    return [...this.#others.values()].flatMap(({ summary, atMs }) =>
      summary.log === null || this.#isStale(atMs) ? [] : [summary],
    );
  }

  #logs(): Array<NonNullable<HistorySummary['log']>> {
    return this.#voters().map(({ log }) => log!);
  }

  /**
   * Tells the leader about a diverged server, because subscribers and lock holders may have used that server.
   */
  async #reportLostIndex(): Promise<void> {
    const index = this.#lostIndex;
    if (index > 0 && (await reportLost(this.#ports.localRpc(), index)) && this.#lostIndex === index)
      this.#lostIndex = 0;
  }

  #isStale(atMs: number): boolean {
    return this.#ports.clock.nowMs() - atMs >= summaryLifeMs;
  }

  async #ask(id: ServerId, signal: AbortSignal): Promise<void> {
    const { rpc, consensus } = this.#ports;
    this.#asked.add(id);
    try {
      const status = await rpc(id).call('bootstrap.status', {}, { timeoutMs: summaryLifeMs });
      if (
        !signal.aborted &&
        status.clusterId === consensus.identity.clusterId &&
        status.history !== undefined
      )
        this.#compare(id, status.history, status.name);
    } catch (error) {
      if (!isExpected(error)) throw error;
    } finally {
      this.#asked.delete(id);
    }
  }

  /** Returns whether the other server has the same history as this server. */
  #compare(id: ServerId, other: HistorySummary, knownName?: string): boolean {
    const { consensus, clock, logger } = this.#ports;
    this.#news.notify();
    const own = this.summary();
    const hasMissedVoters = other.votersIndex > own.votersIndex && leadsAlone(consensus.raftNode.status());
    if (!hasMissedVoters && !haveDiverged(own, other)) {
      this.#others.set(id, { summary: other, atMs: clock.nowMs() });
      this.#diverged.delete(id);
      return true;
    }
    this.#others.delete(id);
    const name = knownName ?? consensus.fsm.state.catalog.nodeById(id)?.name ?? `server ${id}`;
    const { applied, commit, membership } = consensus.raftNode.status();
    // A server that is still replaying its log does not know its current voters.
    const reason = applied < commit ? null : divergenceReason(this.serverSummary(), other, name);
    if (reason !== null) this.#stop(reason, [id, ...membership.voters]);
    else if (!this.#diverged.has(id)) {
      logger.warn(
        `ignoring ${name}: its Raft log differs from that of this server, because a disk was restored; see docs/reference/recovery.md`,
      );
      this.#lostIndex = Math.max(this.#lostIndex, other.index);
    }
    this.#diverged.add(id);
    return false;
  }

  /**
   * Stops this server, and tells the leader, which may be any of `servers`, which entries the cluster lacks.
   */
  #stop(reason: string, servers: readonly ServerId[] = []): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    const { consensus, onOutdated } = this.#ports;
    const ownId = consensus.raftNode.status().id;
    const others = [...new Set(servers)].filter((id) => id !== ownId);
    onOutdated(new ExpectedError('DISK_OUTDATED', reason), this.#reportOwnIndex(others));
  }

  /** Tries for some seconds, because a connection attempt from before the network's return must fail first. */
  async #reportOwnIndex(servers: readonly ServerId[]): Promise<void> {
    const { clock, consensus, rpc } = this.#ports;
    const endMs = clock.nowMs() + dialTimeoutMs + 2 * reportMsMax;
    const report = (id: ServerId) => reportLost(rpc(id), clientIndex(consensus.fsm.state));
    while (servers.length > 0 && clock.nowMs() < endMs) {
      if ((await Promise.all(servers.map(report))).includes(true)) return;
      await sleep(clock, askEveryMs);
    }
  }
}

/** Resolves with whether a leader has got the report. */
async function reportLost(rpc: Rpc, index: number): Promise<boolean> {
  try {
    await rpc.call('events.lost', { index }, { timeoutMs: reportMsMax });
    return true;
  } catch (error) {
    if (!isExpected(error)) throw error;
    return false;
  }
}
