/**
 * How a client agent finds and dials the servers. It learns them from gossip, and also tries the servers that
 * it knew earlier, in case only the gossip port is blocked.
 */
import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import { formatAddress } from '../../../proto/parse/address.ts';
import type { RpcMethod, RpcPeer } from '../../../proto/rpc/rpc.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import type { KnownServer } from './known-servers.ts';
import { LeaderProbe } from './leader-probe.ts';
import { inRandomOrder, type SearchPace } from './search.ts';
import { type LinkPorts, ServerLink } from './server-link.ts';
import type {
  LinkedServer,
  NewConnection,
  PingAnswer,
  ServerConnection,
  ServerSource,
} from './server-source.ts';
import { StandbyConnections } from './standby-connections.ts';

/** The first delays are short, because the servers log an agent as failed after 4 s without contact. */
const delays = { idleMs: 250, firstMs: 500, maxMs: 10_000 };
/** After all servers were tried without success, calls fail at once with NO_SERVERS for this long. */
const failedRoundMs = 1_000;
const statusTimeoutMs = 1_000;
/**
 * All agents notice a stopped server or an election at the same time. So delays grow by this much for each
 * member above `smallCluster`: by 10 s with 5,000 members.
 */
const spreadMsPerMember = 2;
const smallCluster = 200;

export interface GossipServersPorts extends LinkPorts {
  connect(address: Endpoint, signal: AbortSignal): Promise<ServerConnection>;
  /**
   * Whether this host is enrolled. `savedServers` then come from a server, and gossip can neither close a
   * connection nor keep the agent from trying those servers. Default: false.
   */
  readonly isEnrolled?: boolean;
  /** Reachable servers according to gossip. */
  servers(): readonly KnownServer[];
  /** The servers that were seen in this or an earlier run, including those that gossip lists as failed. */
  savedServers(): readonly KnownServer[];
  /** Returns the number of gossip members. By default, the cluster is assumed to be small. */
  memberCount?(): number;
  /** Why gossip knows no servers, if there is a reason; otherwise ''. */
  noServersReason?(): string;
}

export class GossipServers implements ServerSource<ServerConnection> {
  readonly link: ServerLink;
  readonly standby: StandbyConnections<KnownServer>;
  readonly extraTimeoutMs = 0;
  readonly hasSharedAddresses = false;
  readonly #ports: GossipServersPorts;
  readonly #lastRead = { ms: Number.NEGATIVE_INFINITY };
  /** Undefined until the first connection. */
  #probe: LeaderProbe | undefined;
  /** The reachable servers at the last change of the gossip members. */
  #reachable: readonly KnownServer[];

  constructor(ports: GossipServersPorts) {
    this.#ports = ports;
    this.#reachable = ports.servers();
    this.link = new ServerLink(ports, this);
    this.standby = new StandbyConnections({
      ...ports,
      others: () => ports.savedServers().filter(({ name }) => name !== this.link.connection?.peer.node),
      connect: (server, signal) => this.connect(addressOf(server), signal),
    });
  }

  async stop(): Promise<void> {
    await Promise.all([this.link.stop(), this.standby.stop()]);
  }

  /** See `agent.move`. */
  move(server: RpcPeer, to?: readonly string[]): Promise<void> {
    this.standby.closeTo(server.nodeId);
    return this.link.move(server, to);
  }

  /** Call this when gossip reports a change of the members. */
  serversChanged(): void {
    const before = this.#reachable;
    const servers = this.#ports.servers();
    this.#reachable = servers;
    // If at least half of the servers seem to have failed, this agent may be the one that is cut off, and the
    // servers may consider it failed. Or the servers have lost their quorum.
    if (servers.length < before.length && 2 * servers.length <= this.#ports.savedServers().length) {
      this.standby.keep();
      this.#probe?.doubt();
    }
    const hasNew = servers.some((server) => !before.map(addressOf).includes(addressOf(server)));
    if (hasNew) this.link.noteNewServer();
    const { connection } = this.link;
    const isUsed = ({ nodeId }: KnownServer) => nodeId === connection?.peer.nodeId;
    // If just this agent's gossip port is blocked, all servers seem failed, and the connection is the servers'
    // only proof that the agent is running.
    if (servers.length === 0 || servers.some(isUsed)) return;
    if (before.some(isUsed) && !this.#ports.isEnrolled) void connection?.close();
    else if (connection !== undefined) this.#probe?.doubt();
  }

  known(): readonly LinkedServer[] {
    const reachable = this.#ports.servers();
    const servers = reachable.length > 0 ? reachable : this.#ports.savedServers();
    return servers.map((server) => ({ name: server.name, address: addressOf(server) }));
  }

  addresses(): string[][] {
    const reachable = this.#ports.servers().map(addressOf);
    const saved = this.#ports.savedServers().map(addressOf);
    if (!this.#ports.isEnrolled || saved.length === 0) return [reachable, saved];
    // Any member can invent servers that never answer, so only one unconfirmed address is tried each time.
    const unconfirmed = inRandomOrder(
      [reachable.filter((each) => !saved.includes(each))],
      this.#ports.random,
    );
    return [reachable.filter((each) => saved.includes(each)), unconfirmed.slice(0, 1), saved];
  }

  pace(): SearchPace {
    const spreadMs = this.#spreadMs();
    return { firstMs: delays.firstMs + spreadMs / 2, maxMs: delays.maxMs + spreadMs, hasDeadline: false };
  }

  idleMsMax(): number {
    return delays.idleMs + this.#spreadMs();
  }

  /** No call waits for servers that gossip does not list, except at the start, when gossip has had no time. */
  shouldWait(_: RpcMethod, failedForMs: number | undefined): boolean {
    if (this.#ports.servers().length === 0) return this.#probe === undefined && failedForMs === undefined;
    return failedForMs === undefined || failedForMs >= failedRoundMs;
  }

  noServersReason(lastFailure: string): string {
    return this.#ports.noServersReason?.() || lastFailure;
  }

  async connect(address: string, signal: AbortSignal): Promise<ServerConnection> {
    const server = [...this.#ports.servers(), ...this.#ports.savedServers()].find(
      (each) => addressOf(each) === address,
    );
    const connection = server && (await this.#ports.connect(server.address, signal));
    if (connection?.peer.kind === 'server') return connection;
    void connection?.close();
    throw new ExpectedError('CONNECTION_LOST', `there is no server at ${address}`);
  }

  /** A server that does not answer in time counts as having no leader. */
  async ping(connection: ServerConnection): Promise<PingAnswer> {
    try {
      const { leader } = await connection.call('status', {}, { timeoutMs: statusTimeoutMs });
      return { hasLeader: leader !== '' };
    } catch (error) {
      if (!isExpected(error)) throw error;
      return { hasLeader: false };
    }
  }

  monitor({ connection, onChange }: NewConnection<ServerConnection>): LeaderProbe {
    const { clock, random } = this.#ports;
    const delayMs = () => this.#spreadMs() * random.unit();
    const ping = () => this.ping(connection);
    this.#probe = new LeaderProbe({ clock, lastRead: this.#lastRead, delayMs, ping, onChange });
    return this.#probe;
  }

  #spreadMs(): number {
    return Math.max(0, (this.#ports.memberCount?.() ?? 0) - smallCluster) * spreadMsPerMember;
  }
}

function addressOf({ address }: KnownServer): string {
  return formatAddress(address);
}
