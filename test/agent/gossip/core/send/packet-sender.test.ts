import { expect, test } from 'vitest';
import type { MemberRecord } from '../../../../../agent/gossip/core/members/node-records.ts';
import {
  answersStreamPing,
  canNack,
  checksCrc,
} from '../../../../../agent/gossip/core/send/packet-sender.ts';
import { messageType } from '../../../../../proto/gossip/memberlist-codec.ts';
import { setup, suspectOf } from '../harness.ts';

const nack = { type: 'nackResp' as const, seqNo: 7 };

test('packets carry broadcasts, except those that are relayed', () => {
  const { core, addMember, takeSent } = setup();
  const peer = addMember('peer');
  core.sender.broadcasts.memberlist.queue(Uint8Array.of(messageType.nackResp, 0x80), 'x');
  core.sender.send(peer.endpoint, nack);
  expect(takeSent('peer')).toEqual([nack, { type: 'nackResp', seqNo: 0 }]);
  core.sender.sendExactly(peer.endpoint, nack);
  core.sender.sendToMember(peer, nack, suspectOf('peer', 'me'));
  expect(takeSent('peer')).toEqual([nack, nack, suspectOf('peer', 'me')]);
  core.sender.gossip(peer);
  expect(takeSent('peer')).toHaveLength(1);
});

test('without broadcasts gossip sends no packet', () => {
  const { core, addMember, sent } = setup();
  core.sender.gossip(addMember('peer'));
  expect(sent).toEqual([]);
});

test('a packet keeps to its maximum size with a label and encryption', () => {
  const key = new Uint8Array(32).fill(3);
  const { core, addMember } = setup({ keys: [key], label: 'blue' });
  const peer = addMember('peer');
  for (let i = 0; i < 100; i++) {
    const message = new Uint8Array(20 + i).fill(0x80);
    message[0] = messageType.nackResp;
    core.sender.broadcasts.events.queue(message);
  }
  core.sender.gossip(peer);
  const bytes = core.counters.get('packet_bytes_sent');
  expect(bytes).toBeLessThanOrEqual(1_232);
  expect(bytes).toBeGreaterThan(1_200);
});

test('messages that do not fit into one packet are sent in several', () => {
  const { core, addMember, sent, takeSent } = setup();
  const messages = ['a', 'b'].map((letter) => suspectOf('web', letter.repeat(700)));
  core.sender.send(addMember('peer').endpoint, ...messages);
  expect(sent).toHaveLength(2);
  expect(takeSent('peer')).toEqual(messages);
});

test('a message about a member that fits into no packet is counted, and does not stay in the queue', () => {
  const { core } = setup();
  core.sender.broadcast(suspectOf('web', 'a'.repeat(1_300)));
  expect([core.sender.broadcasts.size, core.counters.get('messages_too_large')]).toEqual([0, 1]);
});

test('a newer message about a member replaces the older one', () => {
  const { core, addMember, takeSent } = setup();
  const peer = addMember('peer');
  for (const accuser of ['one', 'two']) core.sender.broadcast(suspectOf('web', accuser));
  core.sender.gossip(peer);
  expect(takeSent('peer')).toEqual([suspectOf('web', 'two')]);
});

test('each nonce is used once', () => {
  const { core } = setup({ keys: [new Uint8Array(16)] });
  const nonces = Array.from({ length: 100 }, () =>
    Buffer.from(core.sender.nextSeal()!.nonce).toString('hex'),
  );
  expect(new Set(nonces).size).toBe(100);
  expect(setup().core.sender.nextSeal()).toBeNull();
});

test.each([
  [2, false, false, false],
  [3, true, false, false],
  [4, true, true, false],
  [5, true, true, true],
])('memberlist protocol %i: TCP ping %s, nack %s, checksum %s', (max, ping, nacks, crc) => {
  const member = { vsn: Uint8Array.of(1, max, 2, 2, 5, 4) } as MemberRecord;
  expect([answersStreamPing(member), canNack(member), checksCrc(member)]).toEqual([ping, nacks, crc]);
});
