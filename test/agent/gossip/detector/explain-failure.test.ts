import { expect, test } from 'vitest';
import { explainFailure } from '../../../../agent/gossip/detector/explain-failure.ts';
import { Suspicion } from '../../../../agent/gossip/detector/suspicion.ts';
import { wallStartMs } from '../../../sim/machine/clock.ts';
import { setup } from '../harness.ts';

test('the evidence names the suspecting member, the probes, the confirmations and the local health', () => {
  const { clock, addMember, core } = setup();
  const { number } = addMember('web');
  const probe = {
    atWallMs: wallStartMs + 500,
    address: '10.0.0.2:8301',
    timeoutMs: 500,
    intervalMs: 1_000,
    helpers: [{ name: 'db', result: 'nack' as const }],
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
    at: '2026-01-01T00:00:00.500Z',
    address: '10.0.0.2:8301',
    timeoutMs: 500,
    intervalMs: 1_000,
    helpers: [{ name: 'db', result: 'nack' }],
    tcp: 'timeout',
  };
  expect(evidence).toEqual({
    node: 'web',
    nodeId: 'id-of-web',
    incarnation: 3,
    declaredBy: 'me',
    suspectedBy: 'db',
    reason: 'timeout',
    suspectedAt: '2026-01-01T00:00:01.000Z',
    failedAt: '2026-01-01T00:00:05.000Z',
    suspicion: { minMs: 4_000, maxMs: 24_000, durationMs: 4_000, confirmationsRequired: 2 },
    confirmations: [{ from: 'me', afterMs: 1_500 }],
    firstProbe: harness,
    lastProbe: harness,
    healthScore: 1,
    loopLagMs: 80,
    members: 2,
  });
  // It is sent as JSON.
  expect(JSON.parse(JSON.stringify(evidence))).toEqual(evidence);
});
