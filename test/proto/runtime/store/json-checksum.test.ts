import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  partsWithChecksum,
  verifiedContent,
  withChecksum,
} from '../../../../proto/runtime/store/json-checksum.ts';

const textOf = (value: unknown) => Buffer.concat([...partsWithChecksum(value)]).toString();

test('the parts are the JSON of the value with its checksum', async () => {
  const isSame = (value: unknown) => textOf(value) === `${JSON.stringify(withChecksum({ value }))}\n`;
  await fc.assert(fc.property(fc.jsonValue(), isSame));
  expect(isSame({ missing: undefined, list: [undefined], empty: {} })).toBe(true);
});

test('a long array comes in small parts, which have one checksum', () => {
  const value = {
    checks: Array.from({ length: 2_000 }, (_, id) => ({ id, output: 'größe 😀'.repeat(100) })),
  };
  expect(Math.max(...[...partsWithChecksum(value)].map(({ length }) => length))).toBeLessThan(500_000);
  expect(verifiedContent(JSON.parse(textOf(value)))).toEqual({ value });
});
