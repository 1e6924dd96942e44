/**
 * The types of events, for programs that use the client. They repeat the schemas of `proto/schema/`, because
 * the client is published without zod. A test keeps both equal. docs/reference/events.md explains each field.
 */
import type { eventCauses, eventKinds } from '../../../proto/schema/constants.ts';

export type EventKind = (typeof eventKinds)[number];
export type EventCause = (typeof eventCauses)[number];
type Json = string | number | boolean | null | Json[] | { [key: string]: Json };
type Names = { Node: string; Service: string; ServiceName: string; Check: string };
type Marks = { Tags: string[]; Labels: Record<string, string> };

export type ProblemEvidence = Marks & {
  /** The same in the beginning, the changes and the end of a problem. */
  ID: string;
  Kind: 'check' | 'node' | 'service' | 'server';
  Since: string;
  Services?: string[];
  Site?: string;
  /** What else an alert stands for, such as the services of a failed host. */
  Affects?: (Names & Marks & { Site: string; Added?: number })[];
  Earlier?: { To: string; Suppressed: string }[];
};

/** Why a host was declared failed. */
export type FailureEvidence = { [key: string]: Json } & {
  Reason: 'timeout' | 'refused' | 'error' | 'replaced' | 'unknown';
  Detail: string;
  Address: string;
  DeclaredBy: string;
  Witnesses: string[];
};

/** Why a host was gone, and for how many milliseconds. */
export type AbsenceEvidence = { Absence?: string; AbsentMs?: number; Signal?: string; OutOfMemory?: boolean };

type EvidenceOf<Kind> = Kind extends `${'alert' | 'problem'}.${string}`
  ? ProblemEvidence
  : Kind extends 'node.failed' | 'node.evidence'
    ? FailureEvidence
    : Kind extends 'node.recovered' | 'node.joined'
      ? AbsenceEvidence | null
      : Json;

type Fields = Names & {
  Schema: 1;
  /** When the servers wrote the event, in RFC 3339. */
  Time: string;
  ObservedAt: string;
  From: string;
  /** The new status. For an alert, `warning` or `critical`, and `passing` at its end. */
  To: string;
  Output: string;
  Cause: EventCause;
  /** The offset of an earlier event to which this event belongs, or 0. */
  Ref: number;
  Life: number;
  Revision: number;
  Suppressed?: string;
  /** Only in alerts: one line for a person, such as "Shop is down: 502 Bad Gateway". */
  Title?: string;
};

/** An event of the log. Comparing `Kind` narrows the type of `Evidence`. */
export type HealthEvent<Kind extends EventKind = EventKind> = Kind extends EventKind
  ? Fields & { Offset: number; Kind: Kind; Evidence: EvidenceOf<Kind> }
  : never;
export type ProblemEvent = HealthEvent<Extract<EventKind, `${'alert' | 'problem'}.${string}`>>;
/** The beginning, a change or the end of an alert. */
export type Alert = HealthEvent<Extract<EventKind, `alert.${string}`>> & { Title: string };
/** A change that an agent has received by gossip. `Omitted` counts the changes that were left out before it. */
export type LocalEvent = Fields & { Kind: EventKind; Evidence: Json; Omitted: number };
