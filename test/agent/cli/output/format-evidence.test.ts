import { expect, test } from 'vitest';
import { formatEvidence } from '../../../../agent/cli/output/format-evidence.ts';
import { declaredBy } from '../../../proto/failures.ts';

const probe = {
  At: '2026-11-22T03:12:00.000Z',
  Address: '10.0.0.2:8301',
  TimeoutMs: 100,
  IntervalMs: 1_000,
  Helpers: [{ Name: 'web-3', Result: 'refused' }],
  Tcp: 'refused',
};

const gossip = {
  NodeId: 'id',
  Incarnation: 3,
  SuspectedBy: 'web-1',
  SuspectedAt: '2026-11-22T03:12:01.000Z',
  FailedAt: '2026-11-22T03:12:01.200Z',
  Suspicion: { MinMs: 4_000, MaxMs: 4_000, DurationMs: 200, ConfirmationsRequired: 2 },
  Confirmations: [],
  FirstProbe: probe,
  LastProbe: probe,
  HealthScore: 2,
  LoopLagMs: 0.4,
  Members: 3,
};
const evidence = { ...declaredBy('web-1', { Reason: 'refused' }), Gossip: gossip };

test('evidence of a refused connection is one probe, the suspicion and the health of the member that declared the failure', () => {
  expect(formatEvidence(evidence).split('\n')).toEqual([
    '  2026-11-22T03:12:00.000Z  web-1 probed 10.0.0.2:8301: no answer over UDP, connection refused over TCP.',
    '  Indirect pings: web-3 (connection refused).',
    '  2026-11-22T03:12:01.000Z  web-1 suspected it; suspicion timeout 4 s.',
    '  No other member confirmed it.',
    '  2026-11-22T03:12:01.200Z  web-1 declared it failed after 200 ms: the process is gone.',
    '  Health of web-1: score 2 (0 is healthy), no stall; it knew 3 members.',
    '',
  ]);
});

test.each([
  [{}, ['no answer over UDP, connection refused over TCP.']],
  [{ Tcp: 'timeout' }, ['no answer within 100 ms.', 'TCP ping: timeout.']],
  [{ Tcp: 'no reply' }, ['no answer within 100 ms.', 'TCP ping: connected, but no reply.']],
])('the result of the TCP ping is explained: %j', (result, expected) => {
  const lastProbe = { ...probe, Helpers: [], ...result };
  const [first, ...more] = formatEvidence({
    ...evidence,
    Gossip: { ...gossip, FirstProbe: null, LastProbe: lastProbe },
  }).split('\n');
  expect(
    [first, ...more.slice(0, expected.length - 1)].map((line) => line!.replace(/^.*:8301:? /, '').trim()),
  ).toEqual(expected);
});

test('entries are in order of time when another member suspected the node first', () => {
  const late = { ...probe, At: '2026-11-22T03:12:01.100Z', Helpers: [], Tcp: 'not tried' };
  const times = (firstProbe: object | null) =>
    formatEvidence({
      ...evidence,
      Gossip: { ...gossip, SuspectedBy: 'web-4', FirstProbe: firstProbe, LastProbe: late },
    })
      .split('\n')
      .filter((line) => /^ {2}2026/.test(line))
      .map((line) => line.slice(18).split(/ +/).slice(0, 3).join(' '));
  expect(times(null)).toEqual([
    ':01.000Z web-4 suspected',
    ':01.100Z web-1 probed',
    ':01.200Z web-1 declared',
  ]);
  const own = { ...probe, At: '2026-11-22T03:12:01.050Z' };
  expect(times(own)).toEqual([
    ':01.000Z web-4 suspected',
    ':01.050Z web-1 probed',
    ':01.100Z web-1 probed',
    ':01.200Z web-1 declared',
  ]);
});
