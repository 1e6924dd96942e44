/** The settings are written by hand, in the normalized form of `systemd-analyze calendar`. */
import { expect, test } from 'vitest';
import { periodMsOf } from '../../../checks/units/timer-period.ts';

test.each([
  ['OnCalendar=*-*-* *:*:00/20', 20],
  ['OnCalendar=*-*-* *:00/15:00', 900],
  ['OnCalendar=*-*-* 06,18:00:00', 43_200],
  ['OnCalendar=Mon..Fri *-*-* 03:00:00 UTC', 86_400],
  ['OnCalendar=Mon *-*-* 00:00:00', 604_800],
  ['OnCalendar=2030-01-01 00:00:00', Number.POSITIVE_INFINITY],
  ['OnUnitActiveUSec=1min 30s', 90],
  ['OnUnitInactiveUSec=1min', 1_260],
  ['OnBootUSec=15min', Number.POSITIVE_INFINITY],
])('a timer with %s has a period of %d s', (setting, seconds) => {
  const timer = { Id: 'a.timer', LoadState: 'loaded', ActiveState: 'active', SubState: 'running' };
  expect(periodMsOf([{ ...timer, TimersCalendar: `{ ${setting} ; next_elapse=0 }` }])).toBe(seconds * 1_000);
});
