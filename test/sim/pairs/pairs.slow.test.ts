import { test } from 'vitest';
import { expectPairToPass } from './expect-pair.ts';

// Each difference. In the last two, a pinged host and a host that checks a printer are off for maintenance.
test.each([2, 3, 4, 8, 10, 11, 61])('the pair of seed %i violates no rule', expectPairToPass);
