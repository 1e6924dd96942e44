/**
 * Manages the Raft configuration, as Consul's autopilot does: adds new servers as learners, promotes them to
 * voters, replaces dead voters and updates addresses. It makes one change at a time, and none that would lose
 * the quorum.
 *
 *     seen in gossip ──cluster identity──▶ learner ──healthy for 10 s──▶ voter (replaces a dead voter, if there is one)
 */

import { ExpectedError } from '../../proto/errors.ts';
import { formatAddress } from '../../proto/parse/address.ts';
import type { Membership, ServerId } from '../../proto/raft/raft.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import { every, onAbort } from '../../proto/runtime/tasks/tasks.ts';
import type { AutopilotConfig } from '../../proto/schema/command.ts';
import { isReachable } from '../../proto/schema/member-report.ts';
import { type GossipMember, memberWithId } from '../gossip-view.ts';
import { sameIds } from '../raft/core/membership.ts';
import type { MembershipTarget } from '../raft/core/raft.ts';
import type { RaftStatus } from '../raft/core/ready.ts';
import type { KnownServer } from '../state/fsm/core-state.ts';
import { JoinCandidates, type JoinCandidatesPorts } from './join-candidates.ts';
import { type HealthLimits, isHealthy, quorumError } from './server-health.ts';

export interface AutopilotPorts extends JoinCandidatesPorts {
  readonly id: ServerId;
  readonly clock: Clock;
  readonly raftNode: AutopilotRaft;
  /** The servers of the committed Raft configuration. */
  servers(): ReadonlyMap<ServerId, KnownServer>;
  /** Name of the node with this id in the catalog. */
  catalogName(id: ServerId): string | undefined;
  /** See `Liveness.ensureNode`. */
  ensureNode(identity: { node: string; nodeId: string; address: string }): Promise<void>;
  /** Returns the autopilot settings that an operator has stored; null if there are none. */
  config(): AutopilotConfig | null;
}

/** The part of `RaftNode` that autopilot uses. */
export interface AutopilotRaft {
  readonly isLeader: boolean;
  /** Length of a Raft tick in milliseconds. */
  readonly tickMs: number;
  status(): RaftStatus;
  changeMembership(target: MembershipTarget): { readonly index: number } | { readonly refused: string };
}

export interface AutopilotLimits extends HealthLimits {
  /** Time between two runs of autopilot, in milliseconds. Default 1,000. */
  readonly intervalMs: number;
  /** A learner becomes a voter after it has been healthy for this time. Default 10,000, as in Consul. */
  readonly stableMs: number;
  /**
   * How long gossip must report a server as failed before it counts as dead. The default of 60,000 is longer
   * than a restart takes.
   */
  readonly deadMs: number;
}

export interface ServerHealth {
  readonly id: ServerId;
  readonly address: string;
  readonly voter: boolean;
  /** The server's state in gossip, such as `alive`. */
  readonly state: string;
  readonly healthy: boolean;
  /** When `healthy` last changed, Unix milliseconds. */
  readonly stableSinceWallMs: number;
  /** Ticks since the last contact; -1 when there was none. */
  readonly lastContactTicks: number;
  readonly lastIndex: number;
}

const defaults: AutopilotLimits = {
  intervalMs: 1_000,
  stableMs: 10_000,
  deadMs: 60_000,
  lagMax: 250,
  lastContactTicksMax: 5,
};

/** Interval for polling whether a configuration change has been committed. */
const pollMs = 50;

export class Autopilot {
  readonly #ports: AutopilotPorts;
  readonly #defaults: AutopilotLimits;
  /** Since when each server has been healthy, unhealthy or dead without interruption. */
  readonly #healthySince = new Map<ServerId, number>();
  readonly #unhealthySince = new Map<ServerId, number>();
  readonly #deadSince = new Map<ServerId, number>();
  readonly #joinCandidates: JoinCandidates;

  constructor(ports: AutopilotPorts, limits: Partial<AutopilotLimits> = {}) {
    this.#ports = ports;
    this.#defaults = { ...defaults, ...limits };
    this.#joinCandidates = new JoinCandidates(ports);
  }

  /** The settings in effect: those of the operator, or the defaults. */
  config(): AutopilotConfig {
    const { lastContactTicksMax, lagMax, stableMs } = this.#defaults;
    return (
      this.#ports.config() ?? {
        cleanupDeadServers: true,
        lastContactThresholdMs: lastContactTicksMax * this.#ports.raftNode.tickMs,
        maxTrailingLogs: lagMax,
        minQuorum: 0,
        serverStabilizationTimeMs: stableMs,
      }
    );
  }

  get #limits(): AutopilotLimits {
    const { lastContactThresholdMs, maxTrailingLogs, serverStabilizationTimeMs } = this.config();
    return {
      ...this.#defaults,
      // Allow at least two ticks, because the leader hears from a healthy server only once per tick.
      lastContactTicksMax: Math.max(2, Math.ceil(lastContactThresholdMs / this.#ports.raftNode.tickMs)),
      lagMax: maxTrailingLogs,
      stableMs: serverStabilizationTimeMs,
    };
  }

  /** Runs until `signal` aborts at the end of the term. */
  start(signal: AbortSignal): void {
    const { clock, logger } = this.#ports;
    const { intervalMs } = this.#defaults;
    const onError = ({ message }: Error) =>
      logger.debug(`cannot change the Raft configuration yet: ${message}`);
    void every({ clock, signal, intervalMs, firstMs: 0, onError }, () => this.#run());
    onAbort(signal, () => {
      this.#healthySince.clear();
      this.#unhealthySince.clear();
      this.#deadSince.clear();
    });
  }

  /**
   * Removes a server from the Raft configuration. Rejects with QUORUM when too few healthy voters would
   * remain, or with NOT_FOUND.
   */
  async remove(id: ServerId): Promise<void> {
    const status = this.#ports.raftNode.status();
    const { voters, learners } = status.membership;
    if (!voters.includes(id) && !learners.includes(id)) {
      throw new ExpectedError('NOT_FOUND', `${id} is not a server of this cluster`);
    }
    const left = voters.filter((voter) => voter !== id);
    const reason = voters.includes(id) ? quorumError(status, left, this.#limits) : null;
    if (reason !== null) throw new ExpectedError('QUORUM', reason);
    await this.#change({ voters: left, learners: learners.filter((learner) => learner !== id) });
  }

  /**
   * Promotes a learner to voter without the usual wait. Rejects with NOT_FOUND, with BUSY when the learner
   * has not caught up, or with QUORUM when too few of the new voters would be healthy.
   */
  async addVoter(id: ServerId): Promise<void> {
    const isLearner = this.#ports.raftNode.status().membership.learners.includes(id);
    const isResponding = isLearner && (await this.#joinCandidates.isResponding(id));
    const status = this.#ports.raftNode.status();
    const { voters, learners } = status.membership;
    if (voters.includes(id)) return;
    if (!learners.includes(id)) throw new ExpectedError('NOT_FOUND', `${id} is not a server of this cluster`);
    const peer = status.peers.find((each) => each.id === id);
    if (!isResponding || peer === undefined || !isHealthy(status, peer, this.#limits)) {
      const lag = Math.max(0, status.commit - (peer?.match ?? 0));
      throw new ExpectedError(
        'BUSY',
        `${id} cannot vote yet: it does not respond, or it is ${lag} log entries behind`,
      );
    }
    const next = [...voters, id];
    const reason = quorumError(status, next, this.#limits, id);
    if (reason !== null) throw new ExpectedError('QUORUM', reason);
    await this.#change({ voters: next, learners: learners.filter((learner) => learner !== id) });
  }

  /** Health of all servers. */
  health(): readonly ServerHealth[] {
    const status = this.#ports.raftNode.status();
    const { voters, learners, addresses } = status.membership;
    const { clock } = this.#ports;
    const nowMs = clock.nowMs();
    return [...voters, ...learners].map((id) => {
      const isSelf = id === status.id;
      const peer = status.peers.find((each) => each.id === id);
      const member = this.#memberOf(id);
      return {
        id,
        address: addresses[id] ?? '',
        voter: voters.includes(id),
        state: isSelf ? 'alive' : (member?.state ?? 'left'),
        healthy: isSelf || (peer !== undefined && isHealthy(status, peer, this.#limits)),
        stableSinceWallMs:
          clock.wallMs() - nowMs + (this.#healthySince.get(id) ?? this.#unhealthySince.get(id) ?? nowMs),
        lastContactTicks: isSelf ? 0 : (peer?.lastContactTicks ?? -1),
        lastIndex: isSelf ? status.lastIndex : (peer?.match ?? 0),
      };
    });
  }

  /**
   * Makes at most one change to the Raft configuration; the next run sees its result. The configuration can
   * change while other servers are being asked, so each change is computed from the configuration at the
   * moment it is proposed.
   */
  async #run(): Promise<void> {
    const { raftNode } = this.#ports;
    const confirmed = this.#ports.enrollment ? await this.#askForAddresses() : null;
    const learner = await this.#findPromotable();
    const status = raftNode.status();
    if (!raftNode.isLeader || status.membership.outgoing !== null) return;
    this.#observe(status);
    const target =
      this.#movedTarget(status.membership, confirmed) ??
      this.#promotedTarget(status, learner) ??
      this.#prunedTarget(status.membership);
    if (target !== null) return this.#change(target);
    const damaged = await this.#findDamaged(status);
    if (damaged !== null) return this.#removeDamaged(damaged);
    const candidate = await this.#joinCandidates.find(status.membership);
    if (candidate !== null) await this.#addLearner(candidate);
  }

  #observe(status: RaftStatus): void {
    const nowMs = this.#ports.clock.nowMs();
    const healthy = new Set(
      status.peers.filter((peer) => isHealthy(status, peer, this.#limits)).map(({ id }) => id),
    );
    healthy.add(this.#ports.id);
    const { voters, learners } = status.membership;
    const unhealthy = [...voters, ...learners].filter((id) => !healthy.has(id));
    keepSince(this.#healthySince, [...healthy], nowMs);
    keepSince(this.#unhealthySince, unhealthy, nowMs);
    const stateOf = (id: ServerId) =>
      id === this.#ports.id || (this.#ports.enrollment && healthy.has(id))
        ? 'alive'
        : (this.#memberOf(id)?.state ?? 'left');
    // Collect the servers that count as dead. A voter counts only if it has failed, because a voter that left
    // gracefully is expected back and keeps its vote. A learner has no vote to keep, so it also counts when
    // it has left.
    const dead = voters.filter((id) => stateOf(id) === 'failed');
    const gone = learners.filter((id) => stateOf(id) === 'failed' || stateOf(id) === 'left');
    keepSince(this.#deadSince, [...dead, ...gone], nowMs);
  }

  /**
   * Returns the configuration with the new addresses of servers that have moved, or null if none has. Servers
   * are identified by their id. In an enrolled cluster, only the addresses in `confirmed` count.
   */
  #movedTarget(
    membership: Membership,
    confirmed: ReadonlyMap<ServerId, string | undefined> | null,
  ): MembershipTarget | null {
    const addresses: Record<ServerId, string> = {};
    for (const id of [...membership.voters, ...membership.learners]) {
      const address = confirmed === null ? this.#announcedAddress(id) : confirmed.get(id);
      if (address !== undefined && membership.addresses[id] !== address) addresses[id] = address;
    }
    return Object.keys(addresses).length === 0 ? null : { ...membership, addresses };
  }

  #announcedAddress(id: ServerId): string | undefined {
    const member = this.#memberOf(id);
    return member?.server == null || !isReachable(member) ? undefined : formatAddress(member.server.rpc);
  }

  /** Asks the servers that gossip lists at a new address where they are. */
  async #askForAddresses(): Promise<Map<ServerId, string | undefined>> {
    const { id: ownId, raftNode, catalogName } = this.#ports;
    const confirmed = new Map<ServerId, string | undefined>();
    for (const [id, address] of Object.entries(raftNode.status().membership.addresses)) {
      const announced = this.#announcedAddress(id);
      if (announced === undefined || announced === address) continue;
      if (id !== ownId) confirmed.set(id, (await this.#joinCandidates.identityOf(id))?.address);
      // No other member can change this server's own entry.
      else if (this.#memberOf(id)?.name === catalogName(id)) confirmed.set(id, announced);
    }
    return confirmed;
  }

  /**
   * Returns a learner that is ready to become a voter, or null. The learner is called first, because one that
   * was just cut off still looks healthy for a few ticks, and promoting it could cost the quorum.
   */
  async #findPromotable(): Promise<ServerId | null> {
    const [learner] = this.#stableLearners(this.#ports.raftNode.status().membership);
    if (learner === undefined) return null;
    if (await this.#joinCandidates.isResponding(learner)) return learner;
    this.#healthySince.delete(learner);
    return null;
  }

  #stableLearners({ voters, learners }: Membership): ServerId[] {
    const nowMs = this.#ports.clock.nowMs();
    return learners.filter(
      (id) =>
        isOver(this.#healthySince.get(id), this.#limits.stableMs, nowMs) && !this.#isCopyOfVoter(id, voters),
    );
  }

  #promotedTarget(status: RaftStatus, learner: ServerId | null): MembershipTarget | null {
    if (learner === null || !this.#stableLearners(status.membership).includes(learner)) return null;
    const { voters, learners } = status.membership;
    const nowMs = this.#ports.clock.nowMs();
    const [dead] = this.config().cleanupDeadServers
      ? voters.filter((id) => isOver(this.#deadSince.get(id), this.#limits.deadMs, nowMs))
      : [];
    const next = [...voters.filter((id) => id !== dead), learner];
    if (quorumError(status, next, this.#limits, learner) !== null) return null;
    const what = dead === undefined ? '' : `, replacing dead server ${dead}`;
    this.#ports.logger.info(`promoted server ${learner} to voter${what}`);
    return { voters: next, learners: learners.filter((id) => id !== learner), addresses: {} };
  }

  /**
   * Whether the server's data directory was copied from a voter that is not dead. Such a server is not
   * promoted automatically. It replaces the original voter once that voter is dead, or when an operator
   * promotes it (`server.promote`).
   */
  #isCopyOfVoter(id: ServerId, voters: readonly ServerId[]): boolean {
    const original = this.#memberOf(id)?.copyOf;
    if (original === undefined || !voters.includes(original)) return false;
    return !isOver(this.#deadSince.get(original), this.#limits.deadMs, this.#ports.clock.nowMs());
  }

  /**
   * Returns the configuration without the learners that have been gone for `deadMs`, or null if there are
   * none. The leader then need not keep log entries for them.
   */
  #prunedTarget({ voters, learners }: Membership): MembershipTarget | null {
    if (!this.config().cleanupDeadServers) return null;
    const nowMs = this.#ports.clock.nowMs();
    const left = learners.filter((id) => !isOver(this.#deadSince.get(id), this.#limits.deadMs, nowMs));
    return left.length === learners.length ? null : { voters, learners: left, addresses: {} };
  }

  /**
   * Finds a server with a corrupt Raft log, by asking the servers that are alive in gossip but silent in
   * Raft.
   */
  async #findDamaged({ peers }: RaftStatus): Promise<GossipMember | null> {
    for (const { id, lastContactTicks } of peers) {
      const member = this.#memberOf(id);
      if (
        lastContactTicks <= this.#limits.lastContactTicksMax ||
        member === undefined ||
        !isReachable(member)
      )
        continue;
      if (await this.#joinCandidates.isDamaged(id)) return member;
    }
    return null;
  }

  /**
   * Removes a server with a corrupt log from the Raft configuration, so that it returns as a new learner. It
   * must not stay a voter, because it may have lost its record of how it voted.
   */
  async #removeDamaged({ id, name }: GossipMember): Promise<void> {
    const status = this.#ports.raftNode.status();
    const { voters, learners } = status.membership;
    const left = voters.filter((voter) => voter !== id);
    if (voters.includes(id) && quorumError(status, left, this.#limits) !== null) return;
    this.#ports.logger.warn(`server ${name} has a corrupt Raft log: removing it and copying the log again`);
    await this.#change({ voters: left, learners: learners.filter((learner) => learner !== id) });
  }

  async #addLearner({ id, name, host, server }: GossipMember): Promise<void> {
    if (server === null) return;
    let address = formatAddress(server.rpc);
    if (this.#ports.enrollment) {
      const own = await this.#joinCandidates.identityOf(id);
      if (own?.name !== name) return;
      address = own.address;
      // The agent of that server cannot call the leader yet, and `server.added` needs the name of its node.
      await this.#ports.ensureNode({ node: name, nodeId: id, address: host });
    }
    const { voters, learners } = this.#ports.raftNode.status().membership;
    if (voters.includes(id) || learners.includes(id)) return;
    this.#ports.logger.info(`added server ${name} as a learner`);
    const addresses = { [id]: address };
    await this.#change({ voters, learners: [...learners, id], addresses });
  }

  /** Changes the Raft configuration, and resolves when the change is committed and in effect. */
  async #change(target: Omit<MembershipTarget, 'addresses'> & Partial<MembershipTarget>): Promise<void> {
    const { raftNode, clock, servers } = this.#ports;
    const begun = raftNode.changeMembership({ addresses: {}, ...target });
    if ('refused' in begun) throw membershipError(begun.refused);
    const { term: begunTerm } = raftNode.status();
    for (;;) {
      const { membership, applied, term } = raftNode.status();
      const leads = raftNode.isLeader && term === begunTerm;
      const committed = [...servers()].filter(([, server]) => server.voter).map(([id]) => id);
      const isThrough = membership.outgoing === null && sameIds(committed, target.voters);
      // The change is also finished if the voters already differ from the requested ones again. That happens
      // when this change is committed and another one begins between two polls.
      const isPast = leads && !sameIds(membership.voters, target.voters);
      if (applied >= begun.index && (isThrough || isPast)) return;
      if (!leads) throw new ExpectedError('OUTCOME_UNKNOWN');
      await new Promise<void>((resolve) => clock.after(pollMs, resolve));
    }
  }

  #memberOf(id: ServerId): GossipMember | undefined {
    return memberWithId(this.#ports.gossip, id, this.#ports.catalogName(id));
  }
}

function membershipError(reason: string): ExpectedError {
  if (reason === 'notLeader' || reason === 'transferring') return new ExpectedError('NOT_LEADER');
  return new ExpectedError('BUSY', `another change of the Raft configuration is in progress (${reason})`);
}

function keepSince(since: Map<ServerId, number>, ids: readonly ServerId[], nowMs: number): void {
  for (const id of since.keys()) if (!ids.includes(id)) since.delete(id);
  for (const id of ids) if (!since.has(id)) since.set(id, nowMs);
}

function isOver(sinceMs: number | undefined, durationMs: number, nowMs: number): boolean {
  return sinceMs !== undefined && nowMs - sinceMs >= durationMs;
}
