/** A change of a check's status, as the agent that runs the check sees it. */
import type { OwnCheck } from './catalog.ts';
import type { CheckStatus } from './status.ts';

export type StatusCause = 'check' | 'ttl' | 'stale' | 'operator';

export interface StatusTransition {
  readonly check: OwnCheck;
  /** Name of the check's service; '' for a node-level check. */
  readonly serviceName: string;
  readonly from: OwnCheck['status'];
  readonly to: CheckStatus;
  readonly output: string;
  readonly cause: StatusCause;
  /** Time of the change, in Unix milliseconds. */
  readonly observedAtWallMs: number;
}
