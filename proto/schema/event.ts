/**
 * Schema of an event. The TypeScript types, the validation and the published JSON Schema are derived from it.
 * All keys but `Suppressed` and `Title` are always present; those that do not apply are `""`, `0` or `null`.
 */
import * as z from 'zod';
import { type AbsenceEvidence, absenceReasons } from './absence.ts';
import { eventCauses, eventKinds } from './constants.ts';
import { failureEvidence } from './failure.ts';

export const eventKind = z.enum(eventKinds);
export type EventKind = z.infer<typeof eventKind>;

export const eventCause = z.enum(eventCauses);
export type EventCause = z.infer<typeof eventCause>;

/** RFC 3339 in UTC with milliseconds: `2026-11-22T03:12:00.000Z`; `""` if it does not apply. */
const timestamp = z.string().regex(/^$|^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/);
const count = z.number().int().nonnegative();

/**
 * The schema of `AbsenceEvidence`. It is not in absence.ts, because client agents load that file and must not
 * load zod.
 */
export const absenceEvidence = z.strictObject({
  Absence: z
    .enum(absenceReasons)
    .exactOptional()
    .describe('Why the host was gone. Missing if that is not known for sure.'),
  AbsentMs: z.number().exactOptional().describe('How long the host was really gone, in milliseconds.'),
  Signal: z
    .string()
    .exactOptional()
    .describe(
      'The signal that ended a killed agent, such as `SIGKILL`. Present only if the agent runs under systemd.',
    ),
  OutOfMemory: z
    .boolean()
    .exactOptional()
    .describe(
      'True if the agent was killed because memory ran out. Present only if the agent runs under systemd.',
    ),
}) satisfies z.ZodType<AbsenceEvidence>;

const affected = z.strictObject({
  Node: z.string().describe('Name of the node. Empty for a whole service.'),
  Service: z.string().describe('Id of the service instance.'),
  ServiceName: z.string().describe('Name of the service.'),
  Check: z.string().describe('Id of the check.'),
  Site: z.string().describe('The site of the node.'),
  Tags: z.array(z.string()).describe('The tags of the service.'),
  Labels: z.record(z.string(), z.string()).describe('The labels of the check.'),
  Added: z
    .number()
    .exactOptional()
    .describe('The offset at which the entry was added, if the alert was open by then.'),
});
/** A node, service or check for which an alert stands. */
export type Affected = z.infer<typeof affected>;

/**
 * The `Evidence` of the `problem.*` and `alert.*` events. Except for `Earlier` and `Affects`, it is the same
 * in all events of one problem.
 */
const problemEvidence = z.strictObject({
  ID: z.string().describe('The `ID` of the problem in `/v1/problems`.'),
  Kind: z
    .enum(['check', 'node', 'service', 'server'])
    .describe('Whether the problem is that of a check, a node, a whole service, or the servers.'),
  Since: z
    .string()
    .describe(
      'When the problem began. This can be earlier than the event `problem.opened`, for example after a start period.',
    ),
  Tags: z.array(z.string()).describe('For a check, the tags of its service.'),
  Labels: z.record(z.string(), z.string()).describe('For a check, its labels.'),
  Services: z
    .array(z.string())
    .exactOptional()
    .describe(
      'Only in the alert of a host, or of a check of a host: the names of up to 100 services that lose an instance through this problem.',
    ),
  Site: z.string().exactOptional().describe('The site to which the node belongs, if any.'),
  Affects: z
    .array(affected)
    .exactOptional()
    .describe(
      'Only in an alert: what else it stands for. A filter that selects an entry selects the alert. An entry without names matches every filter.',
    ),
  Earlier: z
    .array(
      z.strictObject({
        To: z.string().describe('The severity.'),
        Suppressed: z.string().describe('The suppression.'),
      }),
    )
    .exactOptional()
    .describe('Only after a change: up to eight different states that the problem had before.'),
});
export type ProblemEvidence = z.infer<typeof problemEvidence>;

/**
 * `Evidence` may be any JSON. The union names the shapes that subscribers use most, so that the published
 * schemas describe them.
 */
const evidence: z.ZodType<z.core.util.JSONType> = z.union([
  failureEvidence.meta({ id: 'FailureEvidence', description: 'With `node.failed` and `node.evidence`.' }),
  absenceEvidence.meta({ id: 'AbsenceEvidence', description: 'With `node.recovered` and `node.joined`.' }),
  problemEvidence.meta({ id: 'ProblemEvidence', description: 'With the `problem.*` and `alert.*` events.' }),
  z.json(),
]);

export const healthEvent = z.strictObject({
  Schema: z.literal(1).describe('Version of this record format.'),
  Offset: z
    .number()
    .int()
    .positive()
    .describe(
      'Position of the event in the log, the same on all servers. Each offset is one higher than the previous one, unless the offsets have jumped ahead, for example after a snapshot was restored. Offsets can have 14 digits, so store them as 64-bit integers.',
    ),
  Time: timestamp.describe(
    'When the servers wrote the event, in UTC. If the clocks of the servers are set back, a later event can have an earlier time, so sort events by `Offset`.',
  ),
  ObservedAt: timestamp.describe(
    'When the change really happened, in UTC. This can be earlier than `Time`, for example if the agent could not reach a server. Empty if the event has no such separate time.',
  ),
  Kind: eventKind.describe('The kind of the event, such as `node.failed`.'),
  Node: z.string().describe('Name of the node. Empty if the event is not about a node.'),
  Service: z
    .string()
    .describe(
      'Id of the service instance. In `service.changed` and `service.retired`, the name of the service. Otherwise empty.',
    ),
  ServiceName: z
    .string()
    .describe(
      'Name that the service had at the time of the event. Empty if the event is not about a service.',
    ),
  Check: z.string().describe('Id of the check. Empty if the event is not about a check.'),
  From: z
    .string()
    .describe(
      'The previous state of the node, or the previous status of the check or service. Empty if there was none, as for a new check.',
    ),
  To: z
    .string()
    .describe(
      'The new state of the node (alive, failed, left), or the new status of the check or service (pending, passing, warning, critical, stale). Empty if the node, check or service was removed. In a `problem.*` or `alert.*` event, it is the severity of the problem (warning, critical), or passing when the problem has ended.',
    ),
  Output: z
    .string()
    .describe(
      'For a check, the output of the run that changed its status. A long output is shortened, and the text says so. For a node, a sentence that says why the node has failed, or why it was gone. For a problem, a sentence that describes the problem.',
    ),
  Cause: eventCause.describe('What caused the event, such as `probe` or `operator`.'),
  Evidence: evidence.describe(
    'Details that depend on the kind, or null. `node.failed` and `node.evidence` say why the node was declared failed; `node.recovered` and `node.joined` may say why it was gone.',
  ),
  Ref: count.describe(
    'Offset of an earlier event to which this event belongs, or 0. For example, a `problem.resolved` refers to its `problem.opened`.',
  ),
  Life: count.describe(
    'A counter that is 1 when the node first joins, and rises by one each time the node returns after it has failed or left. It is 0 if the event is not about a node.',
  ),
  Revision: count.describe(
    'If an agent has reported the change: the number of that change in the journal of the agent, which is its queue of changes for the servers. Otherwise 0.',
  ),
  Suppressed: z
    .string()
    .optional()
    .describe(
      'Why no notification is sent for this problem: "maintenance: REASON", "silence: REASON (WHO)" or, for a problem whose dependency is down (an entry of `depends_on`, or the host of a check), "parent: REASON". The `problem.*` and `alert.*` events always have this key, with "" if nothing suppresses the problem. In other events it is missing when it does not apply.',
    ),
  Title: z
    .string()
    .optional()
    .describe(
      'Only in the `alert.*` events: one line for a person, such as "Shop is down: 502 Bad Gateway". It is the title that a receiver gets for the same step, without `notify.templates`. Old stored events may lack it.',
    ),
});
export type HealthEvent = z.infer<typeof healthEvent>;

/** An event without offset and time, which the event log adds. */
export type EventDraft = Omit<HealthEvent, 'Schema' | 'Offset' | 'Time'>;

export const gapMessage = z.strictObject({
  Gap: z
    .strictObject({
      From: count.describe('First offset that is missing.'),
      To: count.describe(
        'Last offset that is missing. The stream continues after this offset. It is lower than `From` if the servers do not have the offset that you asked for, as after the restore of their disks.',
      ),
      Reason: z.string().describe('Why these events are missing.'),
    })
    .describe(
      'A range of offsets for which the stream cannot deliver events, for example because they were deleted as too old.',
    ),
});
export const positionMessage = z.strictObject({
  Position: count.describe(
    'The offset that the stream has reached: every event up to it was sent, or did not match the filter. The agent sends this record regularly, so that the client sees that the connection works.',
  ),
  Takeover: z
    .literal(true)
    .exactOptional()
    .describe('Only with the parameter `open`: the stream has just got the cursor, or has got it again.'),
});
export const errorMessage = z.strictObject({
  Error: z
    .strictObject({
      Code: z.string().describe('Error code, such as NO_LEADER.'),
      Message: z.string().describe('Text of the error.'),
    })
    .describe('The error that has ended the stream. No record follows it.'),
});

/**
 * A message in an event stream that is not an event: a gap in the log, the offset that the stream has
 * reached, or an error.
 */
export type StreamMessage = z.infer<typeof gapMessage | typeof positionMessage | typeof errorMessage>;

/** Any message in an event stream. Only events have an `Offset`, which tells them from the other messages. */
export const streamRecord = z.union([
  healthEvent.meta({ id: 'event' }),
  gapMessage.meta({ id: 'gap' }),
  positionMessage.meta({ id: 'position' }),
  errorMessage.meta({ id: 'error' }),
]);
export type StreamRecord = HealthEvent | StreamMessage;
