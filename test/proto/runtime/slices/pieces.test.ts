import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { encode } from '../../../../proto/encoding/codec.ts';
import { PieceJoiner, splitValue } from '../../../../proto/runtime/slices/pieces.ts';
import { runAtOnce } from '../../../../proto/runtime/slices/scheduler.ts';
import { largeValue } from './large-values.ts';

function join(pieces: readonly unknown[]) {
  const joiner = new PieceJoiner();
  return pieces.map((piece) => joiner.add(piece)).filter((value) => value !== undefined);
}

test('joined pieces are the original value, with its keys in order', async () => {
  await fc.assert(
    fc.property(
      largeValue,
      (value) => JSON.stringify(join(runAtOnce(splitValue(value)).pieces)) === JSON.stringify([value]),
    ),
    { numRuns: 50 },
  );
});

test.each([
  ['many small rows', Array(50_000).fill({ id: 1 })],
  ['few large rows', Array(20).fill({ value: new Uint8Array(60_000) })],
  ['many keys', Object.fromEntries(Array.from({ length: 20_000 }, (_, at) => [`service-${at}`, []]))],
])('pieces of %s are bounded by bytes', (_name, rows) => {
  const { pieces } = runAtOnce(splitValue({ answer: { rows } }));
  expect(Math.max(...pieces.map((piece) => encode(piece).length))).toBeLessThan(130_000);
});

test('invalid pieces are a protocol error', () => {
  const open = { kind: 'open', key: '', isArray: true };
  for (const pieces of [
    [null],
    [{ kind: 'close' }],
    [open, { kind: 'add', entries: 'x' }],
    Array(17).fill(open),
  ]) {
    expect(() => join(pieces)).toThrow('invalid piece');
  }
});
