import { expect, test } from 'vitest';
import { webhook } from '../receivers.ts';
import { CoreHarness } from './decider-harness.ts';

test('four nodes whose checks share a name get their own messages and recoveries without a wait', () => {
  const harness = new CoreHarness({ receivers: [webhook('ops')] });
  for (const [status, message] of [
    ['critical', 'firing 1'],
    ['passing', 'resolved 2'],
  ] as const) {
    for (const node of ['blog', 'shop', 'wiki', 'docs']) {
      harness.set(node, status);
      harness.pass(5_000);
      expect(harness.take()).toEqual([`ops ${message}: ${node} (1)`]);
    }
  }
});
