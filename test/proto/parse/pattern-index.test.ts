import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { matchesPatterns } from '../../../proto/parse/glob.ts';
import { indexRules } from '../../../proto/parse/pattern-index.ts';

type Fields = Record<string, string[] | undefined>;

const selectorsOf = (rule: Fields) =>
  Object.entries(rule).map(([field, patterns]) => ({
    field,
    patterns: patterns!,
    valuesOf: (subject: Fields) => subject[field]!,
  }));

test('every rule that matches is found, once and in order', async () => {
  const text = (letters: string) => fc.string({ unit: fc.constantFrom(...letters), maxLength: 3 });
  const patterns = fc.array(text('abB*?!'), { minLength: 1, maxLength: 2 });
  const values = fc.array(text('aAb'), { maxLength: 2 });
  const rules = fc.array(fc.record({ node: patterns, tag: patterns }, { requiredKeys: [] }));
  await fc.assert(
    fc.property(rules, fc.record({ node: values, tag: values }), (all, subject: Fields) => {
      const matches = (rule: Fields) =>
        Object.entries(rule).every(([field, each]) => matchesPatterns(each!, subject[field]!));
      const found = indexRules(all, selectorsOf)(subject);
      expect(found.filter(matches).map((rule) => all.indexOf(rule))).toEqual(
        all.flatMap((rule, at) => (matches(rule) ? at : [])),
      );
    }),
    { seed: 1, numRuns: 500 },
  );
});

test('a rule is listed under the condition that the fewest rules share', () => {
  const rules = Array.from({ length: 100 }, (_, number) => ({
    tag: ['production'],
    node: [`web-${number}-*`],
  }));
  expect(indexRules(rules, selectorsOf)({ tag: ['production'], node: ['WEB-7-a'] })).toEqual([rules[7]]);
});
