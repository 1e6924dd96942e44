/**
 * The Raft commands that agents send over RPC, and values that occur in commands. All commands are in
 * `server/state/fsm/`.
 */

import * as z from 'zod';
import { authMethodInput, bindingRuleInput, policyInput, roleInput, tokenInput } from './acl.ts';
import { boundedCheckId, boundedName, unixMs } from './bounded.ts';
import { checkRow, nodeRow, serviceRow } from './catalog.ts';
import { isCursorName } from './cursor-name.ts';

const count = z.number().int().nonnegative();

export const cursorName = boundedName.refine(isCursorName);

export const someBytes = z.custom<Uint8Array>((value) => value instanceof Uint8Array);
/** ID of a snapshot restore, chosen by the API client that requests the restore. */
export const restoreId = z.string().min(1).max(256);

/** Settings of autopilot with Consul's meanings. */
export const autopilotConfig = z.object({
  /** Replace dead voters by new servers, and remove dead learners. */
  cleanupDeadServers: z.boolean(),
  /** Autopilot considers a server unhealthy if it has had no contact with the leader for this long. */
  lastContactThresholdMs: z.number().positive(),
  /** Number of log entries that a healthy server may be behind. */
  maxTrailingLogs: count,
  /**
   * Consul's minimum number of voters. It has no effect here, because autopilot never reduces the number of
   * voters.
   */
  minQuorum: count,
  /** A new server becomes a voter after it has been healthy for this time. */
  serverStabilizationTimeMs: z.number().nonnegative(),
});
export type AutopilotConfig = z.infer<typeof autopilotConfig>;

/**
 * The commands that the RPC `acl.write` accepts. If `create` is true, the row must not exist yet, and
 * otherwise it must exist.
 */
export const aclCommand = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('acl.token.put'), token: tokenInput, create: z.boolean() }),
  z.object({ kind: z.literal('acl.token.delete'), accessorId: z.string().max(64) }),
  z.object({ kind: z.literal('acl.policy.put'), policy: policyInput, create: z.boolean() }),
  z.object({ kind: z.literal('acl.policy.delete'), id: z.string().max(64) }),
  z.object({ kind: z.literal('acl.role.put'), role: roleInput, create: z.boolean() }),
  z.object({ kind: z.literal('acl.role.delete'), id: z.string().max(64) }),
  z.object({ kind: z.literal('acl.authMethod.put'), method: authMethodInput }),
  z.object({ kind: z.literal('acl.authMethod.delete'), name: z.string().max(1_024) }),
  z.object({
    kind: z.literal('acl.bindingRule.put'),
    rule: bindingRuleInput,
    create: z.boolean(),
  }),
  z.object({ kind: z.literal('acl.bindingRule.delete'), id: z.string().max(64) }),
  /**
   * Bootstraps the ACL system. This is allowed only once, unless `resetIndex` equals the index of the last
   * bootstrap.
   */
  z.object({ kind: z.literal('acl.bootstrap'), token: tokenInput, resetIndex: count }),
]);
export type AclCommand = z.infer<typeof aclCommand>;

/** What the RPC `catalog.write` accepts. */
export const catalogCommand = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('node.left'),
    node: boundedName,
    life: count,
    cause: z.enum(['leave', 'operator']),
    /** Set if the servers were down, so that the enrolled agent may have crashed instead. */
    isUnconfirmed: z.boolean().optional(),
    /** When the node was seen to leave, in Unix milliseconds. */
    observedWallMs: unixMs.optional(),
  }),
  z.object({ kind: z.literal('node.reap'), node: boundedName, life: count }),
  /** Consul's catalog/register, for external nodes. */
  z.object({
    kind: z.literal('catalog.register'),
    node: nodeRow
      .pick({ name: true, id: true, address: true, datacenter: true, taggedAddresses: true, meta: true })
      .extend({ skipUpdate: z.boolean() }),
    service: serviceRow.omit({ node: true, createIndex: true, modifyIndex: true }).nullable(),
    checks: z
      .array(
        checkRow.omit({
          hasAnswered: true,
          isPrediction: true,
          votes: true,
          resultCause: true,
          lastChange: true,
          createIndex: true,
          modifyIndex: true,
        }),
      )
      .max(10_000),
  }),
  z.object({
    kind: z.literal('catalog.deregister'),
    node: boundedName,
    serviceId: boundedName,
    checkId: boundedCheckId,
  }),
]);
export type CatalogCommand = z.infer<typeof catalogCommand>;

/** The type of the ACL or catalog command with the given `kind`. */
export type WireBody<Kind extends (AclCommand | CatalogCommand)['kind']> = Extract<
  AclCommand | CatalogCommand,
  { kind: Kind }
>;
