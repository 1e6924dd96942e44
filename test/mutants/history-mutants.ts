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
    from: 'repeatMs: isUnattended &&',
    to: "repeatMs: told.flapping === 'no' && isUnattended &&",
  },
  {
    name: 'no-start-period',
    bug: 'a healthy deployment is notified',
    file: 'server/notify/decide/reasons/suppressions.ts',
    from: "{ kind: 'start_period', reason: 'it or its agent has just started or reconnected' }",
    to: 'null',
  },
  {
    name: 'old-root-hides-failure',
    bug: 'a failed parent holds back what fails hours after it',
    file: 'server/state/fsm/causes/same-failure.ts',
    from: 'const sameFailureMs = 15 * 60_000;',
    to: 'const sameFailureMs = Infinity;',
  },
  {
    name: 'reminder-comes-first',
    bug: 'an old warning that becomes critical is first told as "still critical"',
    file: 'server/notify/decide/incidents/follow-up-times.ts',
    from: "isUnattended && state !== 'worsened'",
    to: 'isUnattended',
    also: {
      file: 'server/notify/decide/incidents/follow-up.ts',
      from: '(told) => told.current === told.severity',
      to: 'isOpen',
    },
  },
  {
    name: 'broken-chat-told-once',
    bug: 'the warning about a broken receiver is not repeated',
    file: 'server/leader/self-monitoring/warning-sender.ts',
    from: 'intervals > known.intervals',
    to: 'false',
  },
  {
    name: 'hand-over-omits-warning',
    bug: 'a new default receiver does not hear of a broken one',
    file: 'server/leader/self-monitoring/leader-monitor.ts',
    from: "else if (current.output !== '')",
    to: 'else if (false)',
  },
  {
    name: 'late-message-looks-new',
    bug: 'a chat that works again is told of a failure that is over',
    file: 'server/leader/self-monitoring/warning-sender.ts',
    from: 'isForPeople(settings) ? 2 : sent + 1',
    to: 'sent + 1',
  },
  {
    name: 'delay-understated',
    bug: 'a late message counts its delay from a later message',
    file: 'server/notify/deliver/deliveries.ts',
    from: 'createdWallMs: earliest(',
    to: 'createdWallMs: now.wallMs - 60_000 || earliest(',
  },
  {
    name: 'acknowledged-root-hides-team',
    bug: 'a team hears neither of its outage nor of the acknowledged root',
    model: 'pairs',
    file: 'server/notify/decide/reasons/waits.ts',
    from: '  if (recipient.isInherited && recipient.escalatesAfterMs === 0) return null;\n',
    to: '',
  },
  {
    name: 'waiting-outages-unnamed',
    bug: 'the warning about a broken receiver does not name the outages that wait for it',
    file: 'server/leader/self-monitoring/warning-sender.ts',
    from: 'missedText(state.catalog, [...new Set([...added, ...alerts])], ended)',
    to: "''",
  },
  {
    name: 'no-daily-reminder',
    bug: 'the default routes tell of a lasting failure only once',
    file: 'proto/schema/notify/settings.ts',
    from: "receivers, '24h')",
    to: "receivers, 'never')",
  },
  {
    name: 'stopped-service-untold',
    bug: 'a service whose hosts were all shut down is not told',
    model: 'pairs',
    file: 'server/state/fsm/problems/missing-instances.ts',
    from: 'hosts.size > 1 || hadSeveral ? found : []',
    to: '[]',
  },
];

export const historyMutants = bugs.map((bug): Mutant => ({ model: 'long', ...bug }));
