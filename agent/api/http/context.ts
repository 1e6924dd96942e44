/** Everything that the HTTP API needs from its agent. Tests replace any part of it. */

import type { KeyReport, KeyringOperation } from '../../../proto/gossip/keyring-operations.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { Clock, Random, StoredValue } from '../../../proto/runtime/host.ts';
import type { Diagnosis } from '../../../proto/schema/doctor-finding.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import type { HttpsCertificates } from '../../config/https-certificates.ts';
import type { ConfigDifference } from '../../config/reload/config-diff.ts';
import type { Membership } from '../../gossip/core/membership.ts';
import type { CheckEventSender } from '../../gossip/events/check-event-sender.ts';
import type { LocalEvents } from '../../gossip/events/local-events.ts';
import type { RecentUserEvents } from '../../gossip/events/user-events.ts';
import type { KeyRotation } from '../../gossip/runtime/key-rotation.ts';
import type { SyncStatus } from '../../link/journal/anti-entropy.ts';
import type { LinkStatus } from '../../link/servers/server-link.ts';
import type { CronReports } from '../../local/applied/cron-reports.ts';
import type { ObservedAddress } from '../../local/gossip-messages.ts';
import type { LocalServices } from '../../local/local-services.ts';
import type { MaintCommands } from '../../local/maint-commands.ts';
import type { Repairs } from '../../local/repair/repairs.ts';
import type { AgentLogger } from '../../logger.ts';
import type { AccessControl } from '../acl/access-control.ts';
import type { AgentTokens } from '../acl/agent-tokens.ts';
import type { SavedFeeds } from './ui/feed-entries.ts';
import type { SavedPage } from './ui/saved-page.ts';

export interface AgentFacts {
  readonly node: string;
  readonly nodeId: string;
  readonly datacenter: string;
  readonly version: string;
  readonly server: boolean;
  readonly nodeMeta: Readonly<Record<string, string>>;
  /** When the agent started, in Unix milliseconds. */
  readonly startedAtWallMs: number;
}

/** What the HTTP API reads and does by gossip. */
export interface HttpGossip {
  readonly membership: Membership;
  readonly userEvents: Pick<RecentUserEvents, 'list' | 'waitForEvent'>;
  readonly localEvents: Pick<LocalEvents, 'list' | 'follow' | 'counts'>;
  /** Returns counts of the events about check status changes that this agent has sent by gossip. */
  checkEventCounts: CheckEventSender['counts'];
  /**
   * Runs one operation on the keyrings of all gossip members. `key` is base64, or `''` to list the keys. In a
   * cluster whose hosts were enrolled with join tokens, the leader runs the operation, with the rights of the
   * ACL token `token`.
   */
  keys(operation: KeyringOperation, key: string, token?: string): Promise<KeyReport>;
  readonly keyRotation: Pick<KeyRotation, 'status' | 'start' | 'resume' | 'abort'>;
  /**
   * Returns the source addresses that other members see on this agent's gossip packets, where these differ
   * from its advertised address.
   */
  observedAddresses(): readonly ObservedAddress[];
}

export interface HttpContext {
  readonly clock: Clock;
  readonly random: Random;
  readonly facts: AgentFacts;
  /** The current configuration: a reload may change it. */
  config(): AgentConfig;
  /** Returns the secrets that this agent knows, so that `redactor` can hide them. */
  secrets(): readonly string[];
  /**
   * Returns the certificates of the HTTPS listener, or null if there is no such listener. Each reload creates
   * a new object.
   */
  httpsCertificates(): HttpsCertificates | null;
  /** On a server, returns `notify.page_url` of the rules from `rollcall apply`. Otherwise it returns ''. */
  appliedPageUrl?(): string;
  /** Resolves ACL tokens to their rights. Null if ACLs are off. */
  readonly acl: Pick<AccessControl, 'accessOf' | 'secretFor' | 'forget'> | null;
  /** The ACL tokens that the agent itself uses. Null if ACLs are off. */
  readonly agentTokens: Pick<AgentTokens, 'set'> | null;
  /** Null if this agent does not gossip; see `requireGossip`. */
  readonly gossip: HttpGossip | null;
  /**
   * Sends RPC calls to the servers. A client agent uses its connections to the servers, and a server calls
   * its own RPC handlers.
   */
  readonly rpc: Rpc;
  readonly local: LocalServices;
  readonly works: Pick<MaintCommands, 'report' | 'find'>;
  readonly repairs: Pick<Repairs, 'begin' | 'end' | 'overdueAttemptOf'>;
  readonly cronReports: Pick<CronReports, 'submit'>;
  readonly savedFeeds: Pick<StoredValue<SavedFeeds>, 'read' | 'write'>;
  readonly savedPage: Pick<StoredValue<SavedPage>, 'read' | 'write'>;
  /** Returns the state of this agent's connections to the servers. Null on a server. */
  linkStatus(): LinkStatus | null;
  syncStatus(): SyncStatus;
  /** Resolves when all changes by API clients are on disk: registrations, maintenance, changes of status. */
  saved(): Promise<void>;
  /**
   * Returns the number of changes that the agent has recorded in its journal on disk and the servers have not
   * acknowledged yet.
   */
  journalLength(): number;
  /** Returns this server's Raft role, term and indexes, or null on a client agent. */
  raftStatus(): Readonly<Record<string, unknown>> | null;
  /**
   * Returns how many connections the agent has refused since its start, by port name such as `dns`. Gossip
   * has its own counters.
   */
  refusedConnections(): Readonly<Record<string, number>>;
  /** The number of DNS answers since the start, by response code. */
  readonly dnsAnswers: readonly number[];
  /** Returns how many processes the agent has killed because a script check had left them running. */
  orphansKilled(): number;
  /** Examines the host for `rollcall doctor`. Concurrent calls share one examination. */
  diagnose(): Promise<Diagnosis>;
  reload(): Promise<ConfigDifference>;
  /** Leaves the cluster. Rejects with QUORUM if the servers would lose their quorum. */
  leave(): Promise<void>;
  /** Stops the agent. */
  stop(): void;
  /** Subscribes to the agent's log records. See `AgentLogger.follow`. */
  followLog: AgentLogger['follow'];
  onBug(error: unknown, path: string): void;
}
