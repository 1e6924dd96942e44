/**
 * Background tasks that run only on the leader. They start after an election (Consul's `establishLeadership`) and stop when
 * leadership is lost (`revokeLeadership`).
 */
import type { DefaultPolicy } from '../../proto/acl/authorizer.ts';
import { isExpected, messageOf } from '../../proto/errors.ts';
import type { Clock, Random } from '../../proto/host.ts';
import type { Logger } from '../../proto/logger.ts';
import type { ServerId } from '../../proto/raft.ts';
import type { Rpc } from '../../proto/rpc.ts';
import type { Consensus } from '../consensus/consensus.ts';
import type { GossipView } from '../gossip-view.ts';
import { Heartbeat } from '../notify/heartbeat.ts';
import { type NotifyPorts, NotifyTask } from '../notify/notify-task.ts';
import type { SoftState } from '../raft/ready.ts';
import { Autopilot, type AutopilotLimits } from './autopilot.ts';
import { CursorLeases } from './cursor-leases.ts';
import { InitialToken } from './initial-token.ts';
import { LinkKey } from './link-key.ts';
import { MissedAbsences } from './missed-absences.ts';
import { OutageWatch } from './outage-watch.ts';
import { CommandLevelRaiser } from './raise-command-level.ts';
import { Reconcile, type ReconcileLimits } from './reconcile.ts';
import { Retention, type RetentionLimits } from './retention.ts';
import { SyncWatch } from './sync-watch.ts';

export interface LeaderTasksLimits {
  readonly reconcile?: Partial<ReconcileLimits>;
  readonly autopilot?: Partial<AutopilotLimits>;
  readonly retention?: Partial<RetentionLimits>;
  /** Null or missing: access control is off. */
  readonly acl?: ServerAclConfig | null;
}

export interface ServerAclConfig {
  readonly defaultPolicy: DefaultPolicy;
  /** Secret of the first management token; null: created with `rollcall acl bootstrap`. */
  readonly initialManagement: string | null;
}

export interface LeaderTasksPorts {
  readonly id: ServerId;
  readonly name: string;
  readonly datacenter: string;
  readonly consensus: Consensus;
  readonly gossip: GossipView;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly notify: NotifyPorts;
  /** Highest command level that this server supports. */
  readonly commandLevel: number;
  rpc(server: ServerId): Rpc;
}

export class LeaderTasks {
  readonly reconcile: Reconcile;
  readonly syncWatch: SyncWatch;
  readonly absences: MissedAbsences;
  readonly autopilot: Autopilot;
  readonly cursors: CursorLeases;
  readonly commandLevel: CommandLevelRaiser;
  readonly retention: Retention;
  readonly linkKey: LinkKey;
  readonly outageWatch: OutageWatch;
  readonly notify: NotifyTask;
  readonly initialToken: InitialToken;
  readonly heartbeat: Heartbeat;
  readonly #ports: LeaderTasksPorts;
  #knowsLeader = false;
  /** When this server lost the last leader, in Unix milliseconds; null when it has seen none since its start. */
  #leaderLostMs: number | null = null;

  constructor(ports: LeaderTasksPorts, limits: LeaderTasksLimits) {
    this.#ports = ports;
    const { id, gossip, clock, logger, datacenter, consensus } = ports;
    const { raftNode, fsm, identity } = consensus;
    const propose = raftNode.propose.bind(raftNode);
    const common = { clock, logger, gossip, propose: (body: Parameters<typeof propose>[0]) => propose(body) };
    const state = () => fsm.state;
    const elapsedMs = () => raftNode.elapsedMs;
    this.reconcile = new Reconcile({ ...common, datacenter, state, elapsedMs }, limits.reconcile);
    this.syncWatch = new SyncWatch({ ...common, state });
    this.absences = new MissedAbsences({ clock, state, propose: common.propose });
    this.autopilot = new Autopilot(
      {
        ...common,
        id,
        identity,
        raftNode: raftNode,
        servers: () => fsm.state.servers,
        bannedServers: () => fsm.state.bannedServers,
        config: () => fsm.state.autopilot?.config ?? null,
        commandLevel: () => fsm.state.level,
        rpc: (server) => ports.rpc(server),
      },
      limits.autopilot,
    );
    this.commandLevel = new CommandLevelRaiser({
      ...common,
      id,
      own: ports.commandLevel,
      agreed: () => fsm.state.level,
      membership: () => raftNode.status().membership,
      rpc: (server) => ports.rpc(server),
    });
    this.cursors = new CursorLeases({ ...common, state });
    this.linkKey = new LinkKey({ ...common, random: ports.random, state });
    this.outageWatch = new OutageWatch({
      ...common,
      events: consensus.events,
      state,
      settings: () => ports.notify.config()?.outage,
    });
    this.retention = new Retention(
      { ...common, elapsedMs, events: () => fsm.state.events },
      limits.retention,
    );
    this.notify = new NotifyTask(
      { ...common, state, elapsedMs, random: ports.random, events: consensus.events },
      ports.notify,
    );
    this.initialToken = new InitialToken({
      ...common,
      random: ports.random,
      secret: limits.acl?.initialManagement ?? null,
      state: () => fsm.state.acl,
    });
    this.heartbeat = new Heartbeat({
      clock,
      logger,
      notify: ports.notify,
      confirmLeader: () => raftNode.readBarrier('consistent'),
    });
  }

  onSoftState(softState: SoftState): void {
    const knowsLeader = softState.leader !== null;
    if (this.#knowsLeader && !knowsLeader) this.#leaderLostMs = this.#ports.clock.wallMs();
    this.#knowsLeader = knowsLeader;
    if (softState.role === 'leader') void this.#lead(softState.term);
    else this.stop();
  }

  stop(): void {
    for (const task of this.#all()) task.stop();
  }

  /** Starts the tasks after this server has applied all entries of earlier leaders. */
  async #lead(term: number): Promise<void> {
    const { consensus, name, id, logger } = this.#ports;
    const { raftNode, fsm } = consensus;
    try {
      await raftNode.readBarrier('consistent');
      const { softState } = raftNode;
      if (softState.role !== 'leader' || softState.term !== term) return;
      // After a restart, the newest command is the last proof of a leader. 0 when there is none.
      const lostMs = Math.round(this.#leaderLostMs ?? fsm.state.events.timeMs);
      for (const task of this.#all()) task.start();
      const election = { kind: 'leader.elected', v: 1, node: name, nodeId: id, term } as const;
      await raftNode.propose(lostMs > 0 ? { ...election, leaderlessSinceMs: lostMs } : election);
    } catch (error) {
      if (!isExpected(error)) throw error;
      logger.debug(`leadership of term ${term} ended early: ${messageOf(error)}`);
    }
  }

  #all() {
    return [
      this.reconcile,
      this.syncWatch,
      this.absences,
      this.autopilot,
      this.commandLevel,
      this.cursors,
      this.retention,
      this.linkKey,
      this.outageWatch,
      this.notify,
      this.initialToken,
      this.heartbeat,
    ];
  }
}
