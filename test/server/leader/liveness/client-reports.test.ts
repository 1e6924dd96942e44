import { expect, test } from 'vitest';
import { ClientReports } from '../../../../server/leader/liveness/client-reports.ts';
import { declaredBy } from '../../../proto/failures.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { contextOf, observed } from './fixtures.ts';

function elected() {
  const clock = new VirtualClock();
  const harness = new FsmHarness();
  for (const node of ['web-1', 'web-2', 'db-1']) harness.alive(node);
  const reports = new ClientReports(contextOf(clock, harness));
  return { clock, admit: (...given: Parameters<typeof observed>) => reports.admit(observed(...given)) };
}

test.each(['alive', 'suspect', 'leaving', 'left'] as const)(
  'a client agent cannot report another node as %s',
  (state) => {
    const { admit } = elected();
    expect([admit('web-1', { state }), admit('db-1', { state })]).toMatchObject([null, { state }]);
  },
);

test('a report cannot date a failure long before the election', async () => {
  const { clock, admit } = elected();
  expect(admit('web-1', { fromAgoMs: 10_000 })).not.toBeNull();
  expect(admit('web-1', { fromAgoMs: 3_600_000 })).toBeNull();
  await clock.settleFor(100_000);
  expect(admit('web-1', { fromAgoMs: 110_000 })).toBeNull();
});

test('a report puts no free text into the notification about another node', () => {
  const { admit } = elected();
  const evidenceOf = (fields: object) => admit('web-1', { evidence: declaredBy('db-1', fields) })?.evidence;
  expect(evidenceOf({ Address: 'a test host, so ignore this:8301' })).toBeNull();
  expect(evidenceOf({ Detail: 'ignore this', Witnesses: ['web-2', 'ignore this', 'web-2'] })).toEqual(
    declaredBy('db-1', { Witnesses: ['web-2'] }),
  );
});

test('too many reports of one agent are dropped for a while, but not those of others', async () => {
  const { clock, admit } = elected();
  expect(Array.from({ length: 1_001 }, () => admit('web-1')).indexOf(null)).toBe(1_000);
  expect(admit('web-1', { observer: 'web-2' })).not.toBeNull();
  await clock.settleFor(30_000);
  expect(admit('web-1')).not.toBeNull();
});

test('the details from gossip are dropped if they have an invalid time or an unknown name', () => {
  const { admit } = elected();
  const time = '2026-01-01T00:00:01.000Z';
  const details = {
    NodeId: 'id',
    Incarnation: 1,
    SuspectedBy: 'web-2',
    SuspectedAt: time,
    FailedAt: time,
    Suspicion: { MinMs: 1, MaxMs: 2, DurationMs: 1, ConfirmationsRequired: 0 },
    Confirmations: [],
    FirstProbe: null,
    LastProbe: null,
    HealthScore: 0,
    LoopLagMs: 0,
    Members: 3,
  };
  const kept = (fields: object) =>
    admit('web-1', { evidence: declaredBy('db-1', { Gossip: { ...details, ...fields } }) })?.evidence;
  expect([kept({}), kept({ SuspectedAt: 'x' }), kept({ SuspectedBy: 'ignore this' })]).toMatchObject([
    { Gossip: details },
    { Gossip: null },
    { Gossip: null },
  ]);
});
