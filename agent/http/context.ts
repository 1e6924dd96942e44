/** Everything that the HTTP API needs from its agent. Tests replace any part of it. */

import type { KeyReport, KeyringOperation } from '../../proto/gossip/keyring-operations.ts';
import type { Clock, Random } from '../../proto/host.ts';
import type { Rpc } from '../../proto/rpc.ts';
import type { AccessControl } from '../acl/access-control.ts';
import type { AgentTokens } from '../acl/agent-tokens.ts';
import type { AgentConfig } from '../config/agent-config.ts';
import type { HttpsCertificates } from '../config/https-certificates.ts';
import type { ConfigDifference } from '../config/reload/config-diff.ts';
import type { Diagnosis } from '../doctor/finding.ts';
import type { Membership } from '../gossip/membership.ts';
import type { CheckEventSender } from '../gossip-events/check-event-sender.ts';
import type { ObservedAddress } from '../gossip-events/gossip-messages.ts';
import type { LocalEvents } from '../gossip-events/local-events.ts';
import type { RecentUserEvents } from '../gossip-events/user-events.ts';
import type { KeyRotation } from '../gossip-runtime/key-rotation.ts';
import type { LocalServices } from '../local/local-services.ts';
import type { AgentLogger } from '../logger.ts';
import type { PoolStatus } from '../server-client/server-pool.ts';
import type { SyncStatus } from '../sync/anti-entropy.ts';

export interface AgentFacts {
  readonly node: string;
  readonly nodeId: string;
  readonly datacenter: string;
  readonly version: string;
  readonly server: boolean;
  readonly nodeMeta: Readonly<Record<string, string>>;
  /** Unix milliseconds. */
  readonly startedAtWallMs: number;
}

export interface HttpContext {
  readonly clock: Clock;
  readonly random: Random;
  readonly facts: AgentFacts;
  /** The current configuration: a reload may change it. */
  config(): AgentConfig;
  /** The secrets that this agent knows, for `redactor`. */
  secrets(): readonly string[];
  /** Another object after each reload; null without an HTTPS listener. */
  httpsCertificates(): HttpsCertificates | null;
  /** Null: access control is off. */
  readonly acl: Pick<AccessControl, 'accessOf' | 'secretFor' | 'forget'> | null;
  /** The agent's own tokens; null as `acl`. */
  readonly agentTokens: Pick<AgentTokens, 'set'> | null;
  readonly membership: Membership;
  /** The server pool; on a server, its own handlers. */
  readonly rpc: Rpc;
  readonly local: LocalServices;
  readonly userEvents: Pick<RecentUserEvents, 'list' | 'waitForEvent'>;
  readonly localEvents: Pick<LocalEvents, 'list' | 'follow' | 'counts'>;
  /** Check events that this agent has sent by gossip. */
  checkEventCounts: CheckEventSender['counts'];
  /** One operation on the keyrings of all members. `key` is base64, or `''` to list the keys. In an enrolled cluster the leader runs it, with the rights of `token`. */
  keys(operation: KeyringOperation, key: string, token?: string): Promise<KeyReport>;
  readonly keyRotation: Pick<KeyRotation, 'status' | 'start' | 'resume' | 'abort'>;
  /** Null on a server, which has no pool. */
  poolStatus(): PoolStatus | null;
  syncStatus(): SyncStatus;
  /** Resolves when all changes by API clients are on disk: registrations, maintenance, changes of status. */
  saved(): Promise<void>;
  /** Number of records that the servers have not acknowledged. */
  journalLength(): number;
  /** Role, term and indexes of Raft; null on a client agent. */
  raftStatus(): Readonly<Record<string, unknown>> | null;
  /** Connections that were refused since the start, by the key of their port, such as `dns`. Gossip has its own counters. */
  refusedConnections(): Readonly<Record<string, number>>;
  /** Number of killed processes that script checks had left behind. */
  orphansKilled(): number;
  /** Addresses from which other members receive our gossip, if they differ from the advertised one. */
  observedAddresses(): readonly ObservedAddress[];
  /** Findings for `rollcall doctor`. Concurrent calls share one examination. */
  diagnose(): Promise<Diagnosis>;
  reload(): Promise<ConfigDifference>;
  /** Leaves the cluster. Rejects with QUORUM if the servers would lose their quorum. */
  leave(): Promise<void>;
  /** Stops the agent. */
  stop(): void;
  /** As `AgentLogger.follow`. */
  followLog: AgentLogger['follow'];
  onBug(error: unknown, path: string): void;
}
