/** The settings of a server, and what it needs from its agent. */

import type { Entry } from '../proto/raft/raft.ts';
import type { Clock, Disk, Endpoint, Random, RuntimeFolder } from '../proto/runtime/host.ts';
import type { Logger } from '../proto/runtime/logger.ts';
import type { PortTester } from '../proto/schema/rpc/liveness.ts';
import type { HttpRequester } from './api/acl/signing-keys.ts';
import type { Authority } from './authority.ts';
import type { GossipView } from './gossip-view.ts';
import type { ServerFolder, ServerTransport, TransportHost } from './host.ts';
import type { LeaderTasksLimits } from './leader/leader-tasks.ts';
import type { OutsidePorts } from './leader/targets/outside-hosts.ts';
import type { AppliedNotifyPorts } from './notify/applied/destinations.ts';
import type { NotifyPorts } from './notify/notification.ts';
import type { ConsensusLimits } from './raft/consensus/consensus.ts';
import type { AllowedLabels } from './state/catalog/remote-labels.ts';
import type { Applied, Fsm } from './state/fsm/fsm.ts';

export interface ServerConfig extends LeaderTasksLimits {
  readonly name: string;
  readonly datacenter: string;
  /** The time zone of this host, which a new cluster takes from its first leader. Default: none, so UTC holds. */
  readonly timezone?: string;
  /** The `bootstrap_expect` setting. With 0, this server never creates a cluster. */
  readonly expect: number;
  /** RPC address to advertise to other servers. Default: the address on which this server listens. */
  readonly advertise?: Endpoint;
  readonly consensus?: Partial<ConsensusLimits>;
  /**
   * The command level (version of the set of Raft commands) that this server announces to the others.
   * Default: the highest that it supports.
   */
  readonly commandLevel?: number;
  /** The URL at which remote agents reach this server (`remote.advertise_url`). Default: none. */
  readonly remoteUrl?: string | null;
  /** The tags and metadata of remote hosts that service discovery shows. Default: none. */
  readonly allowedRemoteLabels?: AllowedLabels;
  /** How long a request waits for a leader, in milliseconds. Default 7,000. */
  readonly holdMs?: number;
  /**
   * For how long the only voter waits after a restart before it elects itself, in milliseconds. If its disk
   * is from a time when it was alone, the other servers connect in this time, and it catches up. Default 0.
   */
  readonly singleVoterWaitMs?: number;
}

export interface ServerPorts {
  readonly config: ServerConfig;
  readonly disk: Disk;
  readonly folder: ServerFolder;
  readonly clock: Clock;
  /** Changes with each boot of the host. Default: unknown. */
  readonly bootId?: string | null | undefined;
  /** Lets a single server write to its disk less often. Default: none. */
  readonly runtimeFolder?: RuntimeFolder | undefined;
  readonly random: Random;
  readonly gossip: GossipView;
  /**
   * Whether the agent's first attempt to join the gossip pool has finished. Default: always true, as if there
   * were nobody to join.
   */
  readonly hasTriedToJoin?: () => boolean;
  /**
   * Waits until it is confirmed that no other running server has this node ID; see
   * `agent/link/servers/embedded-server.ts`. By default, no confirmation is needed.
   */
  readonly confirmId?: (others: number) => Promise<void>;
  readonly logger: Logger;
  readonly transport: (host: TransportHost) => ServerTransport;
  /** The configuration and receivers for notifications. By default, the server sends no notifications. */
  readonly notify?: NotifyPorts;
  /** The same for the rules of `rollcall apply`. By default, the server can use no applied receiver. */
  readonly appliedNotify?: AppliedNotifyPorts;
  /** HTTP client for fetching the `JWKSURL` of auth methods. By default, every request fails. */
  readonly request?: HttpRequester;
  /** The certificate authority for enrolling hosts. Without it, this server enrolls no hosts. */
  readonly authority?: Authority | undefined;
  /** Implements the RPC method `node.testPorts`. By default, that method fails. */
  readonly testPorts?: PortTester;
  /** Lets the leader test its uplink. By default, it resolves no name and reaches nothing. */
  readonly outside?: OutsidePorts;
  /** Runs the function at the end of this turn of the event loop, like `setImmediate`. */
  defer(run: () => void): void;
  /** Called when the server cannot continue: the agent should log the error and stop. */
  onHalt(error: Error): void;
  /**
   * Called with the RPC address of an enrolled server of this cluster that begins a handshake with this
   * server.
   */
  onServerSeen?(address: string): void;
  /** Called after each applied Raft entry. Metrics and tests use it. */
  onApplied?(entry: Entry, applied: Applied, fsm: Fsm): void;
}
