import { test } from 'vitest';
import { expectPairToPass } from './expect-pair.ts';

// Small fleets with quiet times, a new host and a warning.
test.each([26, 12, 45])('the pair of seed %i violates no rule', expectPairToPass);
