import { expect, test } from 'vitest';
import { explainFailure } from '../../../../../agent/gossip/core/detector/explain-failure.ts';
import { Suspicion } from '../../../../../agent/gossip/core/detector/suspicion.ts';
import { failureEvidence } from '../../../../../proto/schema/failure.ts';
import { wallStartMs } from '../../../../sim/machine/clock.ts';
import { setup } from '../harness.ts';

test('the evidence names the suspecting member, the probes, the confirmations and the local health', () => {
  const { clock, addMember, core } = setup();
  const { number } = addMember('web');
  const probe = {
    atWallMs: wallStartMs + 500,
    address: '10.0.0.2:8301',
    timeoutMs: 500,
    intervalMs: 1_000,
    helpers: [
      { name: 'db', result: 'nack' as const },
      { name: 'silent', result: 'timeout' as const },
    ],
    tcp: 'timeout' as const,
  };
  clock.runFor(1_000);
  const suspicion = new Suspicion({
    number,
    incarnation: 3,
    suspectedBy: 'db',
    evidence: null,
    minMs: 4_000,
    maxMs: 24_000,
    confirmationsRequired: 2,
    config: core.config,
    timers: core.timers,
    random: core.random,
    onTimeout: () => {},
  });
  clock.runFor(1_500);
  suspicion.confirm('me', probe);
  clock.runFor(2_500);
  core.awareness.onStall(80, 500, core.timers.nowMs());
  const evidence = explainFailure(core, { suspicion, reason: 'timeout', evidence: probe });
  const harness = {
    At: '2026-01-01T00:00:00.500Z',
    Address: '10.0.0.2:8301',
    TimeoutMs: 500,
    IntervalMs: 1_000,
    Helpers: [
      { Name: 'db', Result: 'nack' },
      { Name: 'silent', Result: 'timeout' },
    ],
    Tcp: 'timeout',
  };
  expect(evidence).toEqual({
    Reason: 'timeout',
    Detail: '',
    Address: '10.0.0.2:8301',
    DeclaredBy: 'me',
    Witnesses: ['db'],
    Gossip: {
      NodeId: 'id-of-web',
      Incarnation: 3,
      SuspectedBy: 'db',
      SuspectedAt: '2026-01-01T00:00:01.000Z',
      FailedAt: '2026-01-01T00:00:05.000Z',
      Suspicion: { MinMs: 4_000, MaxMs: 24_000, DurationMs: 4_000, ConfirmationsRequired: 2 },
      Confirmations: [{ From: 'me', AfterMs: 1_500 }],
      FirstProbe: harness,
      LastProbe: harness,
      HealthScore: 1,
      LoopLagMs: 80,
      Members: 2,
    },
  });
  // The evidence is sent as JSON, and the servers drop it if it does not match the schema.
  expect(failureEvidence.parse(JSON.parse(JSON.stringify(evidence)))).toEqual(evidence);
});
