/**
 * Keeps extra connections to all servers while gossip cannot reach this agent. In that situation, only an RPC
 * connection shows the servers that the agent is running. A single connection is not enough: if its server
 * went silent, the agent would be logged as failed before it noticed.
 */
import { setMaxListeners } from 'node:events';
import { isExpected } from '../../../proto/errors.ts';
import type { Clock, Timer } from '../../../proto/runtime/host.ts';
import type { ServerConnection } from './server-source.ts';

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
  connect(server: Server, signal: AbortSignal): Promise<ServerConnection>;
  /** See `LinkPorts`. */
  prepare?(connection: ServerConnection): Promise<void>;
}

export class StandbyConnections<Server extends { readonly nodeId: string }> {
  readonly #host: StandbyHost<Server>;
  /** Node ids of the servers that are being connected to. `#open` is also keyed by node id. */
  readonly #connecting = new Set<string>();
  readonly #open = new Map<string, ServerConnection>();
  readonly #stopping = new AbortController();
  #triedMs = Number.NEGATIVE_INFINITY;
  #end: Timer | undefined;

  constructor(host: StandbyHost<Server>) {
    setMaxListeners(0, this.#stopping.signal);
    this.#host = host;
  }

  /**
   * Connects to every server that has no standby connection yet. All standby connections are closed when this
   * method has not been called for two minutes.
   */
  keep(): void {
    const { clock, others } = this.#host;
    if (clock.nowMs() - this.#triedMs < retryMs || this.#stopping.signal.aborted) return;
    this.#triedMs = clock.nowMs();
    this.#end?.cancel();
    this.#end = clock.after(keptMs, () => void this.#close());
    for (const server of others()) void this.#connect(server);
  }

  closeTo(nodeId: string): void {
    void this.#open.get(nodeId)?.close();
  }

  stop(): Promise<void> {
    this.#stopping.abort();
    return this.#close();
  }

  async #close(): Promise<void> {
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
    try {
      const connection = await this.#host.connect(server, this.#stopping.signal);
      if (this.#end === undefined) return await connection.close();
      this.#open.set(nodeId, connection);
      await this.#host.prepare?.(connection);
    } catch (error) {
      if (!isExpected(error)) throw error;
      this.closeTo(nodeId);
    } finally {
      this.#connecting.delete(nodeId);
    }
  }
}
