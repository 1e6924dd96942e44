import { expect, test } from 'vitest';
import { noLabel } from '../../../proto/gossip/label.ts';
import { decodeMessage, encodeMessage, encodeStreamMessage } from '../../../proto/gossip/memberlist-codec.ts';
import { memberlistStructs, serfStructs } from '../../../proto/gossip/messages.ts';
import { decodeRollcallMessage, encodeRollcallMessage } from '../../../proto/gossip/rollcall-messages.ts';
import { decodeSerf, encodeSerf } from '../../../proto/gossip/serf/serf-codec.ts';
import { StreamDecoder } from '../../../proto/gossip/stream.ts';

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
    const bytesMax = /^serf\.(userEvent|query|queryResponse|keyResponse|relay)$/.test(message.type)
      ? 10_240
      : 2_048;
    expect(decodeSerf(padded(encodeSerf(message), bytesMax)).error).toBeUndefined();
    expect(decodeSerf(padded(encodeSerf(message), bytesMax + 1)).error).toBe('too-large');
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

test('a push/pull has at most 20 MiB', () => {
  const decode = (stateBytes: number) =>
    new StreamDecoder('client', { label: noLabel, keys: [] }).push(
      encodeStreamMessage({
        type: 'pushPull',
        join: false,
        nodes: [],
        userState: new Uint8Array(stateBytes),
      }),
    );
  expect(decode(20 * 1024 * 1024 - 64).state).toBe('complete');
  const tooLarge = decode(20 * 1024 * 1024);
  expect(tooLarge.state === 'invalid' && tooLarge.reason).toBe('too-large');
});
