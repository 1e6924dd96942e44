import { expect, test } from 'vitest';
import { ConnectionLimit, type Port } from '../../../../proto/runtime/listeners/connection-limit.ts';

function fill(limit: ConnectionLimit, port: Port): number {
  let count = 0;
  for (; limit.hasRoom(port); count++) limit.add(port);
  return count;
}

test.each([
  [1_024, [512, 64, 64]],
  [4_096, [2_048, 256, 256]],
  [20_000, [13_544, 1_692, 1_692]],
  [65_536, [32_768, 23_450, 6_246]],
  [1_000_000, [32_768, 32_768, 32_768]],
])('with %i open files, full ports leave room for the other ports and for the reserve', (files, counts) => {
  const limit = new ConnectionLimit(files);
  expect([fill(limit, 'remote'), fill(limit, 'http'), fill(limit, 'rpc')]).toEqual(counts);
});

test('a closed connection makes room on every port', () => {
  const limit = new ConnectionLimit(4_096);
  for (const port of ['remote', 'http', 'rpc'] as const) fill(limit, port);
  limit.remove('remote');
  expect([fill(limit, 'rpc'), fill(limit, 'remote')]).toEqual([1, 0]);
});
