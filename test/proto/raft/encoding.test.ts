import { expect, test } from 'vitest';
import { decode, encode } from '../../../proto/encoding/codec.ts';
import { type PackedMessage, packMessage, unpackMessage } from '../../../proto/raft/encoding.ts';
import type { AppendRequest, AppendResponse, HistorySummary, RaftMessage } from '../../../proto/raft/raft.ts';

/** A new field of a message is a type error here until this test has a value for it. */
type Complete<Message> = Required<Omit<Message, 'skipped'>>;

const history: Required<HistorySummary> = {
  index: 1,
  skippedIndexes: [[2, 3]],
  votersIndex: 4,
  hasLeader: true,
  hasCaughtUp: false,
  log: { commit: 5, lastIndex: 6, lastTerm: 7 },
};
const common = { history, from: 'a', to: 'b', term: 8, session: 9 };
const append: Complete<AppendRequest> = {
  ...common,
  type: 'append',
  prevIndex: 10,
  prevTerm: 11,
  commit: 12,
  isCommitOnly: true,
  entries: [{ index: 13, term: 14, kind: 'command', data: Buffer.from('x') }],
};
const response: Complete<AppendResponse> = {
  ...common,
  type: 'appendResponse',
  rejected: false,
  index: 15,
  hintIndex: 16,
  hintTerm: 17,
  hasReaders: true,
};

test.each<RaftMessage>([
  append,
  response,
  { ...response, session: undefined, history: { ...history, log: null } },
  { ...append, skipped: [{ index: 1, offset: 2, key: 'k' }] },
  { ...common, type: 'timeoutNow' },
])('message %# arrives with all its fields', (message) => {
  expect(unpackMessage(decode(encode(packMessage(message))) as PackedMessage)).toEqual(message);
});
