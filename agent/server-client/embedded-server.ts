/** Types for the server in the process of an agent. The command line passes in the function that starts it, so client agents
 * do not load server code. */

import type { Clock, Disk, Endpoint, Random } from '../../proto/host.ts';
import type { OnRefused } from '../../proto/listeners/connection-budget.ts';
import type { Logger } from '../../proto/logger.ts';
import type { Handlers, StreamNetwork } from '../../proto/rpc/client.ts';
import type { Rpc } from '../../proto/rpc.ts';
import type { AgentIdentity } from '../../proto/schema/journal.ts';
import type { DataFolder } from '../../proto/store/data-dir.ts';
import type { AgentConfig } from '../config/agent-config.ts';
import type { GossipMembership } from '../gossip-runtime/gossip-client.ts';
import type { KeyringCopy } from '../gossip-runtime/thread-messages.ts';

export interface ServerContext {
  readonly config: AgentConfig;
  /** The configuration after the last reload. */
  currentConfig(): AgentConfig;
  readonly identity: AgentIdentity;
  readonly folder: DataFolder;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  /** Gets the connections that the RPC port refuses. */
  readonly onRefused: OnRefused;
  readonly network: StreamNetwork;
  /** See `AgentHost`. */
  defer(run: () => void): void;
  /** RPC methods that the server calls on this agent. */
  readonly handlers: Handlers;
  readonly logger: Logger;
  /** The server cannot continue (a failed disk, a command of a newer version): the agent stops with this error. */
  onHalt(error: Error): void;
  onBug(error: unknown, where: string): void;
  /** Whether the addresses of `retry_join` have been tried. Before that, the server must not bootstrap a new cluster. */
  hasTriedToJoin(): boolean;
  /**
   * Before the server starts Raft: resolves when this many other servers have confirmed that no other process has its node id.
   * `onWait` is called if that takes more than one attempt. Rejects with NODE_ID_IN_USE or STOPPING.
   */
  confirmId(others: number, onWait: () => void): Promise<void>;
  /** Another server rejected this one because another process has its node id. */
  onIdInUse(): void;
  /** Another server has asked this one for the gossip keys, and listens at this RPC address. */
  onServerAsked(address: string): void;
  /** The gossip keys, which also authenticate RPC connections. */
  keyring(): KeyringCopy;
}

/** Listens, before gossip announces the port. */
export interface ListeningServer {
  readonly address: Endpoint;
  /** Starts Raft. */
  join(membership: GossipMembership): Promise<EmbeddedServer>;
  /** Transfers leadership; the server stays a voter. */
  stop(): Promise<void>;
}

export interface EmbeddedServer {
  /** Calls the server without a socket. */
  readonly rpc: Rpc;
  readonly address: Endpoint;
  /** For `/v1/agent/self`. */
  raftStatus(): Readonly<Record<string, unknown>>;
  hasLeader(): boolean;
  /** `currentConfig` has changed. */
  reload(): void;
  /** Removes the server from the Raft configuration. Rejects with QUORUM when too few voters would remain. */
  leave(): Promise<void>;
  /** Before an exit by error: notifies the receivers if no other server is left to do that. */
  reportExit(): Promise<void>;
}

export type StartServer = (context: ServerContext) => Promise<ListeningServer>;
