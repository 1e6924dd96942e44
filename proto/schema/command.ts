/**
 * Commands in the Raft log. Each has a kind and a version; a server that does not know the version stops with
 * an error instead of guessing. The leader sets both times, because the state machine must not read a clock.
 */
import { z } from 'zod';
import { policyInput, tokenInput } from './acl.ts';
import { checkRow, nodeRow, ownCheck, ownService, serviceRow } from './catalog.ts';
import { isCursorName } from './cursor-name.ts';
import { agentIdentity, journalRecord } from './journal.ts';
import { silenceDraft } from './notify/silence.ts';

const count = z.number().int().nonnegative();

export const cursorName = z.string().refine(isCursorName);

export const someBytes = z.custom<Uint8Array>((value) => value instanceof Uint8Array);
/** Chosen by the client that restores the snapshot. */
export const restoreId = z.string().min(1).max(256);

/** Settings of autopilot with Consul's meanings. */
export const autopilotConfig = z.object({
  /** Replace dead voters by new servers, and remove dead learners. */
  cleanupDeadServers: z.boolean(),
  /** A server without contact to the leader for this time is unhealthy. */
  lastContactThresholdMs: z.number().positive(),
  /** Number of log entries that a healthy server may be behind. */
  maxTrailingLogs: count,
  /** Autopilot never reduces the number of voters, so this has no effect. */
  minQuorum: count,
  /** A new server becomes a voter after it has been healthy for this time. */
  serverStabilizationTimeMs: z.number().nonnegative(),
});
export type AutopilotConfig = z.infer<typeof autopilotConfig>;

/** With `create`, the row must be new; otherwise it must exist. */
const aclCommands = [
  z.object({ kind: z.literal('acl.token.put'), v: z.literal(1), token: tokenInput, create: z.boolean() }),
  z.object({ kind: z.literal('acl.token.delete'), v: z.literal(1), accessorId: z.string().max(64) }),
  z.object({ kind: z.literal('acl.policy.put'), v: z.literal(1), policy: policyInput, create: z.boolean() }),
  z.object({ kind: z.literal('acl.policy.delete'), v: z.literal(1), id: z.string().max(64) }),
  /** Allowed once, and again if `resetIndex` is the index of the last bootstrap. */
  z.object({ kind: z.literal('acl.bootstrap'), v: z.literal(1), token: tokenInput, resetIndex: count }),
] as const;
/** What the RPC `acl.write` accepts. */
export const aclCommand = z.discriminatedUnion('kind', [...aclCommands]);
export type AclCommand = z.infer<typeof aclCommand>;

/** Command bodies by kind. `v` is the version of the body. */
export const commandBody = z.discriminatedUnion('kind', [
  /** Gossip has an alive member that the catalog does not contain, or contains as failed or left. */
  z.object({
    kind: z.literal('node.alive'),
    v: z.literal(1),
    identity: agentIdentity,
    incarnation: count,
  }),
  /** The member failed according to gossip. Has no effect if `life` is not that of the row. */
  z.object({
    kind: z.literal('node.failed'),
    v: z.literal(1),
    node: z.string(),
    life: count,
    evidence: z.json(),
    /**
     * When gossip detected it, if that was before there was a leader. Unix milliseconds of the leader's
     * clock.
     */
    observedMs: count.optional(),
  }),
  /**
   * The node was gone and has returned while there was no leader. Unix milliseconds of the leader's clock.
   */
  z.object({
    kind: z.literal('node.absence'),
    v: z.literal(1),
    node: z.string(),
    nodeId: z.string(),
    state: z.enum(['failed', 'left']),
    goneMs: count,
    returnedMs: count,
    evidence: z.json(),
  }),
  z.object({
    kind: z.literal('node.left'),
    v: z.literal(1),
    node: z.string(),
    life: count,
    cause: z.enum(['leave', 'operator']),
    /** As in `node.failed`. */
    observedMs: count.optional(),
  }),
  z.object({ kind: z.literal('node.reap'), v: z.literal(1), node: z.string(), life: count }),
  /** Evidence that arrived after `node.failed`. */
  z.object({
    kind: z.literal('node.evidence'),
    v: z.literal(1),
    node: z.string(),
    life: count,
    evidence: z.json(),
  }),
  /** Journal records of one agent, in order. */
  z.object({
    kind: z.literal('journal'),
    v: z.literal(1),
    identity: agentIdentity,
    journalId: z.string().min(1),
    records: z.array(journalRecord),
  }),
  /** All rows of an agent, sent with an empty journal. Differences are corrected, with the cause `sync`. */
  z.object({
    kind: z.literal('sync'),
    v: z.literal(1),
    identity: agentIdentity,
    journalId: z.string().min(1),
    /**
     * Last journal revision when the rows were read. The command has no effect if the catalog has a later
     * one.
     */
    revision: count,
    services: z.array(ownService),
    checks: z.array(ownCheck),
  }),
  /** Consul's catalog/register, for external nodes. */
  z.object({
    kind: z.literal('catalog.register'),
    v: z.literal(1),
    node: nodeRow
      .pick({ name: true, id: true, address: true, datacenter: true, taggedAddresses: true, meta: true })
      .extend({ skipUpdate: z.boolean() }),
    service: serviceRow.omit({ node: true, createIndex: true, modifyIndex: true }).nullable(),
    checks: z.array(checkRow.omit({ lastChange: true, createIndex: true, modifyIndex: true })),
  }),
  z.object({
    kind: z.literal('catalog.deregister'),
    v: z.literal(1),
    node: z.string(),
    serviceId: z.string(),
    checkId: z.string(),
  }),
  /** Written by a new leader once per term. */
  z.object({
    kind: z.literal('leader.elected'),
    v: z.literal(1),
    node: z.string(),
    nodeId: z.string(),
    term: count,
    /** Start of the period without a leader, at the earliest. Unix milliseconds of the new leader's clock. */
    leaderlessSinceMs: count.optional(),
  }),
  /** Removes all events before this offset. */
  z.object({ kind: z.literal('events.trim'), v: z.literal(1), firstKept: z.number().int().positive() }),
  /** Skips these offsets: other servers may have used them for events that were lost. */
  z.object({
    kind: z.literal('events.skip'),
    v: z.literal(1),
    to: z.number().int().positive(),
    reason: z.string(),
  }),
  /** Bans a server that an operator removed, so that it cannot rejoin while it runs; or lifts the ban. */
  z.object({ kind: z.literal('server.ban'), v: z.literal(1), id: z.string().min(1), banned: z.boolean() }),
  /** With `ifIndex`, only if the configuration still has this index (0: it was never set). */
  z.object({
    kind: z.literal('autopilot.configure'),
    v: z.literal(1),
    config: autopilotConfig,
    ifIndex: count.nullable(),
  }),
  /** All servers support commands of this level. */
  z.object({ kind: z.literal('level.raise'), v: z.literal(1), level: z.number().int().positive() }),
  /** A subscriber has acknowledged everything up to `offset`. */
  z.object({ kind: z.literal('cursor.put'), v: z.literal(1), name: cursorName, offset: count }),
  z.object({ kind: z.literal('cursor.remove'), v: z.literal(1), name: cursorName }),
  /**
   * What the leader has notified and still has to notify, see `server/notify/records.ts`. The state machine only stores the records by
   * key.
   */
  z.object({
    kind: z.literal('notify.save'),
    v: z.literal(1),
    put: z.array(z.tuple([z.string().min(1), z.unknown()])),
    remove: z.array(z.string()),
  }),
  /** Restores a snapshot in chunks, numbered from 1. The last command replaces the catalog. */
  z.object({ kind: z.literal('restore.begin'), v: z.literal(1), id: restoreId }),
  z.object({
    kind: z.literal('restore.piece'),
    v: z.literal(1),
    id: restoreId,
    number: z.number().int().positive(),
    records: someBytes,
  }),
  z.object({
    kind: z.literal('restore.finish'),
    v: z.literal(1),
    id: restoreId,
    pieces: z.number().int().positive(),
  }),
  /** Adds a silence, or replaces the one with this id. */
  z.object({ kind: z.literal('silence.put'), v: z.literal(1), silence: silenceDraft }),
  z.object({ kind: z.literal('silence.remove'), v: z.literal(1), id: z.string() }),
  /** Acknowledges an incident, or a check or node if `incident` is ''. */
  z.object({
    kind: z.literal('notify.acknowledge'),
    v: z.literal(1),
    incident: z.string(),
    node: z.string(),
    check: z.string(),
    by: z.string(),
  }),
  /** A large share of a datacenter or tag has failed within `withinMs`. `members` are names of failing nodes. */
  z.object({
    kind: z.literal('outage.begin'),
    v: z.literal(1),
    scope: z.string(),
    members: z.array(z.string()),
    failing: count,
    total: count,
    withinMs: z.number().nonnegative(),
  }),
  z.object({
    kind: z.literal('outage.end'),
    v: z.literal(1),
    scope: z.string(),
    failing: count,
    total: count,
  }),
  /** Key of the links in notifications. Has no effect if there is one. */
  z.object({ kind: z.literal('notify.linkKey'), v: z.literal(1), key: z.string() }),
  ...aclCommands,
  /** The leader writes it instead of `acl.token.put`, which deletes expired tokens by the wall clock alone. */
  z.object({ kind: z.literal('acl.token.store'), v: z.literal(1), token: tokenInput, create: z.boolean() }),
]);
export type CommandBody = z.infer<typeof commandBody>;
export type CommandKind = CommandBody['kind'];

export interface Command {
  /** Leader's wall clock in Unix milliseconds, for display. May decrease from one command to the next. */
  readonly timeMs: number;
  /** Elapsed time of the cluster in milliseconds, for all deadlines (`server/fsm/elapsed-time.ts`). */
  readonly elapsedMs: number;
  /** Client and idempotency key of an HTTP write. Results are kept for a limited time. */
  readonly idempotencyKey: { readonly client: string; readonly key: string } | null;
  /**
   * Ids of the recurring silences that apply at this time; missing when there are none. Only the leader computes them, because servers may
   * have different time zone data.
   */
  readonly recurringSilences?: readonly string[];
  readonly body: CommandBody;
}
