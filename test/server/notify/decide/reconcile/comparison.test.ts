import { test } from 'vitest';
import { compareOnHistory } from './comparison.ts';

// `reconcile.slow.test.ts` runs more seeds.
test('with sites and Kubernetes Nodes, an incremental pass equals a full one', () => {
  compareOnHistory(14);
});
