/** Bugs in the decision whether a node has failed. */
import type { Mutant } from './mutant.ts';

export const livenessMutants: readonly Mutant[] = [
  {
    name: 'unverified-failure',
    bug: 'the leader writes a failure although a server reaches the node',
    test: 'test/server/leader/liveness/liveness.slow.test.ts',
    file: 'server/leader/liveness/rules.ts',
    from: "outcomeOf(facts) !== 'silent'",
    to: 'outcomeOf(facts) === undefined',
  },
  {
    name: 'minority-verifies',
    bug: 'the ping of one server is enough for a failure',
    test: 'test/server/leader/liveness/liveness.slow.test.ts',
    file: 'server/leader/liveness/verify.ts',
    from: 'Math.ceil(voters.length / 2)',
    to: '1',
  },
  {
    name: 'unverified-return',
    bug: 'a node recovers because old gossip has it as alive',
    test: 'test/server/leader/liveness/liveness.slow.test.ts',
    file: 'server/leader/liveness/rules.ts',
    from: " && outcomeOf(facts) === 'reached'",
    to: " && (facts.member?.state === 'alive' || outcomeOf(facts) === 'reached')",
  },
  {
    name: 'failure-after-wrong-gossip-lost',
    bug: 'a node that dies after a wrong failure in gossip stays alive',
    test: 'test/server/leader/liveness/liveness.slow.test.ts',
    file: 'server/leader/liveness/rules.ts',
    from: 'observations.some(saysGone) && silentMs >= suspicionMs',
    to: 'false',
  },
  {
    name: 'warning-on-both-sides',
    bug: 'one broken host puts a warning on all others',
    test: 'test/server/leader/liveness/reachability-rules.test.ts',
    file: 'server/leader/liveness/reachability-rules.ts',
    from: 'others.some((other) => !warned.has(other))',
    to: 'true',
  },
];
