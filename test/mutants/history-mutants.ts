/** Bugs in the decision who is notified of what. rollcall has had each of them. */
import type { Mutant } from './mutant.ts';

const bugs: readonly Mutant[] = [
  {
    name: 'first-route-kept',
    bug: 'a warning that becomes critical keeps the route of the warning',
    file: 'server/notify/decide/alerts/pending.ts',
    from: '  const recipient = pass.recipient(problem, receiver, severity);',
    to: "  const recipient = (problem.failingMs > problem.criticalMs && pass.recipient(problem, receiver, 'warning')) || pass.recipient(problem, receiver, severity);",
  },
  {
    name: 'acknowledgement-outlives-warning',
    bug: 'the acknowledgement of a warning still applies when it is critical',
    file: 'server/state/fsm/problems/lifecycle.ts',
    from: " || (isCritical && row.status === 'warning')",
    to: '',
  },
  {
    name: 'flapping-hides-failure',
    bug: 'a flapping check that fails for good is not notified as failing',
    file: 'server/notify/decide/incidents/follow-up-times.ts',
    from: "state !== 'flapping'",
    to: 'true',
  },
  {
    name: 'flapping-stops-repeats',
    bug: 'a flapping check gets no reminders',
    file: 'server/notify/decide/incidents/follow-up-times.ts',
    from: 'repeatMs: isUnattended ?',
    to: "repeatMs: isUnattended && told.flapping === 'no' ?",
  },
  {
    name: 'no-start-period',
    bug: 'a healthy deployment is notified',
    file: 'server/notify/decide/reasons/suppressions.ts',
    from: "{ kind: 'start_period', reason: 'it or its agent has just started or reconnected' }",
    to: 'null',
  },
];

export const historyMutants = bugs.map((bug): Mutant => ({ model: 'long', ...bug }));
