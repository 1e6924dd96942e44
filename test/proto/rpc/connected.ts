import { RpcConnection } from '../../../proto/rpc/connection.ts';
import type { Handlers } from '../../../proto/rpc/dispatcher.ts';
import { handshake } from '../../../proto/rpc/handshake/handshake.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { MemoryNetwork, type MemoryStream, memoryPair, testHost } from './memory-network.ts';

interface Pair {
  near: RpcConnection;
  far: RpcConnection;
  clock: VirtualClock;
  streams: [MemoryStream, MemoryStream];
  bugs: unknown[];
}

/** Two connected sides; `far` answers with `handlers`. */
export async function connected(
  handlers: Handlers,
  nearHandlers: Handlers = {},
  farKind: 'agent' | 'server' = 'server',
): Promise<Pair> {
  const clock = new VirtualClock();
  const network = new MemoryNetwork();
  const bugs: unknown[] = [];
  const onBug = (error: unknown) => bugs.push(error);
  const nearHost = testHost({ clock, network, identity: { nodeId: 'near' }, handlers: nearHandlers, onBug });
  const farHost = testHost({ clock, network, identity: { nodeId: 'far', kind: farKind }, handlers, onBug });
  const streams = memoryPair();
  const [shakenNear, shakenFar] = await Promise.all([
    handshake(streams[0], 'caller', nearHost),
    handshake(streams[1], 'listener', farHost),
  ]);
  return {
    near: new RpcConnection(streams[0], 'caller', shakenNear, nearHost),
    far: new RpcConnection(streams[1], 'listener', shakenFar, farHost),
    clock,
    streams,
    bugs,
  };
}
