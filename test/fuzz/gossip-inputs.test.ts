/** Known hostile inputs: each one is counted, and the core keeps working. */
import { expect, test } from 'vitest';
import type { Gossip } from '../../agent/gossip/core/gossip.ts';
import { localProtocolVersions } from '../../agent/gossip/core/members/local-node.ts';
import { noLabel } from '../../proto/gossip/label.ts';
import { encodeMessage } from '../../proto/gossip/memberlist-codec.ts';
import { type Alive, incarnationMax, type PacketMessage } from '../../proto/gossip/messages.ts';
import { encodeCompressed, encodePacket } from '../../proto/gossip/packet.ts';
import { encodeSerf } from '../../proto/gossip/serf/serf-codec.ts';
import { GossipCluster } from '../sim/gossip/cluster.ts';

const sender = { host: '10.66.0.1', port: 8301 };
const plain = { label: noLabel, crc: false, compress: false, seal: null };
const packet = (...messages: PacketMessage[]) => encodePacket(messages.map(encodeMessage), plain);
const alive = (changes: Partial<Alive>): Alive => ({
  type: 'alive',
  node: 'ghost',
  incarnation: 1,
  addr: Uint8Array.of(10, 66, 0, 1),
  port: 8301,
  meta: new Uint8Array(0),
  vsn: localProtocolVersions,
  ...changes,
});
const send = (bytes: Uint8Array) => (gossip: Gossip) => gossip.receivePacket(sender, bytes);
const stream = (bytes: Uint8Array) => (gossip: Gossip) => {
  const reader = gossip.acceptStream(sender);
  if (!reader.receive(bytes).done) reader.fail('closed');
};
/** A push/pull header with ten million nodes. */
const tenMillion = Uint8Array.from([
  6,
  ...[0x83, 0xa5, ...Buffer.from('Nodes'), 0xce, 0x00, 0x98, 0x96, 0x80],
  ...[0xac, ...Buffer.from('UserStateLen'), 0x00, 0xa4, ...Buffer.from('Join'), 0xc2],
]);

const bomb = encodeCompressed(new Uint8Array(32 * 1024 * 1024));

test.each<[string, (gossip: Gossip) => void, string]>([
  ['random bytes', send(Uint8Array.of(0xc7, 0x13, 0x88, 0x02)), 'rejected_unknown-type'],
  ['a truncated packet', send(packet(alive({})).subarray(0, 20)), 'rejected_truncated'],
  ['an empty packet', send(new Uint8Array(0)), 'rejected_empty'],
  ['a stream that ends too early', stream(tenMillion.subarray(0, 5)), 'rejected_truncated'],
  ['a push/pull with ten million nodes in its header', stream(tenMillion), 'rejected_too-many'],
  ['a compression bomb in a packet', send(bomb), 'rejected_bomb'],
  ['a compression bomb in a stream', stream(bomb), 'rejected_bomb'],
  ['an oversized name', send(packet(alive({ node: 'x'.repeat(256) }))), 'alive_rejected'],
  ['an oversized message', send(packet(alive({ node: 'x'.repeat(2_048) }))), 'rejected_too-large'],
  ['tags over the limit', send(packet(alive({ meta: new Uint8Array(513) }))), 'alive_rejected'],
  ['a replayed ack', send(packet({ type: 'ackResp', seqNo: 1, payload: null })), 'acks_late'],
  ['our name at another address', send(packet(alive({ node: 'n0', incarnation: 9 }))), 'name_conflicts'],
  [
    'a suspicion at the highest incarnation',
    send(packet({ type: 'suspect', node: 'n0', incarnation: incarnationMax, from: 'ghost' })),
    'refutations_impossible',
  ],
  [
    "an event beyond Serf's hard limit",
    send(packet({ type: 'user', payload: largeEvent(9_217) })),
    'user_events_rejected',
  ],
])('%s', (_, act, counter) => {
  const sim = new GossipCluster({ seed: 'wrong input' });
  sim.grow(3);
  sim.runFor(3_000);
  const { gossip } = sim.nodes[0]!;
  const before = gossip.stats()[counter] ?? 0;
  act(gossip);
  expect(gossip.stats()[counter]).toBe(before + 1);
  expect(gossip.stats()).toMatchObject({ members: 3, members_alive: 3 });
  sim.runFor(20_000);
  for (const node of sim.nodes) expect(node.gossip.stats().members_alive).toBe(3);
});

function largeEvent(bytes: number): Uint8Array {
  const payload = new Uint8Array(bytes);
  return encodeSerf({ type: 'serf.userEvent', ltime: 1, name: 'deploy', payload, cc: false });
}
