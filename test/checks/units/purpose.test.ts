/** The properties in this test are written by hand. */
import { expect, test } from 'vitest';
import { mustFinish } from '../../../checks/units/purpose.ts';

test.each([
  ['/etc', '1d', 1, true],
  ['/etc', '5min', 1, false],
  ['/lib', '1d', 1, false],
  ['/lib', '1d', 20, true],
])(
  'a reboot is a problem for a job in %s with the period %s after %i minutes: %s',
  (folder, period, minutes, expected) => {
    const states = { LoadState: 'loaded', ActiveState: 'activating', SubState: 'start' };
    const job = {
      ...states,
      Id: 'a.service',
      Type: 'oneshot',
      FragmentPath: `${folder}/systemd/system/a.service`,
      InactiveExitTimestampMonotonic: '1',
    };
    const timers = [{ ...states, Id: 'a.timer', TimersMonotonic: `{ OnUnitActiveUSec=${period} ; }` }];
    const host = { nowMs: minutes * 60_000, bootId: '1', timers, units: [], isActive: () => true };
    expect(mustFinish(job, host)).toBe(expected);
  },
);
