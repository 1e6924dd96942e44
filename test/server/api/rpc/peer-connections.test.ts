import { expect, test } from 'vitest';
import { unpackMessage } from '../../../../proto/raft/encoding.ts';
import type { RaftMessage } from '../../../../proto/raft/raft.ts';
import { RpcListener } from '../../../../server/api/rpc/listener.ts';
import { PeerConnections } from '../../../../server/api/rpc/peer-connections.ts';
import { MemoryNetwork, statusOf, testHost } from '../../../proto/rpc/memory-network.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

interface Server {
  id: string;
  listener: RpcListener;
  peerConnections: PeerConnections;
  received: RaftMessage[];
  /** Reasons of the connections that its listener has rejected. */
  refused: string[];
  /** Number of times that another server rejected its id as already in use. */
  idsInUse: number;
}

const at = (id: string) => ({ host: `host-${id}`, port: 8300 });

function vote(to: string, term: number): RaftMessage {
  return { type: 'voteResponse', from: 'a', to, term, pre: false, granted: true };
}

async function start(
  id: string,
  clock: VirtualClock,
  network: MemoryNetwork,
  life = 1,
  place = id,
): Promise<Server> {
  const server = { id, received: [], refused: [], idsInUse: 0 } as unknown as Server;
  const { received } = server;
  const host = testHost({
    clock,
    network,
    identity: { nodeId: id, node: id },
    seed: `${id} ${life}`,
    handlers: {
      calls: { status: async () => statusOf(life) },
      messages: { 'raft.messages': ({ messages }) => received.push(...messages.map(unpackMessage)) },
    },
    admit: (serverId, nonce) => server.peerConnections.admit(serverId, nonce),
    onIdInUse: () => {
      server.idsInUse += 1;
    },
  });
  const peerConnections = new PeerConnections(host);
  const listener = new RpcListener(host, {
    at: at(place),
    onRejected: ({ reason }) => server.refused.push(reason),
    onConnection: (connection) => {
      if (connection.peer.kind === 'server') peerConnections.use(connection);
    },
  });
  await listener.start();
  return Object.assign(server, { listener, peerConnections });
}

async function pair() {
  const clock = new VirtualClock();
  const network = new MemoryNetwork();
  const a = await start('a', clock, network);
  const b = await start('b', clock, network);
  return { clock, network, a, b };
}

test('two servers that connect to each other keep one connection', async () => {
  const { clock, a, b } = await pair();
  a.peerConnections.setAddress('b', at('b'));
  b.peerConnections.setAddress('a', at('a'));
  await clock.settleFor(10_000);
  expect(a.peerConnections.connected()).toEqual(['b']);
  expect(b.peerConnections.connected()).toEqual(['a']);
  expect(a.listener.connections.size + b.listener.connections.size).toBe(1);
  // The connection that the server with the lower id opened.
  expect(b.listener.connections.size).toBe(1);
});

test('one address is enough for both directions', async () => {
  const { clock, a, b } = await pair();
  a.peerConnections.setAddress('b', at('b'));
  await clock.settleFor(10);
  b.peerConnections.send('a', [vote('a', 4)]);
  await clock.settleFor(10);
  expect(a.received).toEqual([vote('a', 4)]);
  expect((await b.peerConnections.rpc('a').call('status', {})).term).toBe(1);
});

test('messages wait for a connection attempt; without one they are dropped', async () => {
  const { clock, a, b } = await pair();
  a.peerConnections.setAddress('b', at('b'));
  a.peerConnections.send('b', [vote('b', 1), vote('b', 2)]);
  a.peerConnections.send('c', [vote('c', 1)]);
  await clock.settleFor(10);
  expect(b.received.map(({ term }) => term)).toEqual([1, 2]);
  expect(a.peerConnections.connected()).toEqual(['b']);
});

test('messages to a peer that does not read are dropped', async () => {
  const { clock, network, a } = await pair();
  a.peerConnections.setAddress('b', at('b'));
  await clock.settleFor(10);
  network.pairs[0]![1].stalled = true;
  const data = new Uint8Array(1024 * 1024);
  const append: RaftMessage = {
    type: 'append',
    from: 'a',
    to: 'b',
    term: 1,
    prevIndex: 0,
    prevTerm: 0,
    commit: 0,
    entries: [{ index: 1, term: 1, kind: 'command', data }],
  };
  for (let n = 0; n < 40; n++) {
    a.peerConnections.send('b', [append]);
    await clock.settleFor(1);
  }
  expect(network.pairs[0]![0].bufferedBytes).toBeGreaterThan(15 * data.length);
  expect(network.pairs[0]![0].bufferedBytes).toBeLessThan(20 * data.length);
  expect(a.peerConnections.connected()).toEqual(['b']);
});

test('a restarted peer replaces its old connection', async () => {
  const { clock, network, a, b } = await pair();
  b.peerConnections.setAddress('a', at('a'));
  a.peerConnections.setAddress('b', at('b'));
  await clock.settleFor(100);
  // b is killed and sends nothing, so a still uses the old connection when the restarted b connects.
  for (const [near, far] of network.pairs) {
    near.stalled = true;
    far.stalled = true;
  }
  void b.peerConnections.stop();
  await b.listener.stop();
  const again = await start('b', clock, network, 2);
  again.peerConnections.setAddress('a', at('a'));
  await clock.settleFor(2_000);
  expect((await a.peerConnections.rpc('b').call('status', {})).term).toBe(2);
});

test('a disconnected peer is retried, and calls fail at once with the reason', async () => {
  const { clock, network, a } = await pair();
  a.peerConnections.setAddress('c', at('c'));
  await clock.settleFor(5_000);
  const failure = await a.peerConnections
    .rpc('c')
    .call('status', {})
    .catch((error) => error);
  expect(failure).toMatchObject({ code: 'CONNECTION_LOST' });
  expect(failure.message).toContain('refused by host-c');
  await start('c', clock, network);
  await clock.settleFor(2_000);
  expect(a.peerConnections.connected()).toEqual(['c']);
});

test('an address that belongs to another server is rejected', async () => {
  const { clock, a } = await pair();
  a.peerConnections.setAddress('c', at('b'));
  await clock.settleFor(1_000);
  expect(a.peerConnections.connected()).toEqual([]);
  const failure = await a.peerConnections
    .rpc('c')
    .call('status', {})
    .catch((error) => error);
  expect(failure.message).toContain('is server b, not c');
  a.peerConnections.setAddress('c', at('a'));
});

test('removed servers are not connected again, and none after a stop', async () => {
  const { clock, a, b } = await pair();
  a.peerConnections.setAddress('b', at('b'));
  await clock.settleFor(10);
  a.peerConnections.forget('b');
  await clock.settleFor(5_000);
  expect(a.peerConnections.connected()).toEqual([]);
  expect(b.listener.connections.size).toBe(0);
  a.peerConnections.setAddress('b', at('b'));
  await clock.settleFor(10);
  await a.peerConnections.stop();
  await clock.settleFor(5_000);
  expect(b.listener.connections.size).toBe(0);
  expect(() => a.peerConnections.rpc('b')).toThrow('stopping');
});

test('a copied machine cannot send Raft messages while the original runs', async () => {
  const { clock, network, a, b } = await pair();
  b.peerConnections.setAddress('a', at('a'));
  await clock.settleFor(100);
  // The same seed, so the copy has the same instance id and the same random numbers.
  const copy = await start('b', clock, network, 1, 'elsewhere');
  copy.peerConnections.setAddress('a', at('a'));
  copy.peerConnections.send('a', [vote('a', 9)]);
  await clock.settleFor(5_000);
  expect(a.received).toEqual([]);
  expect(new Set(a.refused)).toEqual(new Set(['id_in_use']));
  expect(copy.idsInUse).toBeGreaterThan(0);
  expect(b.idsInUse).toBe(0);
  b.peerConnections.send('a', [vote('a', 4)]);
  await clock.settleFor(100);
  expect(a.received).toEqual([vote('a', 4)]);
});

test('a restarted or disconnected server is accepted at once', async () => {
  const { clock, network, a, b } = await pair();
  b.peerConnections.setAddress('a', at('a'));
  await clock.settleFor(100);
  network.pairs[0]![0].end();
  await clock.settleFor(100);
  expect(a.peerConnections.connected()).toEqual(['b']);
  void b.peerConnections.stop();
  void b.listener.stop();
  await clock.settleFor(10);
  const again = await start('b', clock, network, 2, 'new-address');
  again.peerConnections.setAddress('a', at('a'));
  await clock.settleFor(100);
  expect((await a.peerConnections.rpc('b').call('status', {})).term).toBe(2);
  expect(a.refused).toEqual([]);
});

test('calls to invented server ids leave room for a real server', async () => {
  const { clock, a } = await pair();
  for (let n = 0; n < 257; n++) a.peerConnections.rpc(`invented-${n}`);
  a.peerConnections.setAddress('b', at('b'));
  await clock.settleFor(1_000);
  expect(a.peerConnections.isConnected('b')).toBe(true);
});

test('an invented server at the address of a real one does not break the connection to the real one', async () => {
  const { clock, a, b } = await pair();
  a.peerConnections.setAddress('b', at('b'));
  await clock.settleFor(1_000);
  a.peerConnections.setAddress('invented', at('b'));
  for (let step = 0; step < 100; step++) {
    await clock.settleFor(10);
    expect(b.peerConnections.connected()).toEqual(['a']);
  }
});

test.each([
  ['works', ['host-b']],
  ['refuses', ['host-b', 'host-proxy']],
  ['hangs', ['host-b', 'host-proxy']],
])('if the trusted address of a server %s, the dialed addresses are %j', async (state, expected) => {
  const { clock, network, a, b } = await pair();
  const dialed: string[] = [];
  const dial = network.dial.bind(network);
  network.dial = (to) => {
    dialed.push(to.host);
    if (to.host === 'host-proxy' || state === 'works') return dial(at('b'));
    return state === 'refuses' ? dial(at('nobody')) : new Promise(() => {});
  };
  a.peerConnections.setAddress('b', at('proxy'), at('b'));
  await clock.settleFor(3_000);
  expect([...new Set(dialed)]).toEqual(expected);
  expect(b.peerConnections.connected()).toEqual(['a']);
});

test('a connection through an address from gossip is replaced once the trusted address works', async () => {
  const { clock, network, a, b } = await pair();
  let trustedPlace = 'nobody';
  const dial = network.dial.bind(network);
  network.dial = ({ host }) => dial(at(host === 'host-proxy' ? 'b' : trustedPlace));
  a.peerConnections.setAddress('b', at('proxy'), at('b'));
  await clock.settleFor(3_000);
  expect(network.pairs).toHaveLength(1);
  // The liar takes its announcement back, and keeps forwarding.
  a.peerConnections.setAddress('b', at('b'), at('b'));
  trustedPlace = 'b';
  await clock.settleFor(5_000);
  expect(network.pairs).toHaveLength(2);
  for (const stream of network.pairs[0]!) stream.destroy();
  await clock.settleFor(5_000);
  expect(network.pairs).toHaveLength(2);
  expect(b.peerConnections.connected()).toEqual(['a']);
});
