import { expect, test } from 'vitest';
import type { EnrolledNode } from '../../../../proto/schema/rpc/enrollment.ts';
import { EnrolledNodes } from '../../../../server/state/fsm/enrolled-nodes.ts';

const entry = (node: string, publicKey: string, site?: string) =>
  [node, { node, publicKey, site } as EnrolledNode] as const;

test('finds rows by their present values, also after another row with the same value is gone', () => {
  const nodes = new EnrolledNodes([entry('Web', 'K1', 'Lisbon'), entry('db', 'K2', 'Lisbon')]);
  const found = (...query: Parameters<EnrolledNodes['where']>) =>
    Array.from(nodes.where(...query), ({ node }) => node);
  expect([found('node', 'WEB'), found('publicKey', 'k1'), found('site', 'lisbon')]).toEqual([
    ['Web'],
    [],
    ['Web', 'db'],
  ]);
  nodes.set(...entry('Web', 'K3'));
  expect([found('publicKey', 'K1'), found('publicKey', 'K3'), found('site', 'lisbon')]).toEqual([
    [],
    ['Web'],
    ['db'],
  ]);
  nodes.delete('db');
  expect([found('node', 'db'), found('site', 'lisbon')]).toEqual([[], []]);
});
