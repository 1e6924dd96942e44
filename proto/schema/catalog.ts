/** Rows of the catalog. The HTTP API converts them to Consul's format. */
import { z } from 'zod';
import { catalogDefinition } from './check-definition.ts';
import { checkStatus, nodeState } from './status.ts';

const texts = z.record(z.string(), z.string());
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
  name: z.string().min(1),
  /** Node id; '' for an external node without one. */
  id: z.string(),
  address: z.string(),
  datacenter: z.string(),
  taggedAddresses: texts.nullable(),
  meta: texts.nullable(),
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
  journalId: z.string(),
  revision: index,
  createIndex: index,
  modifyIndex: index,
});
export type NodeRow = z.infer<typeof nodeRow>;

export const serviceRow = z.object({
  node: z.string(),
  id: z.string().min(1),
  name: z.string().min(1),
  tags: z.array(z.string()),
  address: z.string(),
  port: z.number().int(),
  meta: texts,
  taggedAddresses: z.record(z.string(), z.object({ address: z.string(), port: z.number().int() })),
  weights: z.object({ passing: z.number().int(), warning: z.number().int() }),
  enableTagOverride: z.boolean(),
  kind: z.string(),
  /** A number of instances, or a share such as `50%`. */
  minPassing: z.union([index, z.string().regex(/^\d{1,3}%$/)]).optional(),
  createIndex: index,
  modifyIndex: index,
});
export type ServiceRow = z.infer<typeof serviceRow>;

export const checkRow = z.object({
  node: z.string(),
  id: z.string().min(1),
  name: z.string(),
  notes: z.string(),
  /** A `checkStatus`. External registrations may have any text, as in Consul. */
  status: z.union([checkStatus, z.string()]),
  /** Output at the last change of status. */
  output: z.string(),
  /** Leader's time at the last change of status, RFC 3339. */
  lastChange: z.string(),
  serviceId: z.string(),
  serviceName: z.string(),
  serviceTags: z.array(z.string()),
  /** Consul's `Type`: ttl, http, tcp, script … or ''. */
  type: z.string(),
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
