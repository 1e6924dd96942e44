import { expect, test } from 'vitest';
import { RollcallPeers } from '../../../../../agent/gossip/core/push-pull/rollcall-peers.ts';
import { encodeRollcallMessage } from '../../../../../proto/gossip/rollcall-messages.ts';
import { setup } from '../harness.ts';

test('rollcall agents are recognised by their tag', () => {
  const { addMember, core } = setup();
  addMember('ours', { tags: { rc_gossip: '1' } });
  addMember('stock', { tags: { role: 'node' } });
  const peers = new RollcallPeers(core);
  expect(['ours', 'stock', 'unknown'].map((name) => peers.isRollcallAgent(name))).toEqual([
    true,
    false,
    false,
  ]);
});

test('a rollcall agent gets its observed address at most once in ten minutes', () => {
  const { clock, addMember, core, takeSent } = setup();
  const ours = addMember('ours', { tags: { rc_gossip: '1' } });
  addMember('stock', { tags: {} });
  const peers = new RollcallPeers(core);
  const observed = { host: '203.0.113.5', port: 40_001 };
  peers.checkSource('ours', ours.endpoint);
  peers.checkSource('unknown', observed);
  peers.checkSource('stock', observed);
  expect([takeSent('ours'), takeSent('stock')]).toEqual([[], []]);
  for (let i = 0; i < 5; i++) peers.checkSource('ours', observed);
  const [message, ...rest] = takeSent('ours');
  expect(rest).toEqual([]);
  const broadcasted = message?.type === 'user' ? peers.decode(message.payload) : null;
  expect(broadcasted).toEqual({
    type: 'rollcall.observedAddress',
    from: 'me',
    addr: Uint8Array.of(203, 0, 113, 5),
    port: 40_001,
  });
  clock.runFor(600_000);
  peers.checkSource('ours', observed);
  expect(takeSent('ours')).toHaveLength(1);
});

test('rollcall messages are decoded, invalid ones counted, others left to Serf', () => {
  const { core } = setup();
  const peers = new RollcallPeers(core);
  const refused = { type: 'rollcall.portClosed' as const, seqNo: 1, from: 'x' };
  expect(peers.decode(encodeRollcallMessage(refused))).toEqual(refused);
  expect(peers.decode(encodeRollcallMessage(refused).subarray(0, 4))).toBeNull();
  expect(peers.decode(Uint8Array.of(3, 0x80))).toBeUndefined();
  expect(core.counters.get('extension_rejected')).toBe(1);
});
