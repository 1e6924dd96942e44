/** Rows of the catalog. The HTTP API converts them to Consul's format. */

import * as z from 'zod';
import {
  boundedCheckId,
  boundedMap,
  boundedName,
  boundedTags,
  boundedTexts,
  shortenedText,
} from './bounded.ts';
import { sentCheckCause } from './check-cause.ts';
import { catalogDefinition } from './check-definition.ts';
import { resultCause, votes } from './result-cause.ts';
import { checkStatus, nodeState } from './status.ts';

const index = z.number().int().nonnegative();

/** The settings of an agent that the servers need. Those with their default value are omitted. */
export const agentSettings = z.object({
  /**
   * The agent's `missing_after` setting in milliseconds. Null means that the node is never reported as
   * missing.
   */
  missingAfterMs: z.number().nonnegative().nullable().optional(),
  pendingStatus: z.enum(['passing', 'warning']).optional(),
  /**
   * The highest command level that the agent supports, which says which fleet checks it can run.
   */
  level: z.int().positive().optional(),
  /**
   * What checks cannot do on the host; see `host-limits.ts`. A newer agent may report limits that this
   * version does not know.
   */
  limits: z.array(z.string().max(64)).max(64).readonly().optional(),
  /** Only an enrolled agent reports its gossip port; see `server/state/catalog/verified-address.ts`. */
  gossipPort: z.int().min(1).max(65_535).optional(),
  appliedChecks: z
    .object({ enabled: z.boolean(), allow: z.array(z.string().max(64)).max(64).readonly() })
    .optional(),
  /**
   * The settings `remote.failed_after` and `remote.sleeps`, and the version of the agent. Kept only for a
   * host that is enrolled as remote.
   */
  remote: z
    .object({
      failedAfterMs: z.number().nonnegative(),
      sleeps: z.boolean(),
      version: z.string().max(64).optional(),
    })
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
  /**
   * Set for a remote host. Its agent does not gossip, so the servers judge its presence by its connection.
   * `site` is '' for a host without a site. See `server/state/fsm/catalog/host-fields.ts`.
   */
  remote: z.object({ site: boundedName, failedAfterMs: z.number(), sleeps: z.boolean() }).optional(),
  state: nodeState,
  /** True for a node that was registered over HTTP and has no agent, so gossip does not know it. */
  external: z.boolean(),
  /**
   * The kind of definition from which `rollcall apply` created this external node: a target (a host or URL
   * without an agent, checked by other agents) or a cron job. Only `rollcall apply` can change such a node.
   * `sites` marks a site, which only the servers create and change.
   */
  appliedAs: z.enum(['targets', 'cron_jobs', 'sites']).optional(),
  /** The `title` of a target or cron job. */
  title: boundedName.exactOptional(),
  /**
   * Set while a remote host or site is failed because a link has failed: that of the host's site, or that of
   * the servers. Such a failure is not notified.
   */
  failedWith: z.enum(['site', 'servers']).optional(),
  /**
   * A counter that is incremented each time the node comes back. A failure report carries the value that its
   * sender saw, and is ignored if the node has come back since then.
   */
  life: index,
  /** The node's gossip incarnation number at the time when the leader last updated this row. */
  incarnation: index,
  /**
   * ID of the agent's journal, the file in which the agent records changes to its services and checks until
   * the servers acknowledge them. `revision` is the number of the last journal record that the servers
   * applied, so that they notice a missing record. A journal with a new ID starts again at 1.
   */
  journalId: boundedName,
  revision: index,
  /**
   * For each recent run of the agent, oldest first: the run's ID and the revision of its last journal record
   * that the servers applied. This list ensures that no record is applied twice. It is missing before the
   * first record.
   */
  journalRuns: z
    .array(z.tuple([boundedName, index]).readonly())
    .readonly()
    .optional(),
  createIndex: index,
  modifyIndex: index,
});
export type NodeRow = z.infer<typeof nodeRow>;
export type RemoteRow = NodeRow & { readonly remote: NonNullable<NodeRow['remote']> };

export type SiteRow = NodeRow & { readonly appliedAs: 'sites' };

export function isSite(row: NodeRow | undefined): row is SiteRow {
  return row?.appliedAs === 'sites';
}

export function isRemoteHost(row: NodeRow | undefined): row is RemoteRow {
  return row?.remote !== undefined;
}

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
  /**
   * The service's `min_passing` setting. If service discovery returns fewer instances than this, rollcall
   * reports a problem. The value is a count, or a share such as `50%`.
   */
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
  /**
   * The status of the check, normally a `checkStatus`. As in Consul, external registrations may use any text.
   */
  status: z.union([checkStatus, boundedName]),
  /** Output at the last change of status. An agent renews that of a failing check now and then. */
  output: shortenedText,
  /** When the last change of status was observed, by the leader's clock, in RFC 3339. */
  lastChange: boundedName,
  serviceId: boundedName,
  serviceName: boundedName,
  serviceTags: boundedTags,
  /** Consul's `Type`: ttl, http, tcp, script … or ''. */
  type: boundedName,
  /**
   * Consul's `Definition` field, for checks that were registered through the catalog API. `check-labels.ts`
   * describes what it holds for an agent's own checks.
   */
  definition: catalogDefinition,
  /** For a critical check of a target: whether the target has answered. */
  hasAnswered: z.boolean().optional(),
  /** Set for a critical check of a target that still works, and has only passed a threshold. */
  isPrediction: z.boolean().optional(),
  /** For a check of a target that is not passing: the votes that its output lists. */
  votes: votes.optional(),
  resultCause: resultCause.optional(),
  createIndex: index,
  modifyIndex: index,
});
export type CheckRow = z.infer<typeof checkRow>;

/** An agent's own services and checks, without the columns that only the catalog has. */
export const ownService = serviceRow.omit({ node: true, createIndex: true, modifyIndex: true });
export type OwnService = z.infer<typeof ownService>;
export const ownCheck = checkRow
  .omit({
    hasAnswered: true,
    isPrediction: true,
    votes: true,
    resultCause: true,
    node: true,
    lastChange: true,
    serviceName: true,
    serviceTags: true,
    createIndex: true,
    modifyIndex: true,
  })
  .extend({ resultCause: sentCheckCause });
export type OwnCheck = z.infer<typeof ownCheck>;
