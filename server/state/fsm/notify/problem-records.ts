/** What the leader stores about each problem between two passes. Times are cluster time in milliseconds. */

import * as z from 'zod';
import type { ShapeOf } from '../../../../proto/schema/bounded.ts';
import type { Severity } from '../../../../proto/schema/notify/config.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import { alertFields, findings, list, number, severity, text, texts } from './fields.ts';
import type { SubscriberUpdate } from './subscriber-updates.ts';

export type SuppressionKind = 'silence' | 'maintenance' | 'start_period' | 'parent' | 'unconfirmed';

/**
 * What the leader knows of one problem, such as why it is held back. It is kept until the problem has ended and
 * no notification about it is outstanding.
 */
export interface ProblemRecord {
  /** Severity of the problem at the last pass; null if the problem had ended. */
  readonly severity: Severity | null;
  readonly suppressedBy: SuppressionKind | null;
  /** Whether an acknowledgement stops all routes. */
  readonly isAcknowledged: boolean;
  /**
   * The receivers to which an acknowledgement is or was limited. `releasedClusterMs` is null until it ends. For
   * the routes of such a receiver, this takes the place of the two fields around it.
   */
  readonly limited?:
    | ReadonlyArray<{ readonly receiver: string; readonly releasedClusterMs: number | null }>
    | undefined;
  /**
   * Earliest cluster time at which the problem may be notified after its suppression or acknowledgement has
   * ended; null if no suppression or acknowledgement of this problem has ended.
   */
  readonly releasedClusterMs: number | null;
  /**
   * What `releasedClusterMs` was before something that nobody had planned, such as a failed parent, held the
   * problem back; 0 if it was null. An escalation counts from here. A silence, maintenance or acknowledgement
   * removes this field.
   */
  readonly earlierReleaseClusterMs?: number | undefined;
  /**
   * The failed parent (from `depends_on`) that suppresses or has suppressed the problem, such as
   * `node router-1`; '' if there is none.
   */
  readonly parent: string;
  /** The reason of the maintenance that holds or has held the problem back, or the name of a parent in maintenance. */
  readonly maintenance?: string | undefined;
  /** The alerts that are due or told, one for each receiver. */
  readonly due: readonly PendingRecord[];
  /**
   * What the `problem.*` events last said, with the offset of the newest event when that was decided. Null
   * before the first event.
   */
  readonly announced: {
    readonly status: SubscriberUpdate['To'];
    readonly suppressed: string;
    readonly serviceName: string;
    /** The length of the problem's failures before the one that was opened, which the end leaves out. */
    readonly earlierMs: number;
    readonly offset: number;
  } | null;
  /**
   * A copy of the problem once it has ended; null before. The copy is needed because the server drops ended
   * problems after a while, possibly before this notification is created.
   */
  readonly ended: Problem | null;
  /** Set while the problem is a warning that nothing suppresses. See `warnings.ts`. */
  readonly warning?:
    | {
        readonly findings: readonly string[];
        /** Since when the warning has had these findings without a break. */
        readonly sinceClusterMs: number;
        /** What the warning said when it was acknowledged. */
        readonly acknowledgedFindings?: readonly string[] | undefined;
      }
    | undefined;
  /** The `receivers` of the problem's definition. */
  readonly receivers?: readonly string[] | undefined;
}

/**
 * When the alert for one receiver became due. If the problem also lasts for the `group_wait` of its route, it
 * is told even if it ends before the notification is created.
 */
export interface PendingRecord {
  readonly receiver: string;
  readonly severity: Severity;
  /**
   * Offset of the event with which the problem last began to fail or became critical. Copied from
   * `Problem.severityOffset`.
   */
  readonly severityOffset: number;
  /**
   * Cluster time at which the notification became due. It is -1 if no notification was needed, because the
   * receiver had already been told that this check or node is failing.
   */
  readonly atClusterMs: number;
  readonly isNotified: boolean;
}

const flag = z.boolean();

const problem = z.object({
  node: text,
  service: text,
  serviceName: text,
  check: text,
  checkName: text,
  tags: list(text),
  datacenter: text,
  labels: texts,
  meta: texts,
  nodes: list(text).optional(),
  kind: z.enum(['check', 'node', 'service', 'server']),
  key: text,
  id: text,
  severity,
  status: text,
  output: text,
  resultCause: alertFields.resultCause,
  offset: number,
  severityOffset: number,
  sinceWallMs: number,
  criticalSinceWallMs: number.nullable(),
  failingMs: number,
  criticalMs: number,
  earlierMs: number,
  healthyMs: number.optional(),
  reopenedWallMs: number.optional(),
  improvedOffset: number.optional(),
  downOffset: number.optional(),
  paused: z.enum(['', 'deregistered', 'left', 'pending']),
  isStarting: flag,
  startPeriodUntilWallMs: number.nullable(),
  isMarked: flag,
  causes: list(text),
  ended: z.object({ atWallMs: number, status: text, output: text }).nullable(),
} satisfies ShapeOf<Omit<Problem, 'site' | 'isFlapping' | 'isPassing'>>);

const due = z.object({
  receiver: text,
  severity,
  severityOffset: number,
  atClusterMs: number,
  isNotified: flag,
} satisfies ShapeOf<PendingRecord>);

const status = z.enum(['critical', 'warning', 'passing']);

export const problemRecord = z.object({
  announced: z
    .object({ status, suppressed: text, serviceName: text, earlierMs: number, offset: number })
    .nullable(),
  severity: severity.nullable(),
  suppressedBy: text.nullable() as z.ZodType<ProblemRecord['suppressedBy']>,
  isAcknowledged: flag,
  limited: list(z.object({ receiver: text, releasedClusterMs: number.nullable() })).optional(),
  releasedClusterMs: number.nullable(),
  earlierReleaseClusterMs: number.optional(),
  parent: text,
  maintenance: text.optional(),
  due: list(due),
  ended: problem.nullable(),
  warning: z
    .object({ findings, sinceClusterMs: number, acknowledgedFindings: findings.optional() })
    .optional(),
  receivers: list(text).optional(),
} satisfies ShapeOf<ProblemRecord>);
