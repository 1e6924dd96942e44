/** Bugs in notifications. */
import type { Mutant } from './mutant.ts';

const bugs: readonly Mutant[] = [
  {
    name: 'delivery-not-recorded',
    bug: 'the next leader sends delivered notifications again',
    file: 'server/notify/deliver/deliveries.ts',
    from: `    this.#changes.remove('queued', \`\${sequence}\`, unitOf(queued));\n`,
    to: '',
  },
  {
    name: 'notice-not-saved',
    bug: 'notifications that wait are lost with the leader',
    file: 'server/notify/deliver/deliveries.ts',
    from: `    this.#changes.put('queued', \`\${queued.sequence}\`, queued, unitOf(queued));\n`,
    to: '',
  },
  {
    name: 'incident-not-saved',
    bug: 'the next leader notifies open problems again',
    file: 'server/notify/decide/decider.ts',
    from: 'before === null || !isSaved(before, indexed.incident)',
    to: 'false',
  },
  {
    name: 'notifications-out-of-order',
    bug: 'a notification does not wait for the earlier ones of its incident',
    file: 'server/notify/decide/incidents/content.ts',
    from: 'lane, number, incident: id',
    to: 'lane: lane + number, number, incident: id',
  },
  {
    name: 'silence-ignored',
    bug: 'silenced problems are notified',
    file: 'server/state/fsm/silences/planned-suppression.ts',
    from: '(silence) => activeUntil(silence, nowWallMs))',
    to: '() => null)',
  },
  {
    name: 'dependency-ignored',
    bug: 'problems are notified while their parent is down',
    file: 'server/state/fsm/causes/held-back.ts',
    from: 'rootOf(state, start, options)',
    to: 'null as Root | null',
  },
  {
    name: 'recovery-silenced',
    bug: 'a silence suppresses the end of a notified problem',
    file: 'server/notify/decide/incidents/follow-up.ts',
    from: 'if (alerts.length === 0) return null;',
    to: 'if (alerts.every((told) => pass.suppression(problemOf(pass, told)))) return null;',
  },
  {
    name: 'restore-forgets-incidents',
    bug: 'a restore replaces the records of notifications with older ones',
    file: 'server/state/fsm/notify/table.ts',
    from: 'return tablesOf(present);',
    to: 'return tablesOf(restored);',
  },
];

export const notifyMutants = bugs.map((bug): Mutant => ({ ...bug, notify: true }));
