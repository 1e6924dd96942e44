/** The types of events, for programs that use the client. docs/reference/events.md explains each field. */
import type {
  AbsenceEvidence,
  HealthEvent as AnyEvent,
  EventCause,
  EventKind,
  Json,
  ProblemEvidence,
} from '../../../proto/schema/event-fields.ts';

export type { AbsenceEvidence, EventCause, EventKind, ProblemEvidence };

/** Why a host was declared failed. */
export type FailureEvidence = { [key: string]: Json } & {
  Reason: 'timeout' | 'refused' | 'error' | 'replaced' | 'unknown';
  Detail: string;
  Address: string;
  DeclaredBy: string;
  Witnesses: string[];
};

type EvidenceOf<Kind> = Kind extends `${'alert' | 'problem'}.${string}`
  ? ProblemEvidence
  : Kind extends 'node.failed' | 'node.evidence'
    ? FailureEvidence
    : Kind extends 'node.recovered' | 'node.joined'
      ? AbsenceEvidence | null
      : Json;

type Fields = Omit<AnyEvent, 'Offset' | 'Kind' | 'Evidence'>;

/** An event of the log. Comparing `Kind` narrows the type of `Evidence`. */
export type HealthEvent<Kind extends EventKind = EventKind> = Kind extends EventKind
  ? Fields & { Offset: number; Kind: Kind; Evidence: EvidenceOf<Kind> }
  : never;
export type ProblemEvent = HealthEvent<Extract<EventKind, `${'alert' | 'problem'}.${string}`>>;
/** The beginning, a change or the end of an alert. */
export type Alert = HealthEvent<Extract<EventKind, `alert.${string}`>> & { Title: string };
/** A change that an agent has received by gossip. `Omitted` counts the changes that were left out before it. */
export type LocalEvent = Fields & { Kind: EventKind; Evidence: Json; Omitted: number };
