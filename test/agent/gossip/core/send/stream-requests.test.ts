import { expect, test } from 'vitest';
import { RejectedPackets } from '../../../../../agent/gossip/core/rejected-packets.ts';
import type { StreamResult } from '../../../../../agent/gossip/core/send/stream-requests.ts';
import type { Ping } from '../../../../../proto/gossip/messages.ts';
import { encodeStream } from '../../../../../proto/gossip/stream.ts';
import { setup } from '../harness.ts';

const nothing = new Uint8Array(0);
const ping: Ping = {
  type: 'ping',
  seqNo: 5,
  node: 'peer',
  sourceAddr: nothing,
  sourcePort: 0,
  sourceNode: '',
};
const plain = { sender: 'client' as const, label: nothing, compress: false, seal: null };
const from = { host: '10.0.0.7', port: 40_000 };

test('a response in several chunks is reported once', () => {
  const { requests, addMember, core } = setup();
  const answers: StreamResult[] = [];
  core.streamRequests.request(addMember('peer').endpoint, ping, 900, (answer) => answers.push(answer));
  expect(requests[0]).toMatchObject({ to: 'peer', message: { type: 'ping', seqNo: 5 }, timeoutMs: 900 });
  const bytes = encodeStream({ type: 'ackResp', seqNo: 5, payload: null }, { ...plain, sender: 'server' });
  for (const byte of bytes) requests[0]?.reader?.receive(Uint8Array.of(byte));
  expect(answers).toMatchObject([{ message: { type: 'ackResp', seqNo: 5 } }]);
});

test('the established connection is reported', () => {
  const { requests, addMember, core } = setup();
  const received: string[] = [];
  const { endpoint } = addMember('peer');
  core.streamRequests.request(
    endpoint,
    ping,
    900,
    () => received.push('answer'),
    () => received.push('open'),
  );
  requests[0]?.reader?.open?.();
  requests[0]?.reader?.fail('timeout');
  expect(received).toEqual(['open', 'answer']);
});

test.each([
  ['refused', 'connection refused'],
  ['timeout', 'timeout'],
  ['closed', 'connection closed without a response'],
] as const)('the failure %s has a readable text', (failure, detail) => {
  const { requests, addMember, core } = setup();
  const answers: StreamResult[] = [];
  core.streamRequests.request(addMember('peer').endpoint, ping, 900, (answer) => answers.push(answer));
  requests[0]?.reader?.fail(failure);
  expect(answers).toEqual([{ failure, detail }]);
});

test('an invalid response and an error response are different failures', () => {
  const { requests, addMember, core } = setup();
  const answers: StreamResult[] = [];
  const peer = addMember('peer').endpoint;
  core.streamRequests.request(peer, ping, 900, (answer) => answers.push(answer));
  requests[0]?.reader?.receive(Uint8Array.of(99, 1, 2, 3));
  core.streamRequests.request(peer, ping, 900, (answer) => answers.push(answer));
  requests[1]?.respond({ type: 'err', error: 'no key' });
  expect(answers).toEqual([
    { failure: 'garbled', detail: 'invalid response (unknown-type)' },
    { failure: 'rejected', detail: 'the member replied: no key' },
  ]);
  expect(core.counters.get('rejected_unknown-type')).toBe(1);
});

test('a response with another key explains how to set `encrypt`', () => {
  const key = new Uint8Array(32).fill(1);
  const answer = { type: 'ackResp' as const, seqNo: 5, payload: null };
  const open = encodeStream(answer, { ...plain, sender: 'server' });
  const closed = encodeStream(answer, {
    ...plain,
    sender: 'server',
    seal: { key, nonce: new Uint8Array(12) },
  });
  const detail = (keys: Uint8Array[], bytes: Uint8Array): string | undefined => {
    const { requests, addMember, core } = setup({ keys });
    const answers: StreamResult[] = [];
    core.streamRequests.request(addMember('peer').endpoint, ping, 900, (broadcasted) =>
      answers.push(broadcasted),
    );
    requests[0]?.reader?.receive(bytes);
    return answers[0]?.failure === 'garbled' ? answers[0].detail : undefined;
  };
  expect(detail([], closed)).toBe(
    'the member encrypts gossip and this agent has no key: set `encrypt` to the key of the cluster',
  );
  expect(detail([new Uint8Array(32)], closed)).toBe('the member uses another gossip key');
  expect(detail([key], open)).toBe(
    'this agent encrypts gossip and the member does not: use the same `encrypt` on both',
  );
});

test('the server replies to one message and closes', () => {
  const { core } = setup();
  const reader = core.streamRequests.accept(from, (message) =>
    message.type === 'ping' ? { type: 'ackResp', seqNo: message.seqNo, payload: null } : null,
  );
  const bytes = encodeStream(ping, plain);
  expect(reader.receive(bytes.subarray(0, 4))).toEqual({ done: false });
  expect(reader.receive(bytes.subarray(4))).toMatchObject({ done: true });
});

test('a stream with another key gets an encrypted error and is counted', () => {
  const { core } = setup({ keys: [new Uint8Array(16).fill(1)] });
  const reader = core.streamRequests.accept(from, () => null);
  const step = reader.receive(encodeStream(ping, plain));
  expect(step.done && step.reply?.[0]).toBe(10);
  expect(core.counters.get('rejected_not-encrypted')).toBe(1);
});

test('an incomplete stream is counted, an empty one is not', () => {
  const { core } = setup();
  core.streamRequests.accept(from, () => null).fail('closed');
  const reader = core.streamRequests.accept(from, () => null);
  reader.receive(encodeStream(ping, plain).subarray(0, 5));
  reader.fail('closed');
  expect(core.counters.get('rejected_truncated')).toBe(1);
  expect(core.rejectedPackets).toBeInstanceOf(RejectedPackets);
});
