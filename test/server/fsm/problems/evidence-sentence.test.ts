import { expect, test } from 'vitest';
import { evidenceSentence } from '../../../../server/fsm/problems/evidence-sentence.ts';

const lastProbe = { address: '10.0.0.5:8301', helpers: [], tcp: 'no reply' };

test('the sentence names who got no answer', () => {
  const helpers = [
    { name: 'db-1', result: 'nack' },
    { name: 'db-2', result: 'timeout' },
  ];
  const confirmations = [{ from: 'web-2', afterMs: 400 }];
  const evidence = {
    declaredBy: 'web-3',
    reason: 'timeout',
    lastProbe: { ...lastProbe, helpers },
    confirmations,
  };
  expect(evidenceSentence(evidence)).toBe(
    'web-3 got no answer from 10.0.0.5:8301, and neither did web-2, db-1.',
  );
});

test('a refused connection and a lonely observer are named', () => {
  const evidence = { declaredBy: 'web-3', reason: 'refused', lastProbe, confirmations: [] };
  expect(evidenceSentence(evidence)).toBe(
    'The agent has stopped: 10.0.0.5:8301 refuses connections (seen by web-3).',
  );
  expect(evidenceSentence({ ...evidence, reason: 'timeout' })).toBe(
    'web-3 got no answer from 10.0.0.5:8301; no other agent confirmed it.',
  );
});

test('evidence in an unknown format gives no sentence', () => {
  for (const evidence of [null, 'x', {}, { lastProbe: null }, { lastProbe: {}, declaredBy: 1 }]) {
    expect(evidenceSentence(evidence)).toBe('');
  }
});
