/** What `LocalServices` reports about the checks of this host. */
import type { Metric } from '../../checks/perfdata.ts';
import type { CheckResult } from '../../checks/types/check-type.ts';
import type { OwnCheck } from '../../proto/schema/catalog.ts';
import type { CheckStatus } from '../../proto/schema/status.ts';

/** A check of this host with its newest output. */
export interface LocalCheck extends OwnCheck {
  readonly serviceName: string;
  readonly serviceTags: readonly string[];
  /** Unix milliseconds of the last status change; 0 for a check that does not run, such as maintenance. */
  readonly changedAtWallMs: number;
  /** Unix milliseconds of the newest result; 0 if there is none. */
  readonly resultAtWallMs: number;
  /** Of the newest run; null before the first. */
  readonly durationMs: number | null;
  /** The newest result is from before the agent's start. */
  readonly restored: boolean;
  /** 0 if the check has none. */
  readonly intervalMs: number;
  readonly timeoutMs: number;
}

/** What the newest run of a check has measured. */
export interface CheckMetrics {
  readonly check: string;
  /** `''` for a check of the node. */
  readonly service: string;
  readonly metrics: readonly Metric[];
}

/** A run that an API client requested. */
export interface CheckRun {
  readonly result: CheckResult;
  readonly durationMs: number;
  /** Status of the check before and after the run. */
  readonly from: CheckStatus;
  readonly to: CheckStatus;
}

export type TtlUpdateResult = 'updated' | 'unknown' | 'not a TTL check';
