/** Rows of the catalog. The HTTP API converts them to Consul's format. */

import { z } from 'zod';
import {
  boundedCheckId,
  boundedMap,
  boundedName,
  boundedTags,
  boundedTexts,
  shortenedText,
} from './bounded.ts';
import { catalogDefinition } from './check-definition.ts';
import { checkStatus, nodeState } from './status.ts';

const index = z.number().int().nonnegative();

/** The settings of an agent that the servers need. Those with their default value are omitted. */
export const agentSettings = z.object({
  /** Null: never. */
  missingAfterMs: z.number().nonnegative().nullable().optional(),
  pendingStatus: z.enum(['passing', 'warning']).optional(),
  appliedChecks: z
    .object({ enabled: z.boolean(), allow: z.array(z.string().max(64)).max(64).readonly() })
    .optional(),
});

export const nodeRow = z.object({
  /** Node name: the key of the row. */
  name: boundedName.min(1),
  /** Node id; '' for an external node without one. */
  id: boundedName,
  address: boundedName,
  datacenter: boundedName,
  taggedAddresses: boundedTexts.nullable(),
  meta: boundedTexts.nullable(),
  settings: agentSettings.optional(),
  state: nodeState,
  /** True for a node that was registered over HTTP and has no agent, so gossip does not know it. */
  external: z.boolean(),
  /** Of an external node that `rollcall apply` has created. No other write changes it. */
  appliedAs: z.enum(['targets', 'cron_jobs']).optional(),
  /** Incremented each time the node returns. A failure report for an older life has no effect. */
  life: index,
  /** Incarnation in gossip when the leader last updated the row. */
  incarnation: index,
  /** The agent's journal. Only `revision + 1` and later records are applied. A new journal id starts at 1. */
  journalId: boundedName,
  revision: index,
  createIndex: index,
  modifyIndex: index,
});
export type NodeRow = z.infer<typeof nodeRow>;

export const serviceRow = z.object({
  node: boundedName,
  id: boundedName.min(1),
  name: boundedName.min(1),
  tags: boundedTags,
  address: boundedName,
  port: z.number().int(),
  meta: boundedTexts,
  taggedAddresses: boundedMap(z.object({ address: boundedName, port: z.number().int() })),
  weights: z.object({ passing: z.number().int(), warning: z.number().int() }),
  enableTagOverride: z.boolean(),
  kind: boundedName,
  /** A number of instances, or a share such as `50%`. */
  minPassing: z.union([index, boundedName.regex(/^\d{1,3}%$/)]).optional(),
  createIndex: index,
  modifyIndex: index,
});
export type ServiceRow = z.infer<typeof serviceRow>;

export const checkRow = z.object({
  node: boundedName,
  id: boundedCheckId.min(1),
  name: boundedCheckId,
  notes: shortenedText,
  /** A `checkStatus`. External registrations may have any text, as in Consul. */
  status: z.union([checkStatus, boundedName]),
  /** Output at the last change of status. */
  output: shortenedText,
  /** Leader's time at the last change of status, RFC 3339. */
  lastChange: boundedName,
  serviceId: boundedName,
  serviceName: boundedName,
  serviceTags: boundedTags,
  /** Consul's `Type`: ttl, http, tcp, script … or ''. */
  type: boundedName,
  /** Consul's `Definition` of a catalog check. For an agent's own, see `check-labels.ts`. */
  definition: catalogDefinition,
  createIndex: index,
  modifyIndex: index,
});
export type CheckRow = z.infer<typeof checkRow>;

/** An agent's own services and checks, without the columns that only the catalog has. */
export const ownService = serviceRow.omit({ node: true, createIndex: true, modifyIndex: true });
export type OwnService = z.infer<typeof ownService>;
export const ownCheck = checkRow.omit({
  node: true,
  lastChange: true,
  serviceName: true,
  serviceTags: true,
  createIndex: true,
  modifyIndex: true,
});
export type OwnCheck = z.infer<typeof ownCheck>;
