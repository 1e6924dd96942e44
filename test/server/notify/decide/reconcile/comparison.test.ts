import { test } from 'vitest';
import { compareOnHistory } from './comparison.ts';

// `reconcile.slow.test.ts` runs more seeds.
test.each([13, 14])(
  'with sites and Kubernetes Nodes, an incremental pass equals a full one: seed %i',
  (seed) => {
    compareOnHistory(seed);
  },
);
