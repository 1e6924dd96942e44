import { expect, test } from 'vitest';
import { decodeMessage, encodeMessage } from '../../../proto/gossip/memberlist-codec.ts';
import { memberlistStructs, serfStructs } from '../../../proto/gossip/messages.ts';
import { decodeRollcallMessage, encodeRollcallMessage } from '../../../proto/gossip/rollcall-messages.ts';
import { decodeSerf, encodeSerf } from '../../../proto/gossip/serf/serf-codec.ts';

const padded = (bytes: Uint8Array, length: number) => Buffer.concat([bytes], length);

test('every message except a member list has a size limit that includes padding', () => {
  for (const { zero } of Object.values(memberlistStructs)) {
    if (zero.type === 'err') continue;
    expect(decodeMessage(padded(encodeMessage(zero), 2_048)).error).toBeUndefined();
    expect(decodeMessage(padded(encodeMessage(zero), 2_049)).error).toBe('too-large');
  }
  const relay = {
    type: 'serf.relay',
    destAddr: new Uint8Array(4),
    destPort: 1,
    destZone: '',
    destName: '',
    inner: Uint8Array.of(5),
  } as const;
  for (const message of [relay, ...Object.values(serfStructs).map(({ zero }) => zero)]) {
    if (message.type === 'serf.pushPull') continue;
    expect(decodeSerf(padded(encodeSerf(message), 2_048)).error).toBeUndefined();
    expect(decodeSerf(padded(encodeSerf(message), 10_241)).error).toBe('too-large');
  }
  const portClosed = encodeRollcallMessage({ type: 'rollcall.portClosed', from: 'a', seqNo: 1 });
  expect(decodeRollcallMessage(padded(portClosed, 2_049)).error).toBe('too-large');
});

test('the largest user event of Serf is accepted', () => {
  const event = { ...serfStructs['serf.userEvent'].zero, payload: new Uint8Array(9_216) };
  expect(decodeSerf(encodeSerf(event)).error).toBeUndefined();
});

test('the bitmap of buckets, which the reply repeats, has at most 32 bytes', () => {
  const message = { type: 'rollcall.nodeStates', events: false, pushPull: new Uint8Array(0) } as const;
  const errorOf = (length: number) =>
    decodeRollcallMessage(encodeRollcallMessage({ ...message, buckets: new Uint8Array(length) })).error;
  expect([32, 33].map(errorOf)).toEqual([undefined, 'too-large']);
});
