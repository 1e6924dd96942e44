import * as fc from 'fast-check';
import type { Container } from '../../../../proto/runtime/slices/pieces.ts';

const leaf = fc.constantFrom(null, undefined, 1.5, 'ä"\n', [], {}, 'x'.repeat(30_000), 'y'.repeat(70_000));
const key = fc.constantFrom('a', 'b', '7', '"', '', '__proto__');

function containerOf(item: fc.Arbitrary<unknown>): fc.Arbitrary<Container> {
  return fc.oneof(
    fc.array(item, { maxLength: 4 }),
    fc.array(fc.tuple(key, item), { maxLength: 4 }).map(Object.fromEntries),
  );
}

/** Nested arrays and objects, of which some are larger than a piece. */
export const largeValue = containerOf(fc.oneof(leaf, containerOf(fc.oneof(leaf, containerOf(leaf))))).filter(
  (value) => JSON.stringify(value).length > 70_000,
);
