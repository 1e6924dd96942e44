/** The seeds that the test suite runs with five servers. */
import { expect, test } from 'vitest';
import { repeatServerRun, runServerSeed } from './run-servers.ts';

/** CI runs more seeds with its first version of Node.js, see `.ci/run`. */
export const isLongRun = Boolean(process.env.ROLLCALL_SIM_SEEDS);

/** A safety phase of 12 virtual seconds: several elections, and frequent snapshots. */
const short = { count: isLongRun ? 200 : 16, minutes: 0.2 };
/** A safety phase of a virtual minute. `ROLLCALL_SIM_SEEDS` is the number of seeds, 100 in CI. */
const full = { count: Number(process.env.ROLLCALL_SIM_SEEDS ?? 4), minutes: 1 };

/** Every second seed, so that two test files run in parallel. */
export function testEverySecondSeed(from: 1 | 2): void {
  for (const { count, minutes } of [short, full]) {
    const all = Array.from({ length: count }, (_, index) => index + 1);
    const seeds = all.filter((seed) => seed % 2 === from % 2);
    test.each(seeds)(
      `seed %i, ${minutes} min: no rule is violated, and the servers converge`,
      async (seed) => {
        const options = { seed, nodes: 5, minutes };
        const { violations } = await runServerSeed(options);
        expect(violations, `repeat with: ${repeatServerRun(options)}`).toEqual([]);
      },
    );
  }
}
