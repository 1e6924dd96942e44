import { expect, test } from 'vitest';
import { z } from 'zod';
import { issuesMax, parseUntrusted } from '../../../proto/schema/parse-untrusted.ts';

test('a long list of wrong values yields a bounded number of errors, worded as by zod', () => {
  const schema = z.compile(z.array(z.string()));
  const value = Array(issuesMax + 1).fill(0);
  const { issues } = schema.safeParse(value).error!;
  expect(parseUntrusted(schema, value).error?.issues).toEqual(issues.slice(0, issuesMax));
  expect(parseUntrusted(schema, value, { abortEarly: true }).error?.issues).toEqual(issues.slice(0, 1));
});
