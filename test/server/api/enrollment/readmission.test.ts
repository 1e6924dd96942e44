import { expect, test } from 'vitest';
import { isReadmissionOpen } from '../../../../server/api/enrollment/readmission.ts';
import { FsmHarness } from '../../fsm-harness.ts';

const dayMs = 86_400_000;

test.each([
  [6.9, 6.9, true],
  [7.1, 0, false],
  [0, 7.1, false],
])(
  '%d days of cluster time and %d of the wall clock after a restore, a certificate enrolls: %s',
  (clusterDays, wallDays, isOpen) => {
    const harness = new FsmHarness();
    harness.commit({ kind: 'events.skip', to: 1_000, reason: 'restored' });
    const { state } = harness.fsm;
    const now = {
      clusterMs: state.clusterMs + clusterDays * dayMs,
      wallMs: state.events.wallMs + wallDays * dayMs,
    };
    expect(isReadmissionOpen(state, 'web-1', now)).toBe(isOpen);
  },
);
