import { expect, test } from 'vitest';
import { sizingRow } from '../sim/gossip/sizing.ts';
import { read } from './documents.ts';

test('the sizing table has the figures of the simulator', () => {
  const numbersOf = (row: string) => row.match(/\d+/g)!.map(Number);
  const documented = numbersOf(/^\| 100 \| \d+ bytes.*/m.exec(read('docs/reference/sizing.md'))![0]);
  const row = sizingRow('11', 100);
  // Any change of the gossip code changes the random choices of the seed.
  for (const [index, value] of numbersOf(row).entries()) {
    expect(Math.abs(value - documented[index]!), row).toBeLessThanOrEqual(Math.max(2, value / 10));
  }
});
