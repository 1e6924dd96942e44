/**
 * Remembers when this server last received data from each node. The absence of a host that the network has
 * cut off counts from that time, because detecting the failure takes many seconds.
 */

import type { RpcConnection } from '../../../proto/rpc/connection.ts';
import { HandshakeError } from '../../../proto/rpc/handshake/handshake-error.ts';
import type { Clock } from '../../../proto/runtime/host.ts';

/**
 * How long a connection still counts after it has timed out. The failure of its node may be detected after
 * the timeout.
 */
const keptMs = 60_000;
/** Maximum number of remote agents whose closed connection is remembered. The oldest is dropped. */
const closedMax = 100_000;

export class LastContacts {
  readonly #clock: Clock;
  readonly #byNode = new Map<string, Set<RpcConnection>>();
  /**
   * By node name: the last contact on a closed connection of a remote agent. The silence of a remote host
   * counts from that time.
   */
  readonly #closed = new Map<string, { readonly nodeId: string; readonly receivedMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(connection: RpcConnection): void {
    const key = keyOf(connection.peer.node, connection.peer.nodeId);
    const connections = this.#byNode.get(key) ?? new Set();
    // Only the newest contact counts, so a node that keeps reconnecting leaves no closed connections here.
    for (const earlier of connections) if (!earlier.usable) connections.delete(earlier);
    this.#byNode.set(key, connections.add(connection));
    const forget = () => {
      if (connections.delete(connection) && connections.size === 0) this.#byNode.delete(key);
    };
    void connection.closed.then((error) => {
      if (connection.peer.isRemote) this.#noteClosed(connection);
      if (error instanceof HandshakeError && error.reason === 'timeout') this.#clock.after(keptMs, forget);
      // An agent that has closed its connection may have been in contact with another server since.
      else forget();
    });
  }

  /**
   * Returns the milliseconds since data last arrived from this node, or undefined if that time is not known.
   */
  agoMs(node: string, nodeId: string): number | undefined {
    const timesMs = Array.from(this.#byNode.get(keyOf(node, nodeId)) ?? [], ({ receivedMs }) => receivedMs);
    const closed = this.#closed.get(node);
    if (closed?.nodeId === nodeId) timesMs.push(closed.receivedMs);
    return timesMs.length === 0 ? undefined : Math.round(this.#clock.nowMs() - Math.max(...timesMs));
  }

  #noteClosed({ peer: { node, nodeId }, receivedMs }: RpcConnection): void {
    if (receivedMs < (this.#closed.get(node)?.receivedMs ?? 0)) return;
    this.#closed.delete(node);
    this.#closed.set(node, { nodeId, receivedMs });
    if (this.#closed.size > closedMax) this.#closed.delete(this.#closed.keys().next().value!);
  }
}

/**
 * The id alone is not enough: a host can state any node id, while an enrolled host's certificate proves its
 * name.
 */
function keyOf(node: string, nodeId: string): string {
  return JSON.stringify([node, nodeId]);
}
