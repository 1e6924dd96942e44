/**
 * What a `ServerLink` needs to find and dial the servers. `gossip-servers.ts` implements it for client agents,
 * and `../remote/remote-servers.ts` for remote agents.
 */
import type { RpcConnection } from '../../../proto/rpc/client.ts';
import type { ResultOf, Rpc, RpcMethod } from '../../../proto/rpc/rpc.ts';
import type { SearchPace } from './search.ts';

export type ServerConnection = Rpc & Pick<RpcConnection, 'usable' | 'peer' | 'onUnusable' | 'close'>;
export type PingAnswer = ResultOf<'remote.ping'>;

export interface LinkedServer {
  /** The node name of the server; '' if only its address is known. */
  readonly name: string;
  /** Where this agent reaches the server: a host and a port, or a URL. */
  readonly address: string;
}

/** Any connection replaces a `silent` one. With `noLeader`, the new server must have a leader. */
export type Health = 'good' | 'silent' | 'noLeader';

/** Says whether the connection in use should be replaced. */
export interface Monitor {
  readonly health: Health;
  /** While the connection is silent: when data last arrived, on the monotonic clock. */
  readonly silentSinceMs?: number | undefined;
  /** Learns from a call, and returns its outcome. */
  observe?<Answer>(call: Promise<Answer>): Promise<Answer>;
  /** Called when the server has answered with NO_LEADER. */
  noteNoLeader?(): Promise<void>;
  /** Updates `health` just before the connection would be replaced. */
  confirm?(): Promise<void>;
  stop(): void;
}

export interface NewConnection<Connection> {
  readonly connection: Connection;
  /** The answer to the first ping. */
  readonly answer: PingAnswer;
  /** False if the connection replaces one that worked, or one that was closed and replaced at the first attempt. */
  readonly endsOutage: boolean;
  onChange(health: Health): void;
}

export interface ServerSource<Connection> {
  /** Added to the timeout of each call, because timeouts were chosen for a LAN. */
  readonly extraTimeoutMs: number;
  /** Whether an address may be that of a load balancer, so that another attempt can reach another server. */
  readonly hasSharedAddresses: boolean;
  /** The servers that are expected to answer. */
  known(): readonly LinkedServer[];
  /** The addresses to try, in groups from the most to the least promising. */
  addresses(): ReadonlyArray<readonly string[]>;
  pace(): SearchPace;
  /**
   * The longest delay before an idle agent replaces a closed connection. Many agents lose theirs at once, and
   * their handshakes must leave room for the agents that have something to report.
   */
  idleMsMax(closed: Connection): number;
  /**
   * Whether a request should wait for a connection. `failedForMs` is the time since all known servers have
   * failed, if they have. A request that waits then starts new attempts.
   */
  shouldWait(method: RpcMethod, failedForMs: number | undefined): boolean;
  /** Explains why there is no connection. `lastFailure` may be ''. */
  noServersReason(lastFailure: string): string;
  /** Dials, and performs the handshake. */
  connect(address: string, signal: AbortSignal): Promise<Connection>;
  ping(connection: Connection): Promise<PingAnswer>;
  /** Called when the link begins to use a connection. */
  monitor(used: NewConnection<Connection>): Monitor;
}
