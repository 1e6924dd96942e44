/** Checks how long ago a file was modified, for example a backup. */

import { messageOf } from '../../proto/errors.ts';
import type { HostFacts } from '../../proto/runtime/check-host.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { durationText } from '../../proto/time/duration.ts';
import { causeWith } from '../findings.ts';
import { type CheckType, critical, ifDenied, warning, withCause } from './check-type.ts';
import { compareToThresholds, metric } from './thresholds.ts';
import { accessFiles } from './timeout.ts';

/**
 * How far in the future a file may be dated without a warning, because the clocks of this host and of a file
 * server can differ.
 */
const clockDifferenceMsMax = 60_000;

export function fileAgeCheck(facts: Pick<HostFacts, 'file'>, clock: Clock): CheckType<SpecOf<'file_age'>> {
  return {
    async run({ path, warningMs, criticalMs }, context) {
      try {
        const file = await accessFiles(clock, context, (signal) => facts.file(path, signal));
        const ageSeconds = (clock.wallMs() - file.modifiedWallMs) / 1_000;
        const thresholds = { warning: toSeconds(warningMs), critical: toSeconds(criticalMs) };
        const metrics = [metric('age', ageSeconds, 's', thresholds)];
        if (ageSeconds >= -clockDifferenceMsMax / 1_000) {
          const output = `File ${path}: written ${secondsText(ageSeconds)} ago`;
          return compareToThresholds(ageSeconds, thresholds, output, metrics);
        }
        // The file is dated in the future, so its real age is unknown. Report at least a warning, or the
        // check would pass for a long time.
        const output = `File ${path}: dated ${secondsText(-ageSeconds)} in the future; a clock is wrong, on this host or where the file was written`;
        const result = compareToThresholds(-ageSeconds, thresholds, output, metrics);
        return withCause(
          result.status === 'passing' ? warning(output, { metrics }) : result,
          causeWith(['future']),
        );
      } catch (error) {
        return critical(`File ${path}: ${messageOf(error)}`, ifDenied(error, path));
      }
    },
  };
}

function toSeconds(ms: number | null): number | null {
  return ms === null ? null : ms / 1_000;
}

function secondsText(seconds: number): string {
  return durationText(seconds * 1_000);
}
