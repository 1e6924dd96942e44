import { expect, test } from 'vitest';
import { tryParseJson } from '../../../proto/parse/try-parse-json.ts';

test('valid JSON is parsed, and invalid JSON is undefined', () => {
  expect(tryParseJson(Buffer.from('{"a":["é",null]}'))).toEqual({ a: ['é', null] });
  for (const text of ['', '{', '{"a":1}x']) expect(tryParseJson(Buffer.from(text))).toBeUndefined();
});
