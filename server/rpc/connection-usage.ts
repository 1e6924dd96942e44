/** Measures how close this server's RPC listener is to its limits, so that the leader can warn at 80 %. */
import type { RpcConnection } from '../../proto/rpc/connection.ts';
import { streamsServedMax } from '../../proto/rpc/dispatcher.ts';
import type { ServerUsages } from '../../proto/schema/rpc/self-monitoring.ts';
import { quoted } from '../self-monitoring/limit-usage.ts';

/**
 * Returns the usage of connections and streams. For streams it reports the busiest connection, because that limit
 * applies per connection.
 */
export function connectionUsages(
  connections: ReadonlySet<RpcConnection>,
  connectionsMax: number,
): ServerUsages {
  const byAddress = new Map<string, number>();
  let ofConnections = { user: '', amount: 0 };
  let ofStreams = { user: '', amount: 0 };
  for (const { remote, peer, servedStreams } of connections) {
    const amount = (byAddress.get(remote.host) ?? 0) + 1;
    byAddress.set(remote.host, amount);
    if (amount > ofConnections.amount) ofConnections = { user: `the address ${remote.host}`, amount };
    if (servedStreams > ofStreams.amount)
      ofStreams = { user: `the ${peer.kind} ${quoted(peer.node)} at ${remote.host}`, amount: servedStreams };
  }
  return {
    connections: { used: connections.size, max: connectionsMax, largest: ofConnections },
    streams: { used: ofStreams.amount, max: streamsServedMax, largest: ofStreams },
  };
}
