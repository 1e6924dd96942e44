/**
 * Schemas of the notification state that is saved in Raft, as listed in `records.ts`. The size limits are
 * generous, because only the leader writes this state and its writes must never be refused.
 */

import * as z from 'zod';
import type { ShapeOf } from '../../../proto/schema/bounded.ts';
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import type { Times } from '../../state/fsm/move-times.ts';
import type { SubscriberUpdate } from '../../state/fsm/notify/subscriber-updates.ts';
import {
  alertFields,
  findings,
  number,
  type recordTimes,
  text,
  texts,
  writtenIncident,
} from '../../state/fsm/notify/table.ts';
import { type Alert, notificationKinds } from '../notification.ts';
import type { Flap, PendingRecord, ProblemRecord } from './problem-records.ts';
import type {
  FailedNotification,
  Position,
  QueuedNotification,
  ReceiverRecord,
  RecentNotification,
} from './records.ts';

const flag = z.boolean();
const list = <Item extends z.ZodType>(item: Item) => z.array(item).max(1_000_000);
const severity = z.enum(['critical', 'warning']);

const alert = z.object({ ...alertFields, criticalMs: number.optional() } satisfies ShapeOf<Alert>);

const content = { severity: z.enum(['critical', 'warning', 'info']), alerts: list(alert), total: number };
const queued = z.object({
  sequence: number,
  receiver: text,
  incident: text,
  lane: text,
  epoch: number.optional(),
  number,
  kind: z.enum(notificationKinds),
  ...content,
  note: text.optional(),
  context: text.optional(),
  open: z.object(content).optional(),
  hasNoAckLink: flag.optional(),
  createdWallMs: number,
} satisfies ShapeOf<QueuedNotification>);

const recent = z.object({
  atWallMs: number,
  receiver: text,
  incident: text,
  number,
  kind: text,
  title: text,
  result: z.enum(['delivered', 'failed']),
  detail: text,
  sequence: number,
} satisfies ShapeOf<RecentNotification>);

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

export const subscriberUpdate = z.object({
  name: text,
  subject: z
    .object({
      Node: text,
      Service: text,
      ServiceName: text,
      Check: text,
      Evidence: z.object({
        ID: text,
        Kind: problem.shape.kind,
        Since: text,
        Tags: list(text),
        Labels: texts,
        Services: list(text).exactOptional(),
        Affects: list(
          z.object({
            Node: text,
            Service: text,
            ServiceName: text,
            Check: text,
            Site: text,
            Tags: list(text),
            Labels: texts,
          }),
        ).exactOptional(),
      }),
    })
    .nullable(),
  To: status,
  Output: text,
  Suppressed: text,
  ObservedAt: text,
  Title: text.optional(),
} satisfies ShapeOf<SubscriberUpdate>);

const problemRecord = z.object({
  announced: z
    .object({ status, suppressed: text, serviceName: text, earlierMs: number, offset: number })
    .nullable(),
  severity: severity.nullable(),
  suppressedBy: text.nullable() as z.ZodType<ProblemRecord['suppressedBy']>,
  isAcknowledged: flag,
  limited: list(z.object({ receiver: text, releasedClusterMs: number.nullable() })).optional(),
  releasedClusterMs: number.nullable(),
  parent: text,
  maintenance: text.optional(),
  due: list(due),
  ended: problem.nullable(),
  warning: z
    .object({ findings, sinceClusterMs: number, acknowledgedFindings: findings.optional() })
    .optional(),
  receivers: list(text).optional(),
} satisfies ShapeOf<ProblemRecord>);

const position = z.object({
  offset: number,
  sequence: number,
  lossOffset: number.optional(),
} satisfies ShapeOf<Position>);
const flap = z.object({
  atClusterMs: number,
  samples: number,
  flapping: flag,
  periods: list(z.object({ fromClusterMs: number, lengthMs: number, expiresClusterMs: number })).optional(),
} satisfies ShapeOf<Flap>);
const failed = z.object({
  notice: queued,
  result: recent,
  isPartlyAccepted: z.literal(true).optional(),
} satisfies ShapeOf<FailedNotification>);
const receiver = z.object({
  delivered: number,
  failed: number,
  destination: text,
  isRemoved: z.boolean().optional(),
  getsDefaults: flag.optional(),
} satisfies ShapeOf<ReceiverRecord>);

export const recordKey = text;

/** The most frequent records come first, because the schemas are tried in this order. */
const values = {
  progress: problemRecord,
  flap,
  incident: writtenIncident,
  position,
  notice: queued,
  failed,
  recent,
  receiver,
};

type MovedRecord = z.infer<(typeof values)[Exclude<keyof typeof values, 'notice' | 'failed'>]>;
/** Fails to compile if `recordTimes` lacks a time of these records, or has a field that they lack. */
true satisfies typeof recordTimes extends Times<MovedRecord>
  ? keyof typeof recordTimes extends keyof Times<MovedRecord>
    ? true
    : false
  : false;

/**
 * Schema of one entry of the saved notification state: a `[key, value]` pair in which the key's prefix
 * determines the type of the value.
 */
export const notifyRecord: z.ZodType<[string, unknown]> = z.union(
  Object.entries(values).map(([prefix, value]) => z.tuple([recordKey.startsWith(prefix), value])),
);
