/** The parts of the server that the RPC methods use. */
import { ExpectedError } from '../../../../proto/errors.ts';
import type { RaftMessage, ServerId } from '../../../../proto/raft/raft.ts';
import type { BootstrapStatus, ClusterIdentity, Rpc, ServerLoad } from '../../../../proto/rpc/rpc.ts';
import type { Clock, Random } from '../../../../proto/runtime/host.ts';
import type { Logger } from '../../../../proto/runtime/logger.ts';
import type { KeyWrites } from '../../../../proto/runtime/slices/key-writes.ts';
import type { PortTester } from '../../../../proto/schema/rpc/liveness.ts';
import type { Authority } from '../../../authority.ts';
import type { GossipView } from '../../../gossip-view.ts';
import { type AgentConnection, requireCluster } from '../../../host.ts';
import type { LeaderTasks } from '../../../leader/leader-tasks.ts';
import type { ServerMonitor } from '../../../leader/self-monitoring/server-monitor.ts';
import type { NotifyRules } from '../../../notify/rules.ts';
import type { Consensus } from '../../../raft/consensus/consensus.ts';
import type { ForwardToLeader } from '../../../raft/consensus/forward-to-leader.ts';
import type { CatalogRead } from '../../../state/reads/catalog.ts';
import type { JwtVerifier } from '../../acl/jwt-verifier.ts';
import type { AclReset } from '../../acl/reset-file.ts';
import type { ProviderAccess } from '../../acl/sso/provider-access.ts';
import type { TokenAccess } from '../../acl/token-access.ts';
import type { RemoteUrls } from '../../enrollment/remote-urls.ts';
import type { CallGroups } from '../call-groups.ts';

export interface MethodContext {
  readonly id: ServerId;
  /** Node name of this server. */
  readonly name: string;
  readonly datacenter: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly gossip: GossipView;
  readonly leader: ForwardToLeader;
  /** See `Readiness.isBehind`. */
  isBehind(): boolean;
  /** See `Replica.isReplaying`. */
  isReplaying(): boolean;
  readonly keyWrites: KeyWrites;
  /** Groups the agents' writes of their services and checks. */
  readonly journalWrites: CallGroups;
  /** Returns this server's Raft node and state machine, or null while the server is in no cluster. */
  consensus(): Consensus | null;
  /** Passes the messages of another server to Raft. */
  receive(messages: readonly RaftMessage[]): void;
  leaderTasks(): LeaderTasks | null;
  monitor(): ServerMonitor | null;
  readonly notify: NotifyRules;
  /** All other servers, the leader first. */
  otherServers(): readonly ServerId[];
  rpc(server: ServerId): Rpc;
  /**
   * Whether this server is connected to the given server. If not, a call to it may have to wait for a
   * connection.
   */
  isConnected(server: ServerId): boolean;
  /**
   * Returns the agent connections that claim this node id, newest first. There is more than one if a data
   * directory was copied.
   */
  agents(nodeId: string): readonly AgentConnection[];
  /**
   * Returns the milliseconds since data last arrived from this node, or undefined if that time is not known.
   */
  contactAgoMs(node: string, nodeId: string): number | undefined;
  load(): ServerLoad;
  bootstrapStatus(): BootstrapStatus;
  acceptIdentity(identity: ClusterIdentity): Promise<{ clusterId: string }>;
  /** Stops this server, which cannot join because the cluster has finalized the upgrade to `version`. */
  stopAsTooOld(version: string): void;
  /**
   * Resets this server after its log was found corrupt, so that it joins like a new server. See the RPC
   * method `server.refill`.
   */
  refill(identity: ClusterIdentity): Promise<void>;
  /** Resolves tokens to their permissions; null while access control is off. */
  readonly tokens: TokenAccess | null;
  readonly jwts: JwtVerifier;
  readonly ssoProvider: ProviderAccess;
  /** The file with which an operator allows another bootstrap of access control. */
  readonly aclReset: AclReset;
  /**
   * The cluster's certificate authority; null unless this server was set up with `rollcall init` or
   * `rollcall enroll`.
   */
  readonly authority: Authority | null;
  readonly remoteUrls: RemoteUrls;
  readonly catalogRead: CatalogRead;
  readonly testPorts: PortTester;
  /** Aborted when this server stops. */
  readonly stopping: AbortSignal;
}

/**
 * Runs a stream that ends when its reader cancels it or when this server stops. It avoids `AbortSignal.any`,
 * because the server's long-lived AbortSignal would then keep a reference to every stream.
 */
export async function* untilStopped<Item>(
  { stopping }: MethodContext,
  signal: AbortSignal,
  stream: (ended: AbortController) => AsyncIterable<Item>,
): AsyncGenerator<Item, void, undefined> {
  const ended = new AbortController();
  const end = () => ended.abort();
  const streams = streamsOf(stopping).add(ended);
  signal.addEventListener('abort', end, { once: true });
  try {
    if (signal.aborted || stopping.aborted) end();
    yield* stream(ended);
  } finally {
    signal.removeEventListener('abort', end);
    streams.delete(ended);
  }
  if (stopping.aborted) throw new ExpectedError('STOPPING');
}

const openStreams = new WeakMap<AbortSignal, Set<AbortController>>();

/**
 * Returns the streams that `stopping` ends. They share one listener, because Node.js compares each new
 * listener with all earlier ones.
 */
function streamsOf(stopping: AbortSignal): Set<AbortController> {
  const known = openStreams.get(stopping);
  if (known !== undefined) return known;
  const streams = new Set<AbortController>();
  openStreams.set(stopping, streams);
  stopping.addEventListener('abort', () => {
    for (const stream of streams) stream.abort();
  });
  return streams;
}

/** Returns this server's Raft node and state machine. Throws NO_LEADER while the server is in no cluster. */
export function consensusOf(context: MethodContext): Consensus {
  return requireCluster(context.consensus());
}

export function monitorOf(context: MethodContext): ServerMonitor {
  return requireCluster(context.monitor());
}

export function leaderTasksOf(context: MethodContext): LeaderTasks {
  return requireCluster(context.leaderTasks());
}
