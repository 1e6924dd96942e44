import { expect, test } from 'vitest';
import { noLabel } from '../../../../proto/gossip/label.ts';
import { encodeMessage } from '../../../../proto/gossip/memberlist-codec.ts';
import type { PacketMessage, StreamMessage } from '../../../../proto/gossip/messages.ts';
import { decodePacket, encodePacket } from '../../../../proto/gossip/packet.ts';
import { encodeRollcallMessage } from '../../../../proto/gossip/rollcall-messages.ts';
import { encodeStream, StreamDecoder } from '../../../../proto/gossip/stream.ts';
import { GossipCluster } from '../../../sim/gossip/cluster.ts';
import { deadOf, suspectOf } from './harness.ts';

const opening = { label: noLabel, keys: [] };
const from = { host: '10.7.7.7', port: 7_946 };
const nothing = new Uint8Array(0);

const ping = {
  type: 'ping' as const,
  seqNo: 9,
  node: 'n0',
  sourceAddr: nothing,
  sourcePort: 0,
  sourceNode: '',
};

/** One agent, and a fake member that records the replies. */
function make() {
  const sim = new GossipCluster({ seed: 'reception' });
  const [node] = sim.grow(1);
  const received: Uint8Array[] = [];
  sim.network.listen(from, {
    receivePacket: (_, packet) => received.push(packet),
    acceptStream: () => ({ receive: () => ({ done: true, reply: null }), fail: () => {} }),
  });
  const send = (...messages: PacketMessage[]) => {
    const packet = encodePacket(messages.map(encodeMessage), {
      label: noLabel,
      crc: false,
      compress: false,
      seal: null,
    });
    node!.gossip.receivePacket(from, packet);
    sim.runFor(5);
  };
  const ask = (message: StreamMessage) => {
    const bytes = encodeStream(message, { sender: 'client', label: noLabel, compress: false, seal: null });
    const step = node!.gossip.acceptStream(from).receive(bytes);
    if (!step.done || step.reply === null) return null;
    const progress = new StreamDecoder('server', opening).push(step.reply);
    return progress.state === 'complete' ? progress.message : null;
  };
  // The broadcasts of the start have been sent.
  for (let i = 0; i < 4; i++) send(ping);
  received.length = 0;
  return { sim, node: node!, received, send, ask, stats: () => node!.gossip.stats() };
}

test('a ping is acked with a coordinate, sent to the source of the ping', () => {
  const { received, send } = make();
  send(ping);
  const [ack] = decodePacket(received[0]!, opening).messages;
  expect(ack).toMatchObject({ type: 'ackResp', seqNo: 9 });
  expect(ack?.type === 'ackResp' && ack.payload).toHaveLength(130);
  send({ ...ping, node: '' });
  expect(received).toHaveLength(2);
});

test('a ping with another node name is not acked', () => {
  const { received, send, stats } = make();
  send({ ...ping, node: 'n1' });
  expect(received).toEqual([]);
  expect(stats().pings_for_others).toBe(1);
});

test('the ack to a ping with a suspicion carries the refutation', () => {
  const { received, send } = make();
  send(ping, suspectOf('n0', 'stock', 1));
  const messages = decodePacket(received[0]!, opening).messages;
  expect(messages).toMatchObject([{ type: 'ackResp' }, { type: 'alive', node: 'n0', incarnation: 2 }]);
});

test('a member that missed the refutation gets it with the next ack', () => {
  const { received, send } = make();
  send(suspectOf('n0', 'stock', 7));
  for (let i = 0; i < 4; i++) send(ping);
  received.length = 0;
  send(ping, suspectOf('n0', 'stock', 7));
  const messages = decodePacket(received[0]!, opening).messages;
  expect(messages).toMatchObject([{ type: 'ackResp' }, { type: 'alive', incarnation: 8 }]);
});

test('each type of stream message gets the right response or none', () => {
  const { ask } = make();
  expect(ask({ ...ping })).toEqual({ type: 'ackResp', seqNo: 9, payload: null });
  expect(ask({ ...ping, node: 'n1' })).toBeNull();
  expect(ask({ type: 'pushPull', join: false, nodes: [], userState: nothing })).toMatchObject({
    type: 'pushPull',
    nodes: [{ name: 'n0' }],
  });
  expect(ask({ type: 'user', payload: Uint8Array.of(3, 0x80) })).toBeNull();
  expect(ask({ type: 'err', error: 'what?' })).toBeNull();
});

test('an observed address is reported as an event', () => {
  const { sim, send } = make();
  const seen = {
    type: 'rollcall.observedAddress' as const,
    from: 'stock',
    addr: Uint8Array.of(203, 0, 113, 5),
    port: 40_001,
  };
  send({ type: 'user', payload: encodeRollcallMessage(seen) });
  send({ type: 'user', payload: encodeRollcallMessage({ ...seen, addr: nothing }) });
  const received = sim.reported
    .filter(({ event }) => event.kind === 'observed-address')
    .map(({ event }) => event);
  expect(received).toEqual([{ kind: 'observed-address', by: 'stock', address: '203.0.113.5:40001' }]);
});

test('messages about unknown members, late acks and garbage do no harm', () => {
  const { node, sim, send, stats } = make();
  send(suspectOf('unknown', 'x'), deadOf('unknown', 'x'), { type: 'ackResp', seqNo: 99, payload: null });
  send({ type: 'user', payload: Uint8Array.of(200) });
  for (let i = 0; i < 50; i++) node.gossip.receivePacket(from, sim.random.bytes(i));
  expect(stats()).toMatchObject({ acks_late: 1, 'serf_rejected_unknown-type': 1, members: 1 });
});
