import { expect, test } from 'vitest';
import { quietLoad } from './idle-traffic.ts';

const options = { seed: 'load', forMs: 30_000 };

test('the idle traffic of a node is the same with 40 and with 400 members', () => {
  const small = quietLoad({ ...options, members: 40, rollcall: true });
  const large = quietLoad({ ...options, members: 400, rollcall: true });
  expect(large.datagrams / small.datagrams).toBeGreaterThan(0.85);
  expect(large.datagrams / small.datagrams).toBeLessThan(1.15);
  // A digest has the same size in any cluster, and in a large one it is sent less often.
  expect(large.streams).toBeLessThan(small.streams);
});

test('the idle traffic grows only with stock agents, because of their push/pulls', () => {
  const ours = quietLoad({ ...options, members: 100, rollcall: true });
  const stock = quietLoad({ ...options, members: 100, rollcall: false });
  expect(stock.streams).toBeGreaterThan(10 * ours.streams);
});
