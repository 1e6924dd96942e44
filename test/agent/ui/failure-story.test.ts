import { expect, test } from 'vitest';
import { tellFailure } from '../../../agent/ui/text/failure-story.ts';
import { declaredBy } from '../../proto/failures.ts';

const probe = {
  At: '2026-12-21T03:12:00.000Z',
  Address: '10.0.0.7:8301',
  TimeoutMs: 500,
  Helpers: [
    { Name: 'web-2', Result: 'nack' },
    { Name: 'web-3', Result: 'timeout' },
  ],
  Tcp: 'timeout',
};
const gossip = {
  SuspectedBy: 'web-1',
  SuspectedAt: '2026-12-21T03:12:01.000Z',
  FailedAt: '2026-12-21T03:12:05.000Z',
  Suspicion: { MinMs: 4_000, MaxMs: 24_000, DurationMs: 4_000, ConfirmationsRequired: 2 },
  Confirmations: [{ From: 'web-2', AfterMs: 300 }],
  FirstProbe: probe,
  LastProbe: { ...probe, At: '2026-12-21T03:12:03.000Z' },
  HealthScore: 0,
  LoopLagMs: 0,
  Members: 9,
};
const evidence = { ...declaredBy('web-1'), Gossip: gossip };

test('the evidence of a failure becomes a story in the order of time', () => {
  const story = tellFailure('db-1', evidence)!;
  expect(story.summary).toBe(
    'db-1 did not respond to any member: the host was down, or the network to it was.',
  );
  expect(story.steps.map(({ text }) => text)).toEqual([
    'web-1 pinged 10.0.0.7:8301: no answer within 500 ms. web-2 tried too, without an answer.',
    'web-1 suspected that it had failed. web-2 could not reach it either.',
    'web-1 pinged 10.0.0.7:8301: no answer within 500 ms. web-2 tried too, without an answer.',
    'web-1 declared it failed: in 4 s it did not contradict.',
  ]);
  expect(story.doubt).toBe('');
});

test('a refused connection means that only the agent is gone', () => {
  const refused = { ...evidence, Reason: 'refused' };
  expect(tellFailure('db-1', refused)?.summary).toBe(
    'The host of db-1 responded, but the agent on it was not running.',
  );
});

test.each([
  ['the last probe', { LastProbe: { ...probe, Tcp: 'refused' } }],
  ['the first probe', { FirstProbe: { ...probe, Tcp: 'refused' } }],
  ['a helper', { LastProbe: { ...probe, Helpers: [{ Name: 'web-2', Result: 'refused' }] } }],
])('a host is not called down after a timeout if it has refused %s', (_, probes) => {
  expect(tellFailure('db-1', { ...evidence, Gossip: { ...gossip, ...probes } })?.summary).toBe(
    'The agent on db-1 did not answer, and a connection to it was refused: the agent had stopped, or a firewall was in the way.',
  );
});

test('the story names an overloaded witness', () => {
  expect(
    tellFailure('db-1', { ...evidence, Gossip: { ...gossip, HealthScore: 3, LoopLagMs: 2_000 } })?.doubt,
  ).toContain('stood still for 2 s');
});

test('evidence in an unknown form has no story', () => {
  expect(tellFailure('db-1', null)).toBeNull();
  expect(tellFailure('db-1', { probes: [] })).toBeNull();
});
