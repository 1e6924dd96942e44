/** What `LocalServices` reports about the checks of this host. */
import type { MeasuredValue } from '../../checks/measured-values.ts';
import type { CheckResult } from '../../checks/types/check-type.ts';
import type { OwnCheck } from '../../proto/schema/catalog.ts';
import type { CheckStatus } from '../../proto/schema/status.ts';

/** A check of this host with its newest output. */
export interface LocalCheck extends OwnCheck {
  readonly serviceName: string;
  readonly serviceTags: readonly string[];
  /**
   * Time of the last status change, in Unix milliseconds; 0 for a check that is never run, such as
   * maintenance.
   */
  readonly changedAtWallMs: number;
  /** Time of the newest result, in Unix milliseconds; 0 if there is none. */
  readonly resultAtWallMs: number;
  /** Whether the newest result was restored from before the agent's restart. */
  readonly restored: boolean;
  /** The check's interval, or 0 if it has none. */
  readonly intervalMs: number;
  readonly timeoutMs: number;
}

/** A run that an API client requested. */
export interface CheckRun {
  readonly result: CheckResult;
  readonly durationMs: number;
  readonly values: readonly MeasuredValue[];
  /** Status of the check before and after the run. */
  readonly from: CheckStatus;
  readonly to: CheckStatus;
}

export type TtlUpdateResult = 'updated' | 'unknown' | 'not a TTL check';
