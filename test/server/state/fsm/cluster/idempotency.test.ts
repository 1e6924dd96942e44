import { expect, test } from 'vitest';
import { IdempotencyKeys } from '../../../../../server/state/fsm/cluster/idempotency.ts';

const hourMs = 60 * 60 * 1000;

function outcomeAt(index: number) {
  return { index, offset: 0, error: null, kind: 'sync' };
}

function keep(sessions: IdempotencyKeys, key: string, clusterMs: number): void {
  sessions.add({ idempotencyKey: { client: 'deploy', key }, clusterMs, result: outcomeAt(clusterMs) });
}

test('a result is stored for 24 hours', () => {
  const sessions = new IdempotencyKeys();
  keep(sessions, 'a', 0);
  expect(sessions.find({ client: 'deploy', key: 'a' }, 24 * hourMs)?.index).toBe(0);
  expect(sessions.find({ client: 'deploy', key: 'a' }, 24 * hourMs + 1)).toBeUndefined();
  expect(sessions.find({ client: 'other', key: 'a' }, 0)).toBeUndefined();
});

test('the next write removes expired results', () => {
  const sessions = new IdempotencyKeys();
  for (const hour of [0, 1, 20]) keep(sessions, `key-${hour}`, hour * hourMs);
  keep(sessions, 'now', 25.5 * hourMs);
  expect(sessions.all().map((kept) => kept.idempotencyKey.key)).toEqual(['key-20', 'now']);
});

test('the oldest results are removed when the table is full', () => {
  const sessions = new IdempotencyKeys({ retentionMs: 24 * hourMs, resultsMax: 2 });
  for (const key of ['a', 'b', 'c']) keep(sessions, key, 1);
  expect(sessions.all().map((kept) => kept.idempotencyKey.key)).toEqual(['b', 'c']);
});
