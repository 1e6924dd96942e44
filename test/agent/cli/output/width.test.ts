import { expect, test } from 'vitest';
import { cutEnd, cutMiddle, padded, splitAtWidth } from '../../../../agent/cli/output/width.ts';

test.each(['ab', '日', '𠮷', '❤️', '👩‍💻', '🇩🇪', 'e\u0301e\u0301'])('%s takes two columns', (text) => {
  expect(padded(text, 3)).toBe(`${text} `);
});

test('a cut keeps a mark with its character', () => {
  expect(cutEnd('❤️❤️❤️', 5)).toBe('❤️❤️…');
  expect(cutMiddle('❤️abcdef❤️', 5)).toBe('❤️…❤️');
});

test('a line with a tab can be split at any width', () => {
  expect(splitAtWidth('a\t日本', 2)).toEqual(['a\t', '日', '本']);
});
