/**
 * The fields of an event, in the order in which they are written. The types, the validation, the published
 * JSON Schema and the fields of filters are derived from these tables. They are plain data, because client
 * agents must not load zod, and the client library is published without it.
 */
import { absenceReasons } from './absence.ts';
import { eventCauses, eventKinds } from './constants.ts';

export type Json = string | number | boolean | null | Json[] | { [key: string]: Json };

interface NamedTypes {
  string: string;
  /** RFC 3339 in UTC with milliseconds, such as `2026-11-22T03:12:00.000Z`, or empty. */
  timestamp: string;
  number: number;
  count: number;
  offset: number;
  version: 1;
  bool: boolean;
  strings: string[];
  /** A list that the event shares with a row of the catalog. */
  sharedStrings: readonly string[];
  texts: Record<string, string>;
  evidence: Json;
}
export type TypeName = keyof NamedTypes;

export interface Field {
  readonly type:
    | TypeName
    | { readonly oneOf: readonly string[] }
    | { readonly listOf: FieldTable }
    | { readonly mapOf: FieldTable };
  readonly isOptional?: true;
  readonly description: string;
}
export type FieldTable = Readonly<Record<string, Field>>;

export type ValueOf<Type> = Type extends TypeName
  ? NamedTypes[Type]
  : Type extends { oneOf: readonly (infer Value)[] }
    ? Value
    : Type extends { listOf: infer Table extends FieldTable }
      ? ObjectOf<Table>[]
      : Type extends { mapOf: infer Table extends FieldTable }
        ? ObjectOf<Table>
        : never;

type Merged<Type> = { [Key in keyof Type]: Type[Key] };

/** The type of an object with the fields of a table. */
export type ObjectOf<Table extends FieldTable> = Merged<
  {
    -readonly [Key in keyof Table as Table[Key] extends { isOptional: true } ? never : Key]: ValueOf<
      Table[Key]['type']
    >;
  } & {
    -readonly [Key in keyof Table as Table[Key] extends { isOptional: true } ? Key : never]?: ValueOf<
      Table[Key]['type']
    >;
  }
>;

const scopeFields = {
  Site: { type: 'string', isOptional: true, description: 'The site of the node, if it has one.' },
  Tags: { type: 'sharedStrings', isOptional: true, description: 'The tags of the service, if it has any.' },
  Labels: { type: 'texts', isOptional: true, description: 'The labels of the check, if it has any.' },
} as const satisfies FieldTable;
/** What filters select a node, service or check by, besides its names and its status. */
export type Scope = ObjectOf<typeof scopeFields>;

const estimateFields = {
  Earliest: { type: 'timestamp', description: 'The change did not happen before this time.' },
  Latest: { type: 'timestamp', description: 'The change had happened by this time.' },
} as const satisfies FieldTable;

/** A field that is not optional is `""`, `0` or `null` where it does not apply. */
export const healthEventFields = {
  Schema: { type: 'version', description: 'Version of this record format.' },
  Offset: {
    type: 'offset',
    description:
      'Position of the event in the log, the same on all servers. Each offset is one higher than the previous one, unless the offsets have jumped ahead, for example after a snapshot was restored. Offsets can have 14 digits, so store them as 64-bit integers.',
  },
  Time: {
    type: 'timestamp',
    description:
      'When the servers wrote the event, in UTC. If the clocks of the servers are set back, a later event can have an earlier time, so sort events by `Offset`.',
  },
  ObservedAt: {
    type: 'timestamp',
    description:
      'When the change really happened, in UTC. This can be earlier than `Time`, for example if the agent could not reach a server. Empty if the event has no such separate time.',
  },
  Kind: { type: { oneOf: eventKinds }, description: 'The kind of the event, such as `node.failed`.' },
  Node: { type: 'string', description: 'Name of the node. Empty if the event is not about a node.' },
  Service: {
    type: 'string',
    description:
      'Id of the service instance. In `service.changed` and `service.retired`, the name of the service. Otherwise empty.',
  },
  ServiceName: {
    type: 'string',
    description:
      'Name that the service had at the time of the event. Empty if the event is not about a service.',
  },
  Check: { type: 'string', description: 'Id of the check. Empty if the event is not about a check.' },
  From: {
    type: 'string',
    description:
      'The previous state of the node, or the previous status of the check or service. Empty if there was none, as for a new check.',
  },
  To: {
    type: 'string',
    description:
      'The new state of the node (alive, failed, left), or the new status of the check or service (pending, passing, warning, critical, stale). Empty if the node, check or service was removed. In a `problem.*` or `alert.*` event, it is the severity of the problem (warning, critical), or passing when the problem has ended.',
  },
  Output: {
    type: 'string',
    description:
      'For a check, the output of the run that changed its status. A long output is shortened, and the text says so. For a node, a sentence that says why the node has failed, or why it was gone. For a problem, a sentence that describes the problem.',
  },
  Cause: {
    type: { oneOf: eventCauses },
    description: 'What caused the event, such as `probe` or `operator`.',
  },
  Evidence: {
    type: 'evidence',
    description:
      'Details that depend on the kind, or null. `node.failed` and `node.evidence` say why the node was declared failed; `node.recovered` and `node.joined` may say why it was gone.',
  },
  Ref: {
    type: 'count',
    description:
      'Offset of an earlier event to which this event belongs, or 0. For example, a `problem.resolved` refers to its `problem.opened`.',
  },
  Life: {
    type: 'count',
    description:
      'A counter that is 1 when the node first joins, and rises by one each time the node returns after it has failed or left. It is 0 if the event is not about a node.',
  },
  Revision: {
    type: 'count',
    description:
      'If an agent has reported the change: the number of that change in the journal of the agent, which is its queue of changes for the servers. Otherwise 0.',
  },
  Suppressed: {
    type: 'string',
    isOptional: true,
    description:
      'Why no notification is sent for this problem: "maintenance: REASON", "silence: REASON (WHO)" or, for a problem whose dependency is down (an entry of `depends_on`, or the host of a check), "parent: REASON". The `problem.*` and `alert.*` events always have this key, with "" if nothing suppresses the problem. In other events it is missing when it does not apply.',
  },
  Title: {
    type: 'string',
    isOptional: true,
    description:
      'Only in the `alert.*` events: one line for a person, such as "Shop is down: 502 Bad Gateway". It is the title that a receiver gets for the same step, without `notify.templates`. Old stored events may lack it.',
  },
  Scope: {
    type: { mapOf: scopeFields },
    isOptional: true,
    description:
      'The site, tags and labels at the time of the event, by which the filters `site`, `tag` and `label` select it. Every event of a node has it, except `problem.*` and `alert.*`, which have these keys in `Evidence`. Old stored events lack it, and are selected by the current catalog.',
  },
  ScopeBefore: {
    type: { mapOf: scopeFields },
    isOptional: true,
    description: 'Only in an event that reports a change of `Scope`: its previous value.',
  },
  Estimate: {
    type: { mapOf: estimateFields },
    isOptional: true,
    description:
      'Present if `ObservedAt` is an estimate, because nobody saw the change: a host went down while the servers were down too. The change happened between `Earliest` and `Latest`.',
  },
  Unlisted: {
    type: 'bool',
    isOptional: true,
    description:
      'Present and true if a snapshot with your filter does not list the node, service or check after this event. For example, it is a check that has recovered, and you have selected the status `critical`.',
  },
} as const satisfies FieldTable;
export type HealthEvent = ObjectOf<typeof healthEventFields>;
export type EventKind = HealthEvent['Kind'];
export type EventCause = HealthEvent['Cause'];
/** An event without offset and time, which the event log adds. */
export type EventDraft = Omit<HealthEvent, 'Schema' | 'Offset' | 'Time'>;

const affectedFields = {
  Node: { type: 'string', description: 'Name of the node. Empty for a whole service.' },
  Service: { type: 'string', description: 'Id of the service instance.' },
  ServiceName: { type: 'string', description: 'Name of the service.' },
  Check: { type: 'string', description: 'Id of the check.' },
  Site: { type: 'string', description: 'The site of the node.' },
  Tags: { type: 'strings', description: 'The tags of the service.' },
  Labels: { type: 'texts', description: 'The labels of the check.' },
  Added: {
    type: 'number',
    isOptional: true,
    description: 'The offset at which the entry was added, if the alert was open by then.',
  },
} as const satisfies FieldTable;
/** A node, service or check for which an alert stands. */
export type Affected = ObjectOf<typeof affectedFields>;

const earlierFields = {
  To: { type: 'string', description: 'The severity.' },
  Suppressed: { type: 'string', description: 'Why notifications were suppressed, or empty.' },
} as const satisfies FieldTable;

export const problemEvidenceFields = {
  ID: { type: 'string', description: 'The `ID` of the problem in `/v1/problems`.' },
  Kind: {
    type: { oneOf: ['check', 'node', 'service', 'server'] },
    description: 'Whether the problem is that of a check, a node, a whole service, or the servers.',
  },
  Since: {
    type: 'string',
    description:
      'When the problem began. This can be earlier than the event `problem.opened`, for example after a start period.',
  },
  Tags: { type: 'strings', description: 'For a check, the tags of its service.' },
  Labels: { type: 'texts', description: 'For a check, its labels.' },
  Services: {
    type: 'strings',
    isOptional: true,
    description:
      'Only in the alert of a host, or of a check of a host: the names of up to 100 services that lose an instance through this problem.',
  },
  Site: { type: 'string', isOptional: true, description: 'The site to which the node belongs, if any.' },
  Affects: {
    type: { listOf: affectedFields },
    isOptional: true,
    description:
      'Only in an alert: the other nodes, services and checks that this alert also reports, such as those that depend on a failed switch. A filter that selects one of these entries also selects the alert. An entry without names matches every filter.',
  },
  Earlier: {
    type: { listOf: earlierFields },
    isOptional: true,
    description:
      'Only after the problem has changed: up to eight combinations of `To` and `Suppressed` that it had before. With them, a filter that matched the beginning of the problem also gets its end.',
  },
} as const satisfies FieldTable;
/**
 * The `Evidence` of the `problem.*` and `alert.*` events. Except for `Earlier` and `Affects`, it is the same
 * in all events of one problem.
 */
export type ProblemEvidence = ObjectOf<typeof problemEvidenceFields>;

export const absenceEvidenceFields = {
  Absence: {
    type: { oneOf: absenceReasons },
    isOptional: true,
    description: 'Why the host was gone. Missing if that is not known for sure.',
  },
  AbsentMs: {
    type: 'number',
    isOptional: true,
    description: 'How long the host was really gone, in milliseconds.',
  },
  Rebooted: {
    type: 'bool',
    isOptional: true,
    description:
      'True if the host still answered after its agent had crashed or was killed, and has rebooted since. `Absence` is then missing, because none of its values fits.',
  },
  Signal: {
    type: 'string',
    isOptional: true,
    description:
      'The signal that ended a killed agent, such as `SIGKILL`. Present only if the agent runs under systemd.',
  },
  OutOfMemory: {
    type: 'bool',
    isOptional: true,
    description:
      'True if the agent was killed because memory ran out. Present only if the agent runs under systemd.',
  },
} as const satisfies FieldTable;
/** The `Evidence` of a host that returns. A key is missing when its value is not known for sure. */
export type AbsenceEvidence = ObjectOf<typeof absenceEvidenceFields>;
