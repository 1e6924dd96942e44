/**
 * Runs in a process with a mutant: simulates seeds until a rule is violated, and prints the violation as
 * JSON.
 */
import { runLocksSeed } from '../sim/locks/run-locks.ts';
import { runLongSeed } from '../sim/long/run-long.ts';
import { runNotifySeed } from '../sim/notify/run-notify.ts';
import { runPairSeed } from '../sim/pairs/run-pair.ts';
import { runRaftSeed } from '../sim/raft/run-raft.ts';
import { isSystemFaultKind } from '../sim/system/faults.ts';
import { runSystemSeed } from '../sim/system/run-system.ts';

const [first, count, minutes] = process.argv.slice(2, 5).map(Number) as [number, number, number];
const faults = (process.argv[5] ?? '').split(',').filter(isSystemFaultKind);
let detected: { seed: number; rule: string; text: string } | null = null;
for (let seed = first; seed < first + count && detected === null; seed++) {
  const { violations } = await simulate(seed);
  const [violation] = violations;
  if (violation !== undefined) detected = { seed, ...violation };
}
console.log(JSON.stringify(detected));

function simulate(seed: number) {
  if (process.argv[5] === 'long') return runLongSeed(seed, 21);
  if (process.argv[5] === 'pairs') return runPairSeed(seed);
  if (process.argv[5] === 'notify') return runNotifySeed({ seed, minutes });
  if (process.argv[5] === 'locks') return runLocksSeed({ seed, minutes, onlyRule: process.argv[6]! });
  return faults.length > 0
    ? runSystemSeed({ seed, minutes, faults })
    : runRaftSeed({ seed, nodes: 5, minutes });
}
