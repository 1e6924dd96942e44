/** Checks the difference between the wall clocks of this host and of the leader. */
import { messageOf } from '../../proto/errors.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { type CheckType, critical, passing } from './check-type.ts';
import { compareToThresholds, metric } from './thresholds.ts';

export interface ClockOffset {
  /** Wall clock of this host minus that of the leader. */
  readonly offsetMs: number;
  /**
   * The smallest difference between the clocks that the measurement allows, given how long it took. Never
   * negative.
   */
  readonly certainMs: number;
}

export interface LeaderClock {
  /** Resolves with null when no leader answers in time. */
  measure(timeoutMs: number): Promise<ClockOffset | null>;
}

export function clockCheck(leader: LeaderClock): CheckType<SpecOf<'clock'>> {
  return {
    async run({ warningMs, criticalMs }, { timeoutMs }) {
      try {
        const measured = await leader.measure(timeoutMs);
        if (measured === null)
          return passing('Clock: not compared, because no leader has answered', { isInconclusive: true });
        const { offsetMs, certainMs } = measured;
        const thresholds = { warning: warningMs, critical: criticalMs };
        const differenceMs = Math.abs(offsetMs);
        const output = `Clock: ${differenceMs.toFixed(1)} ms ${offsetMs < 0 ? 'behind' : 'ahead of'} the leader`;
        const metrics = [metric('offset', offsetMs, 'ms', thresholds)];
        const estimated = compareToThresholds(differenceMs, thresholds, output, metrics);
        const { status } = compareToThresholds(certainMs, thresholds, output, metrics);
        if (status === estimated.status) return estimated;
        return {
          status,
          output: `Clock: the leader answered too slowly for an exact comparison; the difference is at least ${certainMs.toFixed(1)} ms`,
          isInconclusive: status === 'passing',
        };
      } catch (error) {
        return critical(`Clock: ${messageOf(error)}`);
      }
    },
  };
}
