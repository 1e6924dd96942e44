/** Bugs in checking targets. The scenarios and seeds of one file must find each of them. */
import type { Mutant } from './mutant.ts';

const test = 'test/sim/system/targets.slow.test.ts';

export const targetMutants: readonly Mutant[] = [
  {
    name: 'first-report-is-majority',
    bug: 'the first agent that reports to a new leader decides the status of a target',
    test,
    file: 'server/leader/targets/majority.ts',
    from: 'else awaited += 1;',
    to: '',
  },
  {
    name: 'takeover-skips-thresholds',
    bug: 'the first result of an agent that has taken over counts despite failures_before_critical',
    test,
    file: 'server/leader/targets/majority.ts',
    from: 'result.isConfirmed || ',
    to: 'result !== undefined || ',
  },
  {
    name: 'silent-agent-keeps-targets',
    bug: 'an agent that is alive in gossip, but does not report, is not replaced',
    test,
    file: 'server/leader/targets/reports.ts',
    from: 'if (isSilent && assigned.has(node)) this.#silent.add(node);',
    to: '',
  },
];
