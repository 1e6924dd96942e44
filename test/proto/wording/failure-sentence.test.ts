import { expect, test } from 'vitest';
import type { FailureEvidence } from '../../../proto/schema/failure.ts';
import { failureSentence, plainFailure } from '../../../proto/wording/failure-sentence.ts';
import { declaredBy } from '../failures.ts';

test.each<[Partial<FailureEvidence>, string]>([
  [{ Witnesses: ['web-2', 'db-1'] }, 'web-3 got no answer from 10.0.0.1:8301, and neither did web-2, db-1.'],
  [{}, 'web-3 got no answer from 10.0.0.1:8301; no other agent confirmed it.'],
  [{ Address: '' }, 'The agent did not refute a suspicion in time (seen by web-3).'],
  [{ DeclaredBy: '', Witnesses: ['s1', 's2'] }, 's1, s2 got no answer from 10.0.0.1:8301.'],
  [{ Reason: 'refused' }, 'The agent has stopped: 10.0.0.1:8301 refuses connections (seen by web-3).'],
  [{ Reason: 'error', Detail: 'disk full' }, 'The agent has exited with an error: disk full'],
])('the sentence about a failure says who saw what: %j', (fields, sentence) => {
  expect(failureSentence(declaredBy('web-3', fields))).toBe(sentence);
});

test.each([
  [2, ''],
  [3, '; no other agent confirmed it'],
])('an unconfirmed failure among %i members', (Members, end) => {
  const evidence = declaredBy('web-3', { Gossip: { Members } as FailureEvidence['Gossip'] });
  expect(failureSentence(evidence)).toBe(`web-3 got no answer from 10.0.0.1:8301${end}.`);
});

test.each([
  ['web-3 got no answer from 10.0.0.1:8301; no other agent confirmed it.', 'db-1 does not answer.'],
  ['Before: s1, s2 got no answer from 10.0.0.1:8301.', 'Before: db-1 did not answer.'],
  ['The agent has exited with an error: full', 'The agent has exited with an error: full'],
])('a message rewords %j', (sentence, plain) => {
  expect(plainFailure('db-1', sentence)).toBe(plain);
});
