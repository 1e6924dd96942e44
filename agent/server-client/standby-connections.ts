/**
 * While gossip does not reach this agent, only an RPC connection shows the servers that it runs. One is not enough: its server may go
 * silent, and the agent would be logged as failed before it has noticed that. So it connects to all servers for that time.
 */
import type { Clock, Timer } from '../../proto/host.ts';
import type { ServerConnection } from './server-change.ts';

/** Servers repeat their pings every two seconds, but only while they have a leader. */
const keptMs = 120_000;
/** Least time between two attempts to connect to the same server. */
const retryMs = 1_000;

export interface StandbyHost<Server> {
  readonly clock: Clock;
  /** All known servers but the one in use, also those that are failed in gossip. */
  others(): readonly Server[];
  /** Undefined if that fails. */
  connect(server: Server): Promise<ServerConnection | undefined>;
}

export class StandbyConnections<Server extends { readonly nodeId: string }> {
  readonly #host: StandbyHost<Server>;
  /** By node id, like the following map. */
  readonly #connecting = new Set<string>();
  readonly #open = new Map<string, ServerConnection>();
  #triedMs = Number.NEGATIVE_INFINITY;
  #end: Timer | undefined;

  constructor(host: StandbyHost<Server>) {
    this.#host = host;
  }

  /** Opens the connections that are missing. All are closed two minutes after the last call. */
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
