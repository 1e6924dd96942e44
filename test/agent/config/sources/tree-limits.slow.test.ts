import { expect, test } from 'vitest';
import { loadConfig } from '../../../../agent/config/load.ts';
import { formatProblem, Problems } from '../../../../agent/config/problems.ts';
import { parseConfigText } from '../../../../agent/config/sources/parse.ts';

async function problemsOf(path: string, text: string) {
  const files = [{ path, text, isInFolder: false }];
  const { problems } = await loadConfig({ paths: [], files, flags: { dev: true } });
  return problems.map(formatProblem);
}

const tooMany = 'has more than 400000 values, with those of its aliases: split the file';
const tooLong = 'has a list or map with more than 50000 entries';
const tooManyLines = 'has more than 500000 lines: split the file';
const tooDeep = 'is nested more than 64 levels deep';

test.each([
  ['list.yaml', () => `retry_join: [${'a,'.repeat(500_000)}a]`, tooMany],
  ['map.yaml', () => `retry_join: {${'a,'.repeat(500_000)}a}`, tooMany],
  ['list.json', () => `{"retry_join": [${'"a",'.repeat(500_000)}"a"]}`, tooLong],
  ['list.hcl', () => `retry_join = [${'"a",'.repeat(500_000)}"a"]`, tooLong],
  ['lists.json', () => `{"a": [${`[${'1,'.repeat(999)}1],`.repeat(500)}1]}`, tooMany],
  ['lists.hcl', () => `a = [${`[${'1,'.repeat(1_000)}],`.repeat(500)}]`, tooMany],
  ['block.yaml', () => `retry_join:\n${'- a\n'.repeat(390_000)}`, tooLong],
  ['flow.yaml', () => `retry_join: [${'a,'.repeat(50_000)}a]`, tooLong],
  ['blocks.hcl', () => 'service {}\n'.repeat(50_001), tooLong],
  ['empty.yaml', () => '\n'.repeat(15_000_000), tooManyLines],
  ['comments.hcl', () => '#\n'.repeat(500_001), tooManyLines],
  ['deep.yaml', () => `a: ${'['.repeat(100_000)}`, tooDeep],
  ['dashes.yaml', () => `a:\n${'- '.repeat(100_000)}x`, tooDeep],
  ['deep.json', () => `{"a": ${'['.repeat(100_000)}`, tooDeep],
])('%s gets one message, which names the limit', async (path, textOf, message) => {
  expect(await problemsOf(path, textOf())).toEqual([
    expect.stringMatching(`^${path}:\\d+:\\d+: error: ${message}`),
  ]);
});

test('many for_each that are each within their limit get one message', async () => {
  const values = `[${Array.from({ length: 900 }, (_, number) => number)}]`;
  const check = (_: unknown, number: number) =>
    `  - {for_each: ${values}, id: "${number}-\${each}", tcp: "a:1", interval: 9s}\n`;
  expect(await problemsOf('each.yaml', `checks:\n${Array.from({ length: 60 }, check).join('')}`)).toEqual([
    'each.yaml:57:16: error: checks[55].for_each: all for_each together make more than 50000 definitions',
  ]);
});

test.each([
  ['block.yaml', `a:\n${'- a\n'.repeat(50_000)}\n# The end\n`],
  ['flow.yaml', `a: [${'a,'.repeat(50_000)}\n]`],
])('%s is within the limit of a list', (path, text) => {
  const list = parseConfigText(path, text, new Problems())?.entries.get('a')?.value;
  expect(list?.kind === 'list' && list.items.length).toBe(50_000);
});

test('commas in a long text are no values', () => {
  const tree = parseConfigText('a.yaml', `a: |\n  ${'[a,'.repeat(500_000)}\n`, new Problems());
  expect(tree?.entries.size).toBe(1);
});

test('an alias means the last anchor of its name above it', () => {
  const tree = parseConfigText('a.yaml', 'a: &x 1\nb: &y [*x]\nc: &x 2\nd: *y\ne: *x\n', new Problems());
  expect(tree?.entries.get('d')?.value).toMatchObject({ items: [{ value: 1 }] });
  expect(tree?.entries.get('e')?.value).toMatchObject({ value: 2 });
});
