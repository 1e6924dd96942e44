import { expect, test } from 'vitest';
import { checkResultLines } from '../../../../agent/cli/output/format-check-result.ts';

const empty = { status: 'passing', output: '', metrics: [], details: {}, durationMs: 12.6 };

test('a result without output is one line', () => {
  expect(checkResultLines('Run 1', empty)).toEqual(['Run 1: passing after 13 ms']);
});

test('output keeps its lines and loses control characters', () => {
  const output = 'one\r\n\u001b]0;title\u0007two\r\n\n';
  const shown = { ...empty, output, details: { reason: '\u001b[31mred', load: 0.123456 } };
  expect(checkResultLines('Run 1', shown).slice(1)).toEqual([
    '  | one',
    '  | \u{fffd}]0;title\u{fffd}two',
    '  reason: \u{fffd}[31mred',
    '  load: 0.123',
  ]);
});
