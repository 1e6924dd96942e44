/**
 * Keeps extra connections to all servers while gossip cannot reach this agent. In that situation, only an RPC
 * connection shows the servers that the agent is running. A single connection is not enough: if its server
 * went silent, the agent would be logged as failed before it noticed.
 */
import type { Clock, Timer } from '../../../proto/runtime/host.ts';
import type { ServerConnection } from './server-change.ts';

/**
 * How long the standby connections stay open after the last call of `keep`. The agent calls `keep` whenever a
 * server pings it over RPC, normally every two seconds. The time is much longer than that because the pings
 * pause while there is no leader.
 */
const keptMs = 120_000;
/** Least time between two attempts to connect to the same server. */
const retryMs = 1_000;

export interface StandbyHost<Server> {
  readonly clock: Clock;
  /** Returns all known servers except the server in use, including servers that gossip lists as failed. */
  others(): readonly Server[];
  /** Connects to a server. Resolves with undefined on failure. */
  connect(server: Server): Promise<ServerConnection | undefined>;
}

export class StandbyConnections<Server extends { readonly nodeId: string }> {
  readonly #host: StandbyHost<Server>;
  /** Node ids of the servers that are being connected to. `#open` is also keyed by node id. */
  readonly #connecting = new Set<string>();
  readonly #open = new Map<string, ServerConnection>();
  #triedMs = Number.NEGATIVE_INFINITY;
  #end: Timer | undefined;

  constructor(host: StandbyHost<Server>) {
    this.#host = host;
  }

  /**
   * Connects to every server that has no standby connection yet. All standby connections are closed when this
   * method has not been called for two minutes.
   */
  keep(): void {
    const { clock, others } = this.#host;
    if (clock.nowMs() - this.#triedMs < retryMs) return;
    this.#triedMs = clock.nowMs();
    this.#end?.cancel();
    this.#end = clock.after(keptMs, () => void this.close());
    for (const server of others()) void this.#connect(server);
  }

  async close(): Promise<void> {
    this.#end?.cancel();
    this.#end = undefined;
    const connections = [...this.#open.values()];
    this.#open.clear();
    await Promise.all(connections.map((connection) => connection.close()));
  }

  async #connect(server: Server): Promise<void> {
    const { nodeId } = server;
    if (this.#connecting.has(nodeId) || this.#open.get(nodeId)?.usable) return;
    this.#connecting.add(nodeId);
    const connection = await this.#host.connect(server);
    this.#connecting.delete(nodeId);
    if (connection === undefined) return;
    if (this.#end === undefined) await connection.close();
    else this.#open.set(nodeId, connection);
  }
}
