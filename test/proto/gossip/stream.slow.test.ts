import { describe, expect, test } from 'vitest';
import { labelOf, noLabel } from '../../../proto/gossip/label.ts';
import { encodeStreamMessage } from '../../../proto/gossip/memberlist-codec.ts';
import type { StreamMessage } from '../../../proto/gossip/messages.ts';
import { type DecryptOptions, encodeCompressed } from '../../../proto/gossip/packet.ts';
import { encodeStream, errorReply, StreamDecoder, type StreamOptions } from '../../../proto/gossip/stream.ts';
import { streamLimits } from '../../../proto/gossip/stream-body.ts';
import { fromHex } from './golden.ts';

const key = new Uint8Array(16).fill(5);
const nonce = new Uint8Array(12).fill(7);
const noEncryption: DecryptOptions = { label: noLabel, keys: [] };
const bare: StreamOptions = { sender: 'client', label: noLabel, compress: false, seal: null };

const ack: StreamMessage = { type: 'ackResp', seqNo: 61, payload: null };
const pushPull: StreamMessage = {
  type: 'pushPull',
  join: true,
  nodes: [],
  userState: new Uint8Array(5000).fill(3),
};

function refusalOf(
  stream: Uint8Array,
  opening: DecryptOptions = noEncryption,
  limits = streamLimits,
): string {
  const progress = new StreamDecoder('client', opening, limits).push(stream);
  return progress.state === 'invalid' ? progress.reason : progress.state;
}

describe('every combination of layers is decoded, in chunks of any size, in both directions', () => {
  const options = [noLabel, labelOf('blue')].flatMap((label) =>
    [true, false].flatMap((compress) =>
      [null, { key, nonce }, { key, nonce, version: 0 as const }].flatMap((seal) =>
        (['client', 'server'] as const).map((sender) => ({ sender, label, compress, seal })),
      ),
    ),
  );
  test.each(options)('$sender, label $label, compress $compress, seal $seal.version', (how) => {
    const opening = { ...noEncryption, label: how.label, keys: how.seal === null ? [] : [key] };
    for (const message of [ack, pushPull]) {
      const stream = encodeStream(message, how);
      for (const pieceBytes of [1, 7, stream.length]) {
        const decoder = new StreamDecoder(how.sender, opening);
        let progress = decoder.push(new Uint8Array(0));
        for (let at = 0; at < stream.length; at += pieceBytes) {
          expect(progress.state).toBe('incomplete');
          progress = decoder.push(stream.subarray(at, at + pieceBytes));
        }
        expect(progress).toEqual({ state: 'complete', message });
      }
    }
  });
});

test('a response authenticates the label without sending it', () => {
  const how = { ...bare, sender: 'server' as const, label: labelOf('blue'), seal: { key, nonce } };
  const answer = encodeStream(ack, how);
  expect(answer[0]).toBe(0x0a);
  const listening = (label: string) =>
    new StreamDecoder('server', { ...noEncryption, label: labelOf(label), keys: [key] }).push(answer);
  expect(listening('blue').state).toBe('complete');
  expect(listening('grey')).toEqual({ state: 'invalid', reason: 'wrong-key' });
});

describe('a stream with other settings is rejected at its first bytes', () => {
  const encrypted: DecryptOptions = { ...noEncryption, keys: [key] };

  test('missing encryption, unexpected encryption and a wrong key', () => {
    const sealed = encodeStream(ack, { ...bare, seal: { key: new Uint8Array(32), nonce } });
    expect(refusalOf(Uint8Array.of(6), encrypted)).toBe('not-encrypted');
    expect(refusalOf(Uint8Array.of(0x0a))).toBe('no-keys');
    expect(refusalOf(sealed, encrypted)).toBe('wrong-key');
  });

  test('only these three errors get a response', () => {
    for (const reason of ['not-encrypted', 'no-keys', 'wrong-key'] as const) {
      expect(errorReply(reason)).toMatchObject({ type: 'err' });
    }
    expect(errorReply('bomb')).toBeUndefined();
  });

  test('another label', () => {
    expect(refusalOf(fromHex('f404626c7565'))).toBe('bad-label');
    expect(refusalOf(Uint8Array.of(6), { ...noEncryption, label: labelOf('blue') })).toBe('bad-label');
    expect(refusalOf(fromHex('f4'), { ...noEncryption, label: labelOf('blue') })).toBe('incomplete');
  });
});

describe('limits', () => {
  test('an encrypted stream that is too long is rejected by its header', () => {
    expect(refusalOf(fromHex('0a7fffffff'), { ...noEncryption, keys: [key] })).toBe('too-large');
  });

  test('a compressed message that is too long, before or after decompression', () => {
    expect(refusalOf(fromHex('0982a4416c676f00a3427566db7fffffff'))).toBe('too-large');
    const bomb = encodeCompressed(new Uint8Array(3_000_000));
    expect(bomb.length).toBeLessThan(10_000);
    expect(refusalOf(bomb, noEncryption, { ...streamLimits, bytesMax: 1_000_000 })).toBe('bomb');
  });

  test('too many bytes without an end', () => {
    const decoder = new StreamDecoder('client', noEncryption, { ...streamLimits, bytesMax: 1000 });
    decoder.push(fromHex('0683a44a6f696ec3a54e6f64657300ac5573657253746174654c656ecd0fa0'));
    for (let i = 0; i < 9; i++) expect(decoder.push(new Uint8Array(100)).state).toBe('incomplete');
    expect(decoder.push(new Uint8Array(100))).toEqual({ state: 'invalid', reason: 'too-large' });
  });
});

test('a compressed or encrypted message must be complete', () => {
  const cut = encodeStreamMessage(pushPull).subarray(0, -1);
  expect(refusalOf(encodeCompressed(cut))).toBe('truncated');
  expect(refusalOf(encodeCompressed(encodeCompressed(encodeStreamMessage(ack))))).toBe('unknown-type');
});

test('chunks after the end do not change the result', () => {
  const decoder = new StreamDecoder('client', noEncryption);
  expect(decoder.end()).toBeUndefined();
  const truncated = new StreamDecoder('client', noEncryption);
  truncated.push(Uint8Array.of(2));
  expect(truncated.end()).toBe('truncated');
  decoder.push(Uint8Array.of(2, 0xc1));
  expect(decoder.end()).toBe('bad-type');
  expect(decoder.push(encodeStream(ack, bare))).toEqual({ state: 'invalid', reason: 'bad-type' });

  const fine = new StreamDecoder('client', noEncryption);
  const first = fine.push(encodeStream(ack, bare));
  expect(fine.push(Uint8Array.of(1, 2, 3))).toBe(first);
  expect(fine.end()).toBeUndefined();
});

test('the response of an HTTP server is not reported as gossip without encryption', () => {
  const decoder = new StreamDecoder('server', { label: new Uint8Array(0), keys: [new Uint8Array(16)] });
  expect(decoder.push(Buffer.from('HTTP/1.1 400 Bad Request\r\n'))).toEqual({
    state: 'invalid',
    reason: 'unknown-type',
  });
});
