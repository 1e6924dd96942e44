/** What the background tasks of the leader can use. */

import type { Membership, ServerId } from '../../proto/raft/raft.ts';
import type { ParamsOf, ResultOf, Rpc } from '../../proto/rpc/rpc.ts';
import type { Clock, Random } from '../../proto/runtime/host.ts';
import type { Logger } from '../../proto/runtime/logger.ts';
import type { Subscribe } from '../../proto/runtime/tasks/notifier.ts';
import type { InitialEnrollment } from '../../proto/schema/rpc/enrollment.ts';
import type { EventLog } from '../events/event-log.ts';
import type { GossipView } from '../gossip-view.ts';
import type { NotifyPorts } from '../notify/notification.ts';
import type { NotifyRules } from '../notify/rules.ts';
import type { RaftStatus } from '../raft/core/ready.ts';
import type { CommandBody } from '../state/fsm/command.ts';
import type { State } from '../state/fsm/state.ts';
import type { OutsidePorts } from './targets/outside-hosts.ts';

export interface RetentionLimits {
  /** Maximum number of events that are kept. Default 1,000,000. */
  readonly eventsMax: number;
  /** Maximum age of an event, measured in cluster time and precise to the hour. Default 30 days. */
  readonly ageMs: number;
}

export interface EnrollmentConfig {
  /** Whether a member with only the gossip key may become a node. Default: false. */
  readonly allowGossipMembers?: boolean;
}

export interface LeaderContext {
  /** Set if the cluster was made with `rollcall init`. Gossip then only gives reasons to verify something. */
  readonly enrollment?: EnrollmentConfig | null;
  readonly id: ServerId;
  readonly datacenter: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly gossip: GossipView;
  readonly events: EventLog;
  readonly notify: NotifyPorts & Pick<NotifyRules, 'timezone' | 'isApplied'>;
  /** See `ServerPorts.outside`. */
  readonly outside?: OutsidePorts | undefined;
  /** Highest command level (version of the set of Raft commands) that this server supports. */
  readonly commandLevel: number;
  /** See `ServerConfig.timezone`. */
  readonly timezone?: string | undefined;
  /** Stops this server for good, with this error. */
  halt(error: Error): void;
  readonly retention: Partial<RetentionLimits>;
  /** Size limit of the key/value store in bytes. */
  readonly storeBytesMax: number;
  /** `acl.tokens.initial_management`; null if it is not set. */
  readonly initialManagement: string | null;
  /** The enrollment data that `rollcall init` prepared. Set only on the server where that command ran. */
  readonly initialEnrollment?: InitialEnrollment | undefined;
  /** The current state on this server. */
  state(): Readonly<State>;
  /** Reports every change of `state`. */
  readonly onChange: Subscribe;
  /** Returns the cluster time in milliseconds, which does not jump when a wall clock is set. */
  clusterMs(): number;
  membership(): Membership;
  raftStatus(): RaftStatus;
  /**
   * Transfers the leadership. Rejects with an `ExpectedError` if the server `to` does not become the leader.
   */
  transferLeadership(to: ServerId): Promise<void>;
  probeSelf(params: ParamsOf<'server.probe'>): Promise<ResultOf<'server.probe'>>;
  rpc(server: ServerId): Rpc;
  /**
   * Calls a node's agent. Rejects with TIMEOUT if the agent does not answer, and with NOT_FOUND if no server
   * has a connection to it.
   */
  pingAgent(node: string): Promise<unknown>;
  /** Writes a command to Raft. Rejects with an `ExpectedError` if this server is no longer the leader. */
  propose(body: CommandBody): Promise<unknown>;
  /** Resolves when a quorum has confirmed that this server is the leader. */
  confirmLeader(): Promise<unknown>;
}

/**
 * A background task that is started each time this server becomes the leader. `signal` aborts at the end of
 * the term. The task rejects only because of a bug.
 */
export type LeaderTask = (leader: LeaderContext, signal: AbortSignal) => Promise<void>;
