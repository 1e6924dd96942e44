/** Measures how close this server's RPC listener is to its limits, so that the leader can warn at 80 %. */

import type { RpcConnection } from '../../../proto/rpc/connection.ts';
import { streamsServedMax } from '../../../proto/rpc/dispatcher.ts';
import type { ConnectionLimit, Port } from '../../../proto/runtime/listeners/connection-limit.ts';
import type { ServerUsages } from '../../../proto/schema/rpc/self-monitoring.ts';
import { quoted } from '../../leader/self-monitoring/limit-usage.ts';

/**
 * Returns the usage of connections and streams. It reports the fuller port and the busiest connection,
 * because the limits apply per port and per connection.
 */
export function connectionUsages(
  connections: ReadonlySet<RpcConnection>,
  limit: Pick<ConnectionLimit, 'max'>,
): ServerUsages {
  const newPort = (port: Port) => ({
    used: 0,
    max: limit.max(port),
    byAddress: new Map<string, number>(),
    largest: { user: '', amount: 0 },
  });
  const [rpcPort, remotePort] = [newPort('rpc'), newPort('remote')];
  let ofStreams = { user: '', amount: 0 };
  for (const { remote, peer, servedStreams } of connections) {
    const port = peer.isRemote ? remotePort : rpcPort;
    const amount = (port.byAddress.get(remote.host) ?? 0) + 1;
    port.used += 1;
    port.byAddress.set(remote.host, amount);
    if (amount > port.largest.amount) port.largest = { user: `the address ${remote.host}`, amount };
    if (servedStreams > ofStreams.amount)
      ofStreams = { user: `the ${peer.kind} ${quoted(peer.node)} at ${remote.host}`, amount: servedStreams };
  }
  const { used, max, largest } =
    remotePort.used / remotePort.max > rpcPort.used / rpcPort.max ? remotePort : rpcPort;
  return {
    connections: { used, max, largest },
    streams: { used: ofStreams.amount, max: streamsServedMax, largest: ofStreams },
  };
}
