import { expect, test } from 'vitest';
import { figuresOf } from '../../../agent/local/result-figures.ts';
import type { CheckView } from '../../../checks/reports.ts';

const shares = [40, 91, 3].map((value) => ({ unit: '%', value }));

test.each([
  [
    'http',
    'passing',
    { details: { latencyMs: 54 }, certificateEndWallMs: 9 },
    { responseMs: 54, certificateEndWallMs: 9 },
  ],
  ['http', 'critical', {}, {}],
  ['http', 'critical', { details: { latencyMs: 54 } }, {}],
  ['tcp', 'passing', {}, { responseMs: 70 }],
  ['tcp', 'critical', {}, {}],
  ['icmp', 'passing', { metrics: [{ value: 0.4 }] }, { responseMs: 0.4 }],
  ['tls', 'warning', { metrics: [{ value: 1 }] }, { certificateEndWallMs: 86_401_000 }],
  ['disk', 'warning', { metrics: shares }, { usedPercent: 91 }],
  ['disk', 'stale', { metrics: shares }, {}],
  ['script', 'passing', { metrics: shares }, {}],
])('the figures of a check of the type %s that is %s', (type, status, result, expected) => {
  const definition = { spec: { type }, intervalMs: 20_000 };
  const view = { definition, status, durationMs: 70, resultWallMs: 1_000, lastResult: { status, ...result } };
  const none = { intervalMs: 20_000, responseMs: null, certificateEndWallMs: null, usedPercent: null };
  expect(figuresOf(view as unknown as CheckView)).toEqual({ ...none, ...expected });
});
