/** Simulates whole agents and servers. `ROLLCALL_SYSTEM_SEEDS` is the number of seeds, 70 in CI. */
import { expect, test } from 'vitest';
import { hostFaultKinds } from './faults.ts';
import { repeatSystemRun, runSystemSeed, type SystemRunOptions } from './run-system.ts';

const count = Number(process.env.ROLLCALL_SYSTEM_SEEDS ?? 1);
const seeds = Array.from({ length: count }, (_, index) => index + 1);

async function expectConvergence(options: SystemRunOptions): Promise<void> {
  const { violations } = await runSystemSeed(options);
  expect(violations, `repeat with: ${repeatSystemRun(options)}`).toEqual([]);
}

test.each(seeds)('seed %i: the event log and the notifications are true under all kinds of faults', (seed) =>
  expectConvergence({ seed, minutes: 3 }),
);

test.each(seeds)('seed %i: member lists, catalog and event log converge after faults of hosts', (seed) =>
  expectConvergence({ seed, minutes: 0.5, faults: hostFaultKinds }),
);

test('the same seed gives the same run', async () => {
  const options = { seed: 'twice', nodes: 3, agents: 4, minutes: 1 };
  expect(await runSystemSeed(options)).toEqual(await runSystemSeed(options));
});

/**
 * Regression: the member list of a restarted server kept the host as `leaving`, and when that server became leader, the host was
 * missing in the catalog.
 */
test('seed 4: a host that stopped while a server was down is alive in the catalog when it returns', () =>
  expectConvergence({
    seed: 4,
    minutes: 0.5,
    nodes: 3,
    agents: 10,
    faults: ['stopHost', 'startHost', 'restartServer', 'transferLeadership'],
  }));

/** Regression: a new leader compared the checks of the host with rows that it removed afterwards. */
test('seed 34: the checks of a host that started without a leader are in the catalog after the election', () =>
  expectConvergence({
    seed: 34,
    minutes: 0.35,
    agents: 14,
    faults: ['loseQuorum', 'stopHost', 'startHost'],
  }));

/** Regression: a member missed the join of another one, just after its own first push/pull. */
test.each([306, 781])(
  'seed %i: hosts that start together know each other before the next push/pull',
  (seed) => expectConvergence({ seed, minutes: 0.01 }),
);

/** Regression: the observer had heard from nobody, and postponed the failure although it reached another server over TCP. */
test('seed 5: a server that is off for 20 s is logged despite splits, blocked UDP and a lost quorum', () =>
  expectConvergence({ seed: 5, minutes: 3 }));

/** Regression: the observer was cut off, and took the restart as proof of the failure that it had declared. */
test('seed 71: an orderly restart during a cut and without a leader is no failure', () =>
  expectConvergence({ seed: 71, minutes: 3 }));

/** Regression: gossip was blocked, and the only server that knew of the stop was replaced as leader before it had logged the stop. */
test('seed 182: a replaced leader hands an announced leave to the next leader', () =>
  expectConvergence({ seed: 182, minutes: 0.5 }));
