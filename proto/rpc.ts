/**
 * RPC on port 8300: methods, parameters and results. One connection carries calls (one response),
 * messages (no response) and streams (many items) in both directions. `proto/rpc/` has the frames and
 * the handshake. Values are encoded with `proto/codec.ts`.
 */

import type { DefaultPolicy } from './acl/authorizer.ts';
import type { RaftMessage, SnapshotMeta } from './raft.ts';
import type { AclPolicy, AclToken, PolicyRule, TokenInput } from './schema/acl.ts';
import type { CheckRow, NodeRow, OwnCheck, OwnService, ServiceRow } from './schema/catalog.ts';
import type { AclCommand, AutopilotConfig, CommandBody } from './schema/command.ts';
import type { StreamRecord } from './schema/event.ts';
import type { AgentIdentity, JournalRecord } from './schema/journal.ts';
import type { SilenceDraft, SilenceStatus } from './schema/notify/silence.ts';

/**
 * Consistency of a read: from a leader with a lease, from a leader confirmed by a quorum, or from any server.
 */
export type ReadMode = 'default' | 'consistent' | 'stale';

/**
 * Queries of the catalog. Services are selected by name, not by id; names of nodes and services ignore case if no
 * row has the exact name. `service` returns the instances of a service, their nodes and their checks; `instances` omits
 * the checks. `address` returns the nodes and services with this IP address, for PTR records. `all` returns the complete tables,
 * including nodes that have left. `withNodes` adds all nodes, for filters of services or checks by the fields of their node.
 */
export type CatalogQuery = { readonly withNodes?: boolean | undefined } & (
  | { readonly of: 'all' }
  | { readonly of: 'nodes' }
  | { readonly of: 'node'; readonly node: string }
  | { readonly of: 'address'; readonly address: string }
  | { readonly of: 'services' }
  | { readonly of: 'service'; readonly name: string }
  | { readonly of: 'instances'; readonly name: string }
  | { readonly of: 'checks' }
  | { readonly of: 'checksInState'; readonly states: readonly string[] }
  | { readonly of: 'nodeChecks'; readonly node: string }
  | { readonly of: 'serviceChecks'; readonly name: string }
);

/** Selected rows. Tables that the query does not use are empty. */
export interface CatalogRows {
  readonly nodes: readonly NodeRow[];
  readonly services: readonly ServiceRow[];
  readonly checks: readonly CheckRow[];
}

/** Metadata of a catalog read. */
export interface ReadMetadata {
  /** Consul's X-Consul-Index: index of the last change of the result, at least 1. */
  readonly index: number;
  /** Offset of the last event that the result includes. */
  readonly offset: number;
  readonly logId: string;
  readonly knownLeader: boolean;
  /** Milliseconds since the server last heard from the leader; 0 on the leader. */
  readonly lastContactMs: number;
}

/** Selects events. Empty lists and '' select all. */
export interface EventFilter {
  readonly kinds: readonly string[];
  readonly nodes: readonly string[];
  readonly services: readonly string[];
  readonly checks: readonly string[];
  readonly statuses: readonly string[];
  readonly tags: readonly string[];
  /** `NAME=VALUE`; missing in requests of early versions. */
  readonly labels?: readonly string[];
  /** Expression in Consul's filter language. */
  readonly expression: string;
}

/** The acknowledged offset of a named subscriber. */
export interface CursorStatus {
  readonly name: string;
  /** Everything up to this offset is acknowledged. */
  readonly offset: number;
  /** Number of events after it. */
  readonly lag: number;
  /** Whether a subscriber is reading with it. */
  readonly taken: boolean;
}

/** Query for the history of a check, or of the node if `check` is ''. */
export interface HistoryQuery {
  readonly node: string;
  readonly check: string;
  /** Unix milliseconds. The event log may start later. */
  readonly sinceMs: number;
}

/** A period with one status or state. The latest one has no end. */
export interface HistorySpan {
  readonly status: string;
  readonly fromMs: number;
  readonly toMs: number | null;
  /** Offset of the event that started it; 0 if unknown. */
  readonly offset: number;
  /** Output of that event; '' in the older periods of a long response. */
  readonly output: string;
}

/**
 * A period without a leader, in Unix milliseconds. After a restart of all servers its start may be too early.
 */
export interface LeaderLossTime {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Availability of a service: `passing` if all its instances are healthy, `degraded` if some are, `critical` if none is, '' if unknown. */
export interface ServiceHistoryAnswer {
  /** The current availability, or `maintenance`. */
  readonly status: string;
  /** Oldest first. Each span ends where the next one begins. */
  readonly spans: ReadonlyArray<Pick<HistorySpan, 'status' | 'fromMs'>>;
  readonly untilMs: number;
}

export interface HistoryAnswer {
  /** Oldest first. */
  readonly spans: readonly HistorySpan[];
  /** Number of changes since `sinceMs`, including those whose periods were omitted. */
  readonly changes: number;
  /** Healthy time and known time, until `untilMs`. */
  readonly upMs: number;
  readonly knownMs: number;
  readonly untilMs: number;
  /** Start of the current status, even if before `sinceMs`; null if unknown. */
  readonly statusSinceMs: number | null;
  /** The log starts after `sinceMs`, or there were too many changes and the oldest were omitted. */
  readonly truncated: boolean;
  /**
   * For a node: periods without a leader, oldest first. A failure in such a period is recorded only if an
   * agent that detected it is still running afterwards.
   */
  readonly leaderless: readonly LeaderLossTime[];
  readonly offset: number;
  readonly logId: string;
}

export interface ServerStatus {
  /** RPC address of the leader, or '' if unknown. */
  readonly leader: string;
  readonly leaderName: string;
  /** RPC addresses of the voters. */
  readonly peers: readonly string[];
  readonly clusterId: string;
  readonly logId: string;
  readonly term: number;
  readonly role: string;
  readonly commit: number;
  readonly applied: number;
  readonly firstOffset: number;
  readonly lastOffset: number;
  /**
   * Ranges of offsets without an event, inclusive, oldest first: trimmed events and gaps. Missing if the
   * server has no event log.
   */
  readonly gaps?: ReadonlyArray<{ readonly from: number; readonly to: number }>;
}

/** A server in the Raft configuration. */
export interface ServerEntry {
  readonly id: string;
  /** '' if the catalog does not contain it. */
  readonly node: string;
  readonly address: string;
  readonly leader: boolean;
  readonly voter: boolean;
}

export interface ServersHealth {
  /** Number of voters that may fail before writes stop. */
  readonly failureTolerance: number;
  readonly servers: ReadonlyArray<
    ServerEntry & {
      /** State of the member in gossip. */
      readonly state: string;
      readonly healthy: boolean;
      /** Milliseconds since the leader last heard from it; -1 if never. */
      readonly lastContactMs: number;
      readonly lastIndex: number;
      /** When `healthy` last changed, Unix milliseconds of the leader's clock. */
      readonly stableSinceMs: number;
    }
  >;
  readonly term: number;
}

/** Exchanged by servers before they have a leader, to bootstrap a cluster. */
export interface BootstrapStatus {
  readonly nodeId: string;
  readonly name: string;
  readonly address: string;
  readonly datacenter: string;
  readonly expect: number;
  /** '' while the data directory is empty. */
  readonly clusterId: string;
  /**
   * Sorted node ids of the living servers with the same datacenter and `bootstrap_expect`, including this
   * one.
   */
  readonly sees: readonly string[];
  /**
   * False for a minute after it has left the Raft configuration: it is about to stop and must not be added
   * again.
   */
  readonly joins: boolean;
  /** Highest command level that it supports (`commandLevel`). */
  readonly level: number;
  /** Its Raft log is corrupt: it neither votes nor acknowledges entries until the leader has restored it. */
  readonly damaged: boolean;
}

export interface ClusterIdentity {
  readonly clusterId: string;
  readonly logId: string;
  /** Node id and RPC address of each initial voter. */
  readonly voters: ReadonlyArray<{ readonly id: string; readonly address: string }>;
  /** Ids that the cluster had before each recovery from a lost quorum. Agents may still use them. */
  readonly formerly?: readonly string[] | undefined;
}

/** Sent by an agent that starts, to find another running agent with the same node id. */
export interface NodeIdClaim {
  readonly nodeId: string;
  /** Name and advertised address of the agent, for log messages. */
  readonly node: string;
  readonly address: string;
  /** Random id of the process. The same node id with another instance is another process. */
  readonly instance: string;
  /** How long the process has been running, in milliseconds. */
  readonly runningMs: number;
}

/** The agent that keeps the node id, for log messages. */
export interface NodeIdHolder {
  readonly node: string;
  readonly address: string;
}

/** Idempotency key of an HTTP write. */
export interface IdempotencyKey {
  readonly client: string;
  readonly key: string;
}

/**
 * A member that failed or left and returned, according to gossip. Times are relative to the call, because the
 * clocks of hosts differ.
 */
export interface NodeAbsence {
  readonly node: string;
  readonly nodeId: string;
  /** Whether it failed or left. */
  readonly state: 'failed' | 'left';
  readonly goneAgoMs: number;
  readonly returnedAgoMs: number;
  /** Evidence of the failure; null if another agent detected it, or if the node left. */
  readonly evidence: unknown;
}

/** What a check has measured over time. */
export interface ValueSeries {
  /** Name of the metric in the output of the check; '' for the time that a run took. */
  readonly name: string;
  readonly unit: string;
  /** Thresholds as in the performance data of Nagios plugins; '' if there are none. */
  readonly warning: string;
  readonly critical: string;
  /** From the finest to the coarsest resolution. */
  readonly periods: ReadonlyArray<{
    readonly stepMs: number;
    /** Start of the step in Unix milliseconds, then the lowest, the mean and the highest value. */
    readonly points: ReadonlyArray<readonly [atMs: number, low: number, mean: number, high: number]>;
  }>;
}

/** How the leader gets on with telling one receiver. */
export interface ReceiverStatus {
  readonly name: string;
  /** Notifications since the receiver was first configured. */
  readonly delivered: number;
  readonly failed: number;
  /** Notifications that are not delivered yet. */
  readonly waiting: number;
  /** Unix milliseconds of the oldest of them; null if none waits. */
  readonly oldestMs: number | null;
  /** Incidents that were sent to the receiver and are not resolved yet. */
  readonly openIncidents: number;
  /** False after several failures without a success. */
  readonly reachable: boolean;
  /** Why the last attempt failed; '' after a success. */
  readonly lastError: string;
}

/** A notification that was delivered or given up. */
export interface NotificationResult {
  /** Unix milliseconds of the result. */
  readonly atMs: number;
  readonly receiver: string;
  readonly incident: string;
  /** 1, 2, 3 … within the incident. */
  readonly number: number;
  /** `firing`, `repeat`, `resolved` … */
  readonly kind: string;
  readonly title: string;
  readonly result: 'delivered' | 'failed';
  /** Answer of the receiver, or why it failed. */
  readonly detail: string;
}

export interface NotifyStatus {
  /** False if the leader has no receivers in its configuration. */
  readonly configured: boolean;
  /** Number of events that were not looked at yet. */
  readonly lag: number;
  readonly receivers: readonly ReceiverStatus[];
  /** The last 100, newest first. */
  readonly recent: readonly NotificationResult[];
}

/** The rights of a token. */
export interface ResolvedToken {
  readonly accessorId: string;
  readonly rules: readonly PolicyRule[];
  /** Equal for tokens with equal rules. */
  readonly rightsKey: string;
  readonly defaultPolicy: DefaultPolicy;
  /** Unix milliseconds; null: never. */
  readonly expiresMs: number | null;
}

/** Calls with one response. */
export interface RpcCalls {
  'catalog.query': {
    params: { query: CatalogQuery; mode: ReadMode; maxStaleMs: number | null };
    answer: ReadMetadata & { rows: CatalogRows };
  };
  /**
   * Writes for external nodes (`catalog.register`, `catalog.deregister`) and operator commands (`node.left`,
   * `node.reap`).
   */
  'catalog.write': {
    params: { body: CommandBody; idempotencyKey: IdempotencyKey | null };
    answer: { index: number; offset: number };
  };
  /** `signature`: that of a link in a notification; null if the access was checked already. */
  'notify.acknowledge': {
    params: { incident: string; node: string; check: string; by: string; signature: string | null };
    answer: Record<string, never>;
  };
  /** Outages of many hosts that last now (`server/notify/suppression/outage-guard.ts`). Rejects with NO_LEADER while there is none. */
  'outage.list': { params: Record<string, never>; answer: { scopes: readonly string[] } };
  /** Returns the silence and how many nodes and checks it applies to now. */
  'silence.put': {
    params: { silence: SilenceDraft };
    answer: { silence: SilenceStatus; nodes: number; checks: number };
  };
  /** Rejects with NOT_FOUND. */
  'silence.remove': { params: { id: string }; answer: Record<string, never> };
  'silence.list': { params: Record<string, never>; answer: { silences: readonly SilenceStatus[] } };
  /**
   * Absences that an agent detected while there was no leader. The leader writes those that are not in the
   * event log yet.
   */
  'gossip.absences': { params: { absences: readonly NodeAbsence[] }; answer: Record<string, never> };
  /** Returns the last revision of this journal that the catalog contains. */
  'journal.deliver': {
    params: { identity: AgentIdentity; journalId: string; records: readonly JournalRecord[] };
    answer: { revision: number };
  };
  /**
   * Compares the catalog with a digest of the agent's rows (`rows-digest.ts`) and with the journal revision.
   */
  'journal.digest': {
    params: { identity: AgentIdentity; journalId: string; revision: number; digest: string };
    answer: { same: boolean };
  };
  /** Sends all rows after the digests differed. The leader corrects the catalog with one Raft entry. */
  'journal.compare': {
    params: {
      identity: AgentIdentity;
      journalId: string;
      revision: number;
      services: readonly OwnService[];
      checks: readonly OwnCheck[];
    };
    /** `repairs` is the number of corrected rows, `revision` the last applied revision of the journal. */
    answer: { repairs: number; revision: number };
  };
  /**
   * Latest output of checks, which only their agent has. The server that is connected to the agent asks it.
   * Unknown checks are omitted, and so is output beyond the size limit.
   */
  'agent.output': {
    params: { node: string; checks: readonly string[] };
    answer: { outputs: Readonly<Record<string, { readonly output: string; readonly atMs: number }>> };
  };
  /** What a check has measured within the last day, from the agent that runs it. Otherwise as `agent.output`. */
  'agent.values': {
    params: { node: string; check: string };
    answer: { values: readonly ValueSeries[] };
  };
  /** Runs a check now. Rejects with BAD_REQUEST if it has no runs of its own, such as a TTL check. Otherwise as `agent.output`. */
  'agent.run': {
    params: { node: string; check: string };
    answer: { from: string; to: string; output: string; durationMs: number };
  };
  /** Turns the maintenance mode of a node, or of a service on it, on or off. Otherwise as `agent.output`. */
  'agent.maintenance': {
    params: {
      node: string /** Service id, or '' for the node. */;
      service: string;
      enable: boolean;
      reason: string;
    };
    answer: Record<string, never>;
  };
  /**
   * Sent by an agent that starts. The server forwards it to all connected processes with that node id and,
   * unless `forwarded` is set, to the other servers. Returns the process that keeps the node id, so that the
   * new agent must take another one; null if the new agent may keep it.
   */
  'node.claim': {
    params: { claim: NodeIdClaim; forwarded: boolean };
    answer: { holder: NodeIdHolder | null };
  };
  status: { params: Record<string, never>; answer: ServerStatus };
  'bootstrap.status': { params: Record<string, never>; answer: BootstrapStatus };
  /** Bootstraps a server with an empty data directory. Returns its cluster id. */
  'bootstrap.take': { params: ClusterIdentity; answer: { clusterId: string } };
  /**
   * Resets a server with a corrupt log after it was removed from the Raft configuration. It then joins like a
   * new server. Rejects with BAD_REQUEST if its log is intact.
   */
  'server.refill': { params: ClusterIdentity; answer: Record<string, never> };
  /** Fetches a chunk of a snapshot; `bytes` is empty at the end. */
  'snapshot.read': {
    params: { meta: SnapshotMeta; position: number };
    answer: { bytes: Uint8Array; size: number };
  };
  /**
   * One step of a restore. Chunks are numbered from 1, a step may be repeated, and only `finish` changes the
   * catalog. Rejects with NOT_FOUND if another restore has started, or if this one was idle for too long.
   */
  'snapshot.restore': {
    params:
      | { step: 'begin'; id: string }
      | { step: 'piece'; id: string; number: number; records: Uint8Array }
      | { step: 'finish'; id: string; pieces: number };
    answer: Record<string, never>;
  };
  /**
   * Acknowledges all events up to `offset`. Written to the Raft log at most once a second. Rejects with
   * OFFSET_FUTURE.
   */
  'cursor.acknowledge': { params: { name: string; offset: number }; answer: { offset: number } };
  'cursor.remove': { params: { name: string }; answer: Record<string, never> };
  'cursor.list': { params: Record<string, never>; answer: { cursors: readonly CursorStatus[] } };
  'notify.status': { params: Record<string, never>; answer: NotifyStatus };
  /** Notifications that could not be delivered, oldest first. */
  'notify.failed': {
    params: Record<string, never>;
    answer: { failed: readonly NotificationResult[] };
  };
  /** Sends them again. Returns their number. */
  'notify.retry': { params: Record<string, never>; answer: { count: number } };
  'events.history': { params: HistoryQuery; answer: HistoryAnswer };
  'events.serviceHistory': { params: { name: string; sinceMs: number }; answer: ServiceHistoryAnswer };
  /** This server leaves the Raft configuration (`rollcall leave`). Rejects with QUORUM. */
  'server.leave': { params: { nodeId: string }; answer: Record<string, never> };
  /** The Raft configuration according to the leader, or with `stale` according to any server. */
  'server.list': { params: { stale: boolean }; answer: { servers: readonly ServerEntry[] } };
  /** Health of the servers according to the leader. */
  'server.health': { params: Record<string, never>; answer: ServersHealth };
  /** Both indexes are 0 while the configuration was never set. */
  'autopilot.config': {
    params: Record<string, never>;
    answer: AutopilotConfig & { readonly createIndex: number; readonly modifyIndex: number };
  };
  /** Rejects with INDEX_CHANGED if the configuration has another index than `ifIndex`. */
  'autopilot.configure': {
    params: { config: AutopilotConfig; ifIndex: number | null };
    answer: Record<string, never>;
  };
  /**
   * Removes a server, given by id or address, from the Raft configuration. Rejects with NOT_FOUND, QUORUM, or
   * BUSY while another change is in progress.
   */
  'server.remove': { params: { id: string; address: string }; answer: Record<string, never> };
  /** Makes a learner that has caught up a voter at once. Rejects like `server.remove`. */
  'server.promote': { params: { id: string; address: string }; answer: Record<string, never> };
  /** `secret` '' is the anonymous token. Rejects with TOKEN_UNKNOWN. */
  'acl.resolve': { params: { secret: string }; answer: ResolvedToken };
  /** The token itself, and the policies that it has. Rejects with TOKEN_UNKNOWN. */
  'acl.self': {
    params: { secret: string };
    answer: {
      index: number;
      token: Omit<AclToken, 'secretHash'>;
      policies: ReadonlyArray<Omit<AclPolicy, 'parsedRules'>>;
    };
  };
  /** All tokens and policies according to the leader. */
  'acl.list': {
    params: Record<string, never>;
    answer: {
      index: number;
      tokens: ReadonlyArray<Omit<AclToken, 'secretHash'>>;
      policies: ReadonlyArray<Omit<AclPolicy, 'parsedRules'>>;
    };
  };
  'acl.write': { params: { command: AclCommand }; answer: Record<string, never> };
  /** Creates the first management token. Rejects with PERMISSION_DENIED when there was one before. */
  'acl.bootstrap': { params: { token: TokenInput }; answer: Record<string, never> };
  /** The leader's wall clock in Unix milliseconds. */
  'leader.time': { params: Record<string, never>; answer: { wallMs: number } };
  /** Transfers leadership to another voter (`''`: the one with the newest log) and waits until it leads. */
  'leader.transfer': { params: { to: string }; answer: Record<string, never> };
}

/** Messages without a response. */
export interface RpcMessages {
  'raft.messages': { messages: readonly RaftMessage[] };
  /** Evidence of a node failure, for the leader. */
  'gossip.evidence': { node: string; nodeId: string; incarnation: number; evidence: unknown };
}

/** Streams of many items. Either side can end them. */
export interface RpcStreams {
  /**
   * Returns the index of a query's result (`ReadMetadata.index`) whenever it is higher than `after` and than all
   * indexes before. A small result is included as `answer`. Ends with NO_LEADER when the server has lost the leader.
   */
  'catalog.indexes': {
    params: { query: CatalogQuery; after: number };
    item: { index: number; answer?: RpcCalls['catalog.query']['answer'] };
  };
  /** A snapshot of the current state from the leader, or with `stale` from any server. */
  'snapshot.save': {
    params: { stale: boolean };
    item: (ReadMetadata & { meta: SnapshotMeta; size: number; sha256: string }) | { bytes: Uint8Array };
  };
  'events.read': {
    /** `after` null: from now. Items are stream records in order; a server that is behind waits. */
    params: {
      after: number | null;
      logId: string;
      filter: EventFilter;
      /**
       * Name of a cursor. With `after` null the stream starts after its acknowledged offset; a new cursor starts now. One subscriber at a
       * time reads with a cursor: a second one waits until the first has disconnected or has not read anything for 10 s.
       */
      cursor?: string;
      /** Only events that the token of the call may read. */
      checksToken?: boolean;
      /** The subscriber acknowledges events. If it has not acknowledged what it got for 10 s, the next one may read. */
      confirms?: boolean;
    };
    item: StreamRecord;
  };
}

export type CallMethod = keyof RpcCalls;
export type MessageMethod = keyof RpcMessages;
export type StreamMethod = keyof RpcStreams;

export interface CallOptions {
  /** Default 10,000. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  /** Secret of the token with whose rights a server runs the call. Default: that of the agent. */
  readonly token?: string;
}

/** The client side of a connection, of the server pool, or of this process. */
export interface Rpc {
  /** Rejects with an `ExpectedError`; TIMEOUT after `timeoutMs` (default 10,000). */
  call<M extends CallMethod>(
    method: M,
    params: RpcCalls[M]['params'],
    options?: CallOptions,
  ): Promise<RpcCalls[M]['answer']>;
  /** Ends when the server ends the stream; throws an `ExpectedError` if the connection is lost. */
  stream<M extends StreamMethod>(
    method: M,
    params: RpcStreams[M]['params'],
    options?: Pick<CallOptions, 'signal' | 'token'>,
  ): AsyncIterable<RpcStreams[M]['item']>;
  /** Best effort: dropped if there is no connection. */
  send<M extends MessageMethod>(method: M, params: RpcMessages[M]): void;
}

/** Identity of the other side of a connection, verified by the handshake. */
export interface RpcPeer {
  readonly nodeId: string;
  readonly node: string;
  readonly kind: 'agent' | 'server';
  /** '' if it has no cluster yet. */
  readonly clusterId: string;
  /** See `ClusterIdentity`; only servers send it. */
  readonly formerly?: readonly string[];
  /** The agent in the process of the server. */
  readonly inProcess?: boolean;
  /** Of one call; see `CallOptions`. */
  readonly token?: string;
}

/** The server side: one function per method. Streams stop when `signal` aborts. */
export type RpcHandlers = {
  calls: {
    [M in CallMethod]: (params: RpcCalls[M]['params'], peer: RpcPeer) => Promise<RpcCalls[M]['answer']>;
  };
  messages: { [M in MessageMethod]: (params: RpcMessages[M], peer: RpcPeer) => void };
  streams: {
    [M in StreamMethod]: (
      params: RpcStreams[M]['params'],
      peer: RpcPeer,
      signal: AbortSignal,
    ) => AsyncIterable<RpcStreams[M]['item']>;
  };
};
