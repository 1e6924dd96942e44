/**
 * No request may stop a server. `ROLLCALL_FUZZ_REQUESTS` is the number of requests, and `ROLLCALL_FUZZ_SEED`
 * the seed of the first sequence. A fault names its seed.
 */
import { expect, test } from 'vitest';
import { tables } from '../../../server/state/fsm/state.ts';
import { generators, leaderCommands } from './generators.ts';
import { Fuzzer, sequenceLength } from './sequence.ts';

const requests = Number(process.env.ROLLCALL_FUZZ_REQUESTS ?? 3_000);
const firstSeed = Number(process.env.ROLLCALL_FUZZ_SEED ?? 1);

test('each command has a generator, or is listed as one that only the leader proposes', () => {
  const kinds = tables.flatMap(({ commands }) => Object.keys(commands));
  expect([...Object.keys(generators), ...leaderCommands].sort()).toEqual(kinds.sort());
});

test('no sequence of requests breaks the state machine, its snapshots, notifications or lists', {
  timeout: 300_000 + requests * 100,
}, async () => {
  const fuzzer = await Fuzzer.start();
  let faults = 0;
  const uncommitted = () => Object.keys(generators).filter((kind) => !fuzzer.committed.has(kind));
  // Each new generator alters what a seed does, so no fixed number of requests is sure to have every command.
  for (let n = 0; n * sequenceLength < (uncommitted().length > 0 ? 3 * requests : requests); n++) {
    const fault = await fuzzer.run(firstSeed + n);
    // At once, because a long run takes hours.
    if (fault !== null) process.stderr.write(`FAULT ${fault}\n`);
    if (fault !== null) faults += 1;
    if (n % 20 === 19) process.stderr.write(`${(n + 1) * sequenceLength} requests, ${faults} faults\n`);
  }
  expect(faults).toBe(0);
  expect(uncommitted()).toEqual([]);
  expect(fuzzer.notifications).toBeGreaterThan(0);
});
