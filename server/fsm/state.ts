/** The replicated state. A snapshot contains all of it, and it is equal on all servers at the same index. */
import type { ServerId } from '../../proto/raft.ts';
import type { AclPolicy, AclToken } from '../../proto/schema/acl.ts';
import type { CheckRow, NodeRow, ServiceRow } from '../../proto/schema/catalog.ts';
import type { AutopilotConfig } from '../../proto/schema/command.ts';
import type { Silence } from '../../proto/schema/notify/silence.ts';
import { Catalog } from '../catalog/catalog.ts';
import type { SavedIndexes } from '../catalog/indexes.ts';
import type { Acknowledgement } from '../notify/suppression/acknowledgements.ts';
import { type AclState, emptyAclState } from './acl-state.ts';
import { IdempotencyKeys, type StoredResult } from './idempotency.ts';
import type { Gap } from './offset-gaps.ts';

/** Offsets of the event log. The events themselves are in `server/events/event-log.ts`. */
export interface EventCount {
  /** Identifies the event log to which the offsets belong. */
  logId: string;
  /** First offset that retention keeps. */
  first: number;
  /** 0 before the first event. */
  last: number;
  /** Ascending. Replaced as a whole, never changed in place. */
  gaps: readonly Gap[];
  /** Time of the newest command, Unix milliseconds. */
  timeMs: number;
  /** One event per hour, oldest first, to find events by age. Replaced as a whole, never changed in place. */
  hours: readonly HourMark[];
}

/** The event at `offset` was written at this time of the cluster. */
export interface HourMark {
  readonly offset: number;
  readonly elapsedMs: number;
}

export const hourMs = 60 * 60 * 1000;

/** A server of the committed Raft configuration. */
export interface KnownServer {
  /** `host:port` of its RPC. */
  readonly address: string;
  readonly voter: boolean;
}

export interface StoredAutopilotConfig {
  readonly config: AutopilotConfig;
  readonly createIndex: number;
  readonly modifyIndex: number;
}

/** How a node last failed or left. Late evidence refers to it, and the node is reaped some time after it. */
export interface NodeExit {
  readonly life: number;
  /** Offset of the `node.failed` or `node.left` event. */
  readonly offset: number;
  /** Time of the cluster in milliseconds. */
  readonly elapsedMs: number;
  /**
   * Unix milliseconds of this exit and earlier ones, newest first, so that an outage is not recorded twice when it is reported
   * late.
   */
  readonly endedMs: readonly number[];
}

/** `datacenter NAME` or `tag NAME`. */
export type OutageScope = string;

/** A large share of a datacenter or tag has failed at once; see `server/notify/suppression/outage-guard.ts`. */
export interface Outage {
  readonly scope: OutageScope;
  /** Unix milliseconds. */
  readonly startMs: number;
  /** Failures from this time on belong to it: `startMs` minus `withinMs`. */
  readonly sinceMs: number;
  /** Offset of its event. */
  readonly offset: number;
  /** At its start. */
  readonly failing: number;
  readonly total: number;
}

/** A snapshot that is being restored, see `restore.ts`. */
export interface PendingRestore {
  readonly id: string;
  /** Number of pieces received. */
  pieces: number;
  /** Time of the cluster at the newest piece, in milliseconds. */
  elapsedMs: number;
  readonly records: StateRecord[];
}

export interface State {
  catalog: Catalog;
  idempotencyKeys: IdempotencyKeys;
  /** Acknowledged offsets of subscribers, by name. */
  cursors: Map<string, number>;
  readonly servers: Map<ServerId, KnownServer>;
  /** By node name. */
  nodeExits: Map<string, NodeExit>;
  readonly events: EventCount;
  /** Servers that an operator removed; autopilot does not add them again. Oldest first. */
  readonly bannedServers: Set<ServerId>;
  /** Null while no operator has set it. */
  autopilot: StoredAutopilotConfig | null;
  readonly acl: AclState;
  /** Command level of the cluster; it never falls. */
  level: number;
  /** By `ackKey`, oldest first. */
  acknowledgements: Map<string, Acknowledgement>;
  /** Those that last now, by scope. */
  outages: Map<OutageScope, Outage>;
  /** Signs links in notifications; '' until a leader has created it. Must not be shown. */
  linkKey: string;
  /** By id, oldest first. Commands replace it as a whole. */
  silences: Map<string, Silence>;
  /** Notifications, by key; see `server/notify/records.ts`. Values are never changed in place. */
  notify: Map<string, unknown>;
  pendingRestore: PendingRestore | null;
  /** Id of the last completed restore; '' before the first. */
  lastRestoreId: string;
  /** Newest term with a `leader.elected` event. */
  electedTerm: number;
  /** Time of the cluster at the newest command, in milliseconds; it never falls. */
  elapsedMs: number;
  /** Index of the last applied entry. */
  index: number;
  term: number;
}

/** First record of a snapshot. */
export interface StateHead {
  readonly format: number;
  readonly index: number;
  readonly term: number;
  readonly electedTerm: number;
  readonly level: number;
  readonly elapsedMs: number;
  readonly events: EventCount;
  /** Missing in snapshots of early versions. */
  readonly indexFloor?: number;
}

/** One record of a snapshot: its kind, followed by its values. */
export type StateRecord =
  | readonly ['head', StateHead]
  | readonly ['node', NodeRow]
  | readonly ['service', ServiceRow]
  | readonly ['check', CheckRow]
  /** See `Indexes`. */
  | readonly ['index', ...SavedIndexes['topics'][number]]
  /** In snapshots of early versions; ignored. */
  | readonly ['serviceName', string, number]
  | readonly ['server', ServerId, KnownServer]
  | readonly ['ending', string, NodeExit]
  | readonly ['cursor', string, number]
  | readonly ['result', StoredResult]
  /** An unfinished restore; its records follow as `staged`. */
  | readonly ['restoring', Omit<PendingRestore, 'records'>]
  | readonly ['staged', StateRecord]
  | readonly ['restored', string]
  | readonly ['banned', ServerId]
  | readonly ['autopilot', StoredAutopilotConfig]
  | readonly ['silence', Silence]
  | readonly ['acknowledged', Acknowledgement]
  | readonly ['linkKey', string]
  | readonly ['outage', Outage]
  | readonly ['notify', string, unknown]
  | readonly ['acl', Pick<AclState, 'bootstrapIndex' | 'index'>]
  | readonly ['aclPolicy', AclPolicy]
  | readonly ['aclToken', AclToken];

export function emptyState(logId: string): State {
  return {
    catalog: new Catalog(),
    idempotencyKeys: new IdempotencyKeys(),
    cursors: new Map(),
    servers: new Map(),
    nodeExits: new Map(),
    events: { logId, first: 1, last: 0, gaps: [], timeMs: 0, hours: [] },
    bannedServers: new Set(),
    autopilot: null,
    acl: emptyAclState(),
    level: 1,
    silences: new Map(),
    acknowledgements: new Map(),
    linkKey: '',
    outages: new Map(),
    notify: new Map(),
    pendingRestore: null,
    lastRestoreId: '',
    electedTerm: 0,
    elapsedMs: 0,
    index: 0,
    term: 0,
  };
}
