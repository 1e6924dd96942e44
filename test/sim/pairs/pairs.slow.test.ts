import { test } from 'vitest';
import { expectPairToPass } from './expect-pair.ts';

// Each difference twice.
test.each([1, 2, 3, 4, 5, 6, 7, 8, 9, 10])('the pair of seed %i violates no rule', expectPairToPass);
