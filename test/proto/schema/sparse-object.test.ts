import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import * as z from 'zod';
import { appliedInputs } from '../../../proto/schema/definitions/applied.ts';
import { checkInput } from '../../../proto/schema/definitions/check.ts';
import { sparseObject } from '../../../proto/schema/sparse-object.ts';

const schemas = [checkInput, appliedInputs.fleet_checks];

test.each(schemas)('schema %# gives what a strict object of zod gives', async (schema) => {
  const plain = z.strictObject(schema.shape);
  const values = fc.oneof(
    fc.constantFrom('10s', 'a', 1, true, ['a'], { a: ['b'] }),
    fc.jsonValue({ maxDepth: 2 }),
  );
  const checks = fc.dictionary(fc.constantFrom(...Object.keys(schema.shape), 'other'), values, {
    maxKeys: 4,
  });
  const shown = ({ data, error }: z.ZodSafeParseResult<unknown>) => JSON.stringify([data, error?.issues]);
  await fc.assert(
    fc.property(fc.oneof(checks, checks, values), (value) => {
      expect(shown(schema.safeParse(value))).toBe(shown(plain.safeParse(value)));
    }),
    { seed: 1, numRuns: 400 },
  );
});

test.each(schemas)('schema %# has no key that needs a visit while it is missing', (schema) => {
  expect(z.strictObject(schema.shape).parse({})).toEqual({});
});

test('a key that is missing is not visited, also after extend', () => {
  let visits = 0;
  const counted = z.preprocess((value) => {
    visits += 1;
    return value;
  }, z.string().optional());
  const schema = sparseObject({ a: z.string().optional() }).extend({ b: counted });
  expect(schema.parse({ a: 'x' })).toEqual({ a: 'x' });
  expect(visits).toBe(0);
  expect(schema.parse({ b: 'y' })).toEqual({ b: 'y' });
  expect(visits).toBe(1);
});
