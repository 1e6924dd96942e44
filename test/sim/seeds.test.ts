/** One seed of the quick simulations. `seeds.slow.test.ts` runs more. */
import { test } from 'vitest';
import { simulations } from './simulations.ts';

test.each(simulations.filter(({ isQuick }) => isQuick))(
  '$name: the first seed violates no rule',
  async ({ run }) => {
    await run(1);
  },
);
