/** What the check runner reports to the agent. */

import type { CheckCause } from '../proto/schema/check-cause.ts';
import type { CheckDefinition } from '../proto/schema/definitions.ts';
import type { CheckStatus } from '../proto/schema/status.ts';
import type { CheckRecord } from './saved-check.ts';
import type { CheckResult } from './types/check-type.ts';

export type ChangeCause = 'check' | 'ttl' | 'stale' | 'operator';

export interface StatusChange {
  readonly definition: CheckDefinition;
  readonly from: CheckStatus;
  readonly to: CheckStatus;
  readonly output: string;
  readonly resultCause?: CheckCause | undefined;
  readonly cause: ChangeCause;
  /**
   * Time since the agent restarted. Only set if the check's status was restored from before the restart and
   * the check has not passed since.
   */
  readonly sinceRestartMs?: number;
  /** Time of the change, in Unix milliseconds. */
  readonly wallMs: number;
}

export interface RunReport {
  readonly definition: CheckDefinition;
  readonly result: CheckResult;
  readonly durationMs: number;
  /** Time between the scheduled and the actual start. */
  readonly startDelayMs: number;
}

/** The current state of a check. Times are Unix milliseconds. */
export interface CheckView extends CheckRecord {
  readonly definition: CheckDefinition;
  /** Whether the newest result was restored from before the agent's restart. */
  readonly restored: boolean;
  /** How long the first run was postponed. Not set if it was not. */
  readonly firstDelayMs?: number;
  /** Newest result of a run, with its metrics but without `items`; null before the first run. */
  readonly lastResult: CheckResult | null;
  /** Duration of the newest run; null before the first run. */
  readonly durationMs: number | null;
}
