import { expect, test } from 'vitest';
import { AckHandlers } from '../../../../agent/gossip/core/ack-handlers.ts';

const somewhere = { host: '10.0.0.9', port: 8301 };

test('an ack calls the handler of its sequence number once', () => {
  const acks = new AckHandlers(10);
  const received: unknown[] = [];
  const first = acks.register({ onAck: (payload) => received.push(payload) });
  const second = acks.register({ onAck: () => received.push('second') });
  expect([first, second]).toEqual([1, 2]);
  expect(acks.receiveAck(first, Uint8Array.of(7))).toBe(true);
  expect(acks.receiveAck(first, null)).toBe(false);
  expect(received).toEqual([Uint8Array.of(7)]);
});

test('a handler stays registered after a nack, and gets nothing after its removal', () => {
  const acks = new AckHandlers(10);
  const received: string[] = [];
  const seqNo = acks.register({
    onAck: () => received.push('ack'),
    onNack: ({ host }) => received.push(`nack from ${host}`),
    onHelperRefused: (helper) => received.push(`refused, says ${helper}`),
  });
  acks.receiveNack(seqNo, somewhere);
  acks.receiveRefused(seqNo, 'helper');
  acks.remove(seqNo);
  acks.receiveNack(seqNo, somewhere);
  expect(acks.receiveAck(seqNo, null)).toBe(false);
  expect(received).toEqual(['nack from 10.0.0.9', 'refused, says helper']);
});

test('full is true when the limit is reached', () => {
  const acks = new AckHandlers(1);
  expect(acks.full).toBe(false);
  acks.register({ onAck: () => {} });
  expect(acks.full).toBe(true);
});
