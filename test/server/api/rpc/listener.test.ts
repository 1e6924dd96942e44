import { expect, test } from 'vitest';
import { connectRpc } from '../../../../proto/rpc/client.ts';
import { encodeFrame } from '../../../../proto/rpc/frames.ts';
import { handshakeTimeoutMs } from '../../../../proto/rpc/handshake/handshake.ts';
import { ConnectionLimit } from '../../../../proto/runtime/listeners/connection-limit.ts';
import { connectionUsages } from '../../../../server/api/rpc/connection-usage.ts';
import { type RejectedConnection, RpcListener } from '../../../../server/api/rpc/listener.ts';
import { MemoryNetwork, type MemoryStream, statusOf, testHost } from '../../../proto/rpc/memory-network.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

const at = { host: '127.0.0.2', port: 8300 };

async function serving(
  cluster = 'c1',
  limits: { limit?: ConnectionLimit } = {},
  status = async () => statusOf(1),
) {
  const clock = new VirtualClock();
  const network = new MemoryNetwork();
  const refused: RejectedConnection[] = [];
  const listener = new RpcListener(
    testHost({
      clock,
      network,
      identity: { nodeId: 'server', clusterId: cluster },
      handlers: { calls: { status } },
    }),
    { at, ...limits, onRejected: (note) => refused.push(note) },
  );
  await listener.start();
  const caller = (nodeId: string, clusterId = '') =>
    testHost({ clock, network, identity: { kind: 'agent', nodeId, clusterId } });
  return { clock, network, refused, listener, caller };
}

async function sendBytes(network: MemoryNetwork, bytes: Uint8Array | string): Promise<MemoryStream> {
  const stream = (await network.dial(at)) as MemoryStream;
  stream.write(Buffer.from(bytes as string));
  return stream;
}

test('agents connect and are listed', async () => {
  const { listener, caller } = await serving();
  const one = await connectRpc(at, caller('a1'));
  const two = await connectRpc(at, caller('a2'));
  expect((await two.call('status', {})).term).toBe(1);
  expect([...listener.connections].map(({ peer }) => peer.nodeId)).toEqual(['a1', 'a2']);
  await one.close();
  await two.close();
  expect(listener.connections.size).toBe(0);
});

test('rejected connections are reported with their reason', async () => {
  const { clock, network, refused, listener, caller } = await serving();
  await sendBytes(network, 'GET / HTTP/1.1\r\n\r\n');
  await sendBytes(
    network,
    Buffer.concat([Buffer.from('ROLL\x01'), encodeFrame('hello', 0, new Uint8Array(9_000))]),
  );
  (await sendBytes(network, 'ROLL')).end();
  await sendBytes(network, '');
  await expect(connectRpc(at, caller('x', 'c9'))).rejects.toMatchObject({ code: 'FOREIGN_CLUSTER' });
  await clock.settleFor(handshakeTimeoutMs + 1);
  expect(listener.connections.size).toBe(0);
  expect(refused.map(({ reason }) => reason).sort()).toEqual([
    'foreign_cluster',
    'incomplete',
    'invalid',
    'oversized',
    'timeout',
  ]);
});

test('an invalid frame after the handshake is reported with the name of the node', async () => {
  const { clock, network, refused, listener, caller } = await serving();
  await connectRpc(at, caller('a1'));
  network.pairs[0]![0].write(new Uint8Array(20).fill(0xff));
  await clock.settleFor(1);
  expect(listener.connections.size).toBe(0);
  expect(refused).toMatchObject([{ reason: 'oversized', node: caller('a1').identity().node }]);
});

test('a stopping server finishes calls and accepts no new connections', async () => {
  const { clock, listener, caller } = await serving('c1', {}, async () => {
    await new Promise<void>((resolve) => clock.after(500, resolve));
    return statusOf(1);
  });
  const agent = await connectRpc(at, caller('a1'));
  const answer = agent.call('status', {}).catch((error: unknown) => error);
  await clock.settleFor(1);
  const stopped = listener.stop(1_000);
  await expect(connectRpc(at, caller('a2'))).rejects.toMatchObject({ code: 'CONNECTION_LOST' });
  await clock.settleFor(500);
  expect(await answer).toMatchObject({ term: 1 });
  await stopped;
  expect(await agent.closed).toBeUndefined();
});

test('all connections receive a new cluster id', async () => {
  const { clock, listener, caller } = await serving('');
  const agent = await connectRpc(at, caller('a1'));
  listener.announceCluster('c1');
  await clock.settleFor(1);
  expect(agent.peer.clusterId).toBe('c1');
});

test('a host keeps its 16 newest connections, and other hosts keep theirs', async () => {
  const { clock, listener, caller } = await serving();
  const other = await connectRpc(at, caller('a2'));
  const connections = [];
  for (let count = 0; count < 20; count++) connections.push(await connectRpc(at, caller('a1')));
  await clock.settleFor(10);
  expect(connections.findIndex(({ usable }) => usable)).toBe(4);
  expect(other.usable).toBe(true);
  expect(listener.connections.size).toBe(17);
});

test('a request of an agent above 9 MiB fails, and its connection stays open', async () => {
  const { caller } = await serving();
  const connection = await connectRpc(at, caller('a1'));
  const params = { padding: new Uint8Array(10 * 1024 * 1024) } as never;
  await expect(connection.call('status', params)).rejects.toMatchObject({ code: 'TOO_LARGE' });
  expect((await connection.call('status', {})).term).toBe(1);
});

test('a full RPC port refuses client agents until a connection has closed, but accepts servers', async () => {
  const limit = new ConnectionLimit(4_096);
  while (limit.hasRoom('rpc')) limit.add('rpc');
  limit.remove('rpc');
  const { clock, network, listener, caller } = await serving('c1', { limit });
  const first = await connectRpc(at, caller('a1'));
  await clock.settleFor(1);
  await expect(connectRpc(at, caller('a2'))).rejects.toMatchObject({ code: 'BUSY' });
  const server = await connectRpc(
    at,
    testHost({ clock, network, identity: { kind: 'server', nodeId: 's2', clusterId: 'c1' } }),
  );
  await clock.settleFor(1);
  expect(connectionUsages(listener.connections, limit).connections).toMatchObject({ used: 2, max: 2_048 });
  await Promise.all([first.close(), server.close()]);
  await clock.settleFor(1);
  expect((await connectRpc(at, caller('a2'))).usable).toBe(true);
});
