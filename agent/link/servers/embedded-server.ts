/**
 * Types for the server that runs inside an agent's process. The command line passes in the function that
 * starts the server, so that client agents never load server code.
 */

import type { CheckHost } from '../../../checks/types/index.ts';
import type { RemoteNetwork } from '../../../proto/remote/network.ts';
import type { Handlers, StreamNetwork } from '../../../proto/rpc/client.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { Clock, Disk, Endpoint, Random, RuntimeFolder } from '../../../proto/runtime/host.ts';
import type { OnRefused } from '../../../proto/runtime/listeners/connection-budget.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import type { DataFolder } from '../../../proto/runtime/store/data-dir.ts';
import type { AgentIdentity } from '../../../proto/schema/journal.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import type { GossipMembership } from '../../gossip/runtime/gossip-client.ts';
import type { KeyringCopy } from '../../gossip/runtime/thread-messages.ts';

export interface ServerContext {
  readonly config: AgentConfig;
  /** The configuration after the last reload. */
  currentConfig(): AgentConfig;
  /** Returns the secrets that the agent knows, so that `redactor` can hide them. */
  secrets(): readonly string[];
  readonly identity: AgentIdentity;
  readonly folder: DataFolder;
  readonly disk: Disk;
  readonly clock: Clock;
  /** Changes with each boot of the host. Default: unknown. */
  readonly bootId?: string | null | undefined;
  readonly runtimeFolder?: RuntimeFolder | undefined;
  readonly random: Random;
  /** The leader pings with these when it tests its uplink. */
  readonly checkHost: Pick<CheckHost, 'sandbox' | 'pingService'>;
  /** Called for each connection that the RPC port refuses. */
  readonly onRefused: OnRefused;
  /** The same for the remote port. */
  readonly onRemoteRefused?: OnRefused | undefined;
  readonly network: StreamNetwork;
  /** Needed if `ports.remote` is set. */
  readonly remoteNetwork?: RemoteNetwork | undefined;
  /** The ports of this agent's HTTP API. */
  readonly apiPorts: ReadonlySet<number>;
  /** Runs a callback later, see `AgentHost`. */
  defer(run: () => void): void;
  /** RPC methods that the server calls on this agent. */
  readonly handlers: Handlers;
  readonly logger: Logger;
  /**
   * Called when the server cannot continue, for example after a disk failure or a Raft command from a newer
   * version. The agent then stops with this error.
   */
  onHalt(error: Error): void;
  onBug(error: unknown, where: string): void;
  /**
   * Whether the addresses of `retry_join` have been tried. Before that, the server must not bootstrap a new
   * cluster.
   */
  hasTriedToJoin(): boolean;
  /**
   * Resolves when `others` other servers have confirmed that no other process uses this server's node id. The
   * server calls it before starting Raft. `onWait` is called if more than one attempt is needed. Rejects with
   * NODE_ID_IN_USE or STOPPING.
   */
  confirmId(others: number, onWait: () => void): Promise<void>;
  /** Called when another server has rejected this server because a different process uses its node id. */
  onIdInUse(): void;
  /**
   * Called when another server has asked this server for the gossip keys, or has tried to connect.
   * `address` is the other server's RPC address.
   */
  onServerAsked(address: string): void;
  /** The gossip keys, which also authenticate RPC connections. */
  keyring(): KeyringCopy;
}

/**
 * A server that listens on its RPC port but has not started Raft yet. It listens first, so that the port is
 * open when gossip announces it.
 */
export interface ListeningServer {
  readonly address: Endpoint;
  /** Starts Raft. */
  join(membership: GossipMembership): Promise<EmbeddedServer>;
  /** Stops the server, handing over leadership if it is the leader. The server remains a voter. */
  stop(): Promise<void>;
}

export interface EmbeddedServer {
  /** Calls the server without a socket. */
  readonly rpc: Rpc;
  readonly address: Endpoint;
  /** Returns the Raft status for `/v1/agent/self`. */
  raftStatus(): Readonly<Record<string, unknown>>;
  hasLeader(): boolean;
  /** Whether this server is the leader and the only voter. */
  leadsAlone(): boolean;
  /** Returns the notification rules of `rollcall apply`, or null if the server uses its files. */
  appliedNotify(): AgentConfig['notify'];
  /** Returns why the server cannot change to these rules of its files, or null. */
  notifyRefusal(next: AgentConfig['notify']): string | null;
  /** Returns the applied rules as JSON with their `${…}` references, or ''. */
  appliedNotifySource(): string;
  /** Returns the secrets of the applied notification rules. */
  secrets(): readonly string[];
  /** Tells the server that `currentConfig` has changed. */
  reload(): void;
  /** See `Agent.ready`. */
  ready(): Promise<void>;
  /** See `Agent.drain`. */
  drain(cutShort: AbortSignal): Promise<void>;
  /** Removes the server from the Raft configuration. Rejects with QUORUM when too few voters would remain. */
  leave(): Promise<void>;
  /**
   * Sends a notification about this server's exit to the configured notification receivers, if no other
   * server is left to do so. Call it before the agent exits because of an error.
   */
  reportExit(): Promise<void>;
}

export type StartServer = (context: ServerContext) => Promise<ListeningServer>;
