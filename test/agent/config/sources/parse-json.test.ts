import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { formatProblem, Problems } from '../../../../agent/config/problems.ts';
import { parseConfigText } from '../../../../agent/config/sources/parse.ts';
import { toPlain } from '../../../../agent/config/sources/source-tree.ts';

function parse(json: string) {
  const problems = new Problems();
  const tree = parseConfigText('a.json', json, problems);
  return { value: tree && toPlain(tree), problems: problems.sorted([]).map(formatProblem) };
}

test.each([
  ['{"a": [1, 2,]}', 13, 'expected a value'],
  ['{"a": 1 "b": 2}', 9, 'expected a comma'],
  ['{"a" 1}', 6, 'expected a colon'],
  ['{"a": "x\ty"}', 7, 'control character in a string'],
  ['{} // done', 4, 'JSON has no comments'],
  ['{"a": yes}', 7, 'unexpected character'],
  ['{"a": 1', 8, 'expected a comma or }'],
])('%s has an error in column %i: %s', (json, column, message) => {
  expect(parse(json).problems).toEqual([`a.json:1:${column}: error: not valid JSON: ${message}`]);
});

test('a repeated key and an infinite number are named by their paths', () => {
  expect(parse('{"a": [{"b": 1,\r\n "b": 2, "c": 1e999}]}').problems).toEqual([
    'a.json:2:2: error: a[0].b: duplicate key, set before in line 1',
    'a.json:2:15: error: a[0].c: must be a finite number',
  ]);
});

test('a text is valid, and has its value, exactly as for JSON.parse', async () => {
  const change = fc.tuple(
    fc.nat(200),
    fc.constantFrom('', ',', '"', '}', ']', ' ', '0', '-', '\\', '\n', 'e'),
  );
  await fc.assert(
    fc.property(fc.json(), change, (json, [at, sign]) => {
      const changed = `{"a": ${json.slice(0, at)}${sign}${json.slice(at + 1)}}`;
      const { value, problems } = parse(changed);
      if (value === undefined) expect(() => JSON.parse(changed)).toThrow();
      else if (problems.length === 0) expect(value).toEqual(JSON.parse(changed));
    }),
    { seed: 1, numRuns: 500 },
  );
});
