import { expect, test } from 'vitest';
import { IndirectPings, replyTo } from '../../../../../agent/gossip/core/detector/indirect-ping.ts';
import { RollcallPeers } from '../../../../../agent/gossip/core/push-pull/rollcall-peers.ts';
import type { IndirectPing } from '../../../../../proto/gossip/messages.ts';
import { decodeRollcallMessage } from '../../../../../proto/gossip/rollcall-messages.ts';
import { setup } from '../harness.ts';

const nothing = new Uint8Array(0);

function make(asker: { peers: boolean } = { peers: false }) {
  const sim = setup();
  const { addMember, core } = sim;
  const peers = new RollcallPeers(core);
  const indirectPings = new IndirectPings({ ...core, peers, defaultPort: 8301 });
  const from = addMember('asker', { tags: asker.peers ? { rc_gossip: '1' } : {} });
  const target = addMember('target');
  const request: IndirectPing = {
    type: 'indirectPing',
    seqNo: 77,
    node: 'target',
    target: target.addr,
    port: target.port,
    nack: true,
    sourceAddr: from.addr,
    sourcePort: from.port,
    sourceNode: 'asker',
  };
  return { ...sim, indirectPings, request, elsewhere: { host: '192.0.2.9', port: 1 } };
}

test('an ack is forwarded with the sequence number of the requester', () => {
  const { clock, indirectPings, elsewhere, core, request, takeSent } = make();
  indirectPings.handle(request, elsewhere);
  expect(takeSent('target')).toMatchObject([{ type: 'ping', node: 'target', seqNo: 1, sourceNode: 'me' }]);
  core.ackHandlers.receiveAck(1, Uint8Array.of(1));
  expect(takeSent('asker')).toEqual([{ type: 'ackResp', seqNo: 77, payload: null }]);
  clock.runFor(2_000);
  expect(takeSent('asker')).toEqual([]);
});

test('a nack is sent only to requesters that asked for it', () => {
  const { clock, indirectPings, elsewhere, request, takeSent } = make();
  indirectPings.handle(request, elsewhere);
  indirectPings.handle({ ...request, seqNo: 78, nack: false }, elsewhere);
  clock.runFor(600);
  expect(takeSent('asker')).toEqual([{ type: 'nackResp', seqNo: 77 }]);
});

test('a rollcall agent gets a message when the TCP connection was refused', () => {
  const { requests, clock, indirectPings, elsewhere, request, takeSent } = make({ peers: true });
  indirectPings.handle(request, elsewhere);
  clock.runFor(101);
  requests[0]?.reader?.fail('refused');
  const [message] = takeSent('asker');
  expect(message?.type).toBe('user');
  const payload = message?.type === 'user' ? message.payload : nothing;
  expect(decodeRollcallMessage(payload).message).toEqual({
    type: 'rollcall.portClosed',
    seqNo: 77,
    from: 'me',
  });
});

test('stock Serf members cause no TCP ping', () => {
  const { requests, clock, indirectPings, elsewhere, request } = make();
  indirectPings.handle(request, elsewhere);
  clock.runFor(400);
  expect(requests).toEqual([]);
});

test('a target without a port gets the default port, an invalid address is rejected', () => {
  const { indirectPings, elsewhere, core, request, sent } = make();
  indirectPings.handle({ ...request, port: 0, target: Uint8Array.of(10, 9, 9, 9) }, elsewhere);
  expect(sent[0]?.to).toBe('10.9.9.9:8301');
  indirectPings.handle({ ...request, target: new Uint8Array(7) }, elsewhere);
  expect(core.counters.get('indirect_pings_rejected')).toBe(1);
});

test('replies go to the address in the request, or to the source of the packet', () => {
  const { elsewhere, request } = make();
  expect(replyTo(request, elsewhere).port).toBe(8301);
  expect(replyTo({ ...request, sourcePort: 0 }, elsewhere)).toBe(elsewhere);
  expect(replyTo({ ...request, sourceAddr: nothing }, elsewhere)).toBe(elsewhere);
  expect(replyTo({ ...request, sourceAddr: new Uint8Array(9) }, elsewhere)).toBe(elsewhere);
});
