import { expect, test } from 'vitest';
import { boundedComment } from '../../../proto/schema/bounded.ts';
import { commentOf } from '../../../proto/text/comment.ts';

test.each(['x', 'ü', '漢', '🔥'])('the agent and the servers take 500 times %s, and no more', (character) => {
  const longest = character.repeat(500);
  expect(boundedComment.parse(commentOf(longest, 'note'))).toBe(longest);
  expect(() => commentOf(longest + character, 'note')).toThrow('The note is longer than 500 characters');
});
