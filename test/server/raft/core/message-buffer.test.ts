/** Which messages wait for the disk: see docs/internals/raft.md, Durability. */
import { expect, test } from 'vitest';
import { MessageBuffer, waitsForDisk } from '../../../../server/raft/core/message-buffer.ts';
import { message } from './harness.ts';

test.each([
  ['a vote', message('voteResponse', { granted: true, pre: false }), true],
  ['a rejected vote', message('voteResponse', { granted: false, pre: false }), false],
  ['a pre-vote', message('voteResponse', { granted: true, pre: true }), false],
  ['a vote request', message('vote', { pre: false }), true],
  ['a pre-vote request', message('vote', { pre: true }), false],
  ['an acknowledgement', message('appendResponse', { rejected: false }), true],
  ['a rejected append', message('appendResponse', { rejected: true }), false],
  ["a leader's append", message('append', {}), false],
  ["a leader's heartbeat", message('heartbeat', {}), false],
  ['a heartbeat response', message('heartbeatResponse', {}), false],
  ['a snapshot offer', message('snapshot', {}), false],
  ['timeoutNow', message('timeoutNow', {}), false],
])('a message %s waits for the write: %#', (_, each, waits) => {
  expect(waitsForDisk(each, true)).toBe(waits);
});

test.each(['voteResponse', 'appendResponse', 'heartbeatResponse', 'vote'] as const)(
  'a %s is not sent before its term is on disk',
  (type) => {
    expect(waitsForDisk(message(type, { pre: true, rejected: true }), false)).toBe(true);
  },
);

test('each message is returned once, in order', () => {
  const buffer = new MessageBuffer();
  const heartbeat = message('heartbeat', {});
  const vote = message('voteResponse', { granted: true });
  const append = message('append', {});
  for (const each of [heartbeat, vote, append]) buffer.add(each, true);
  expect(buffer.isEmpty).toBe(false);
  expect(buffer.take()).toEqual({ messages: [heartbeat, append], messagesAfterWrite: [vote] });
  expect(buffer.isEmpty).toBe(true);
  expect(buffer.take()).toEqual({ messages: [], messagesAfterWrite: [] });
});
