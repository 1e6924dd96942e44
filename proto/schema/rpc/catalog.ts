/**
 * RPC methods for catalog queries, and for catalog writes other than an agent's sync of its own services and
 * checks.
 */
import * as z from 'zod';
import type { CheckRow, NodeRow, ServiceRow } from '../catalog.ts';
import { catalogCommand } from '../command.ts';
import type { Measurement } from './agents.ts';
import { eventFilter } from './events.ts';
import { type ReadAnswer, readOptions, readWire } from './read.ts';
import { call } from './wire.ts';

const catalogSelection = z.object({
  /**
   * A filter expression on the fields of the HTTP response. `parseFilter` enforces a lower length limit than
   * this schema.
   */
  filter: z.string().max(65_536).optional(),
  /** Selects the instances that have all of these tags, ignoring case. */
  tags: z.array(z.string()).max(256).readonly().optional(),
  /** Selects the rows of nodes whose metadata has all of these keys and values. */
  nodeMeta: z
    .array(z.tuple([z.string(), z.string()]).readonly())
    .max(256)
    .readonly()
    .optional(),
  /** Selects only the instances whose checks are all passing. */
  passing: z.boolean().optional(),
  /** With `passing`: the maintenance for a command does not count. The agent chooses among the instances. */
  ignoresCommands: z.boolean().optional(),
  /** The status that pending checks count as: the `pending_status` setting of the requesting agent. */
  pending: z.enum(['passing', 'warning', 'critical']),
});
export type CatalogSelection = z.infer<typeof catalogSelection>;

const anyQuery = z.object({ select: catalogSelection.optional() });
const withoutSelection = z.object({ select: z.undefined().optional() });
const catalogQuery = z.union([
  withoutSelection.extend({ of: z.literal('all') }),
  anyQuery.extend({ of: z.enum(['nodes', 'services', 'serviceNames', 'checks']) }),
  anyQuery.extend({ of: z.enum(['node', 'nodeChecks']), node: z.string() }),
  withoutSelection.extend({ of: z.literal('address'), address: z.string() }),
  anyQuery.extend({
    of: z.enum(['service', 'instances', 'serviceChecks']),
    name: z.string(),
    forDns: z.boolean().optional(),
  }),
  anyQuery.extend({ of: z.literal('checksInState'), states: z.array(z.string()).max(10).readonly() }),
]);
/**
 * A query of the catalog. Services are selected by name, not by ID. Names of nodes and services are matched
 * ignoring case if no row has the exact name.
 *
 * `service` returns the instances of a service with their nodes and checks, and `instances` omits the checks.
 * With `forDns`, `service` also has the instances of an agent that restarts.
 * `address` returns the nodes and services with this IP address, for PTR records. `all` returns the complete
 * tables, including nodes that have left. `select` keeps only the matching rows (`applySelection`).
 */
export type CatalogQuery = Readonly<z.infer<typeof catalogQuery>>;

export interface ServiceName {
  readonly name: string;
  /** The distinct tags of all instances of the service, in order of first appearance. */
  readonly tags: readonly string[];
}

/** Selected rows. Tables that the query does not use are empty. */
export interface CatalogRows {
  readonly nodes: readonly NodeRow[];
  readonly services: readonly ServiceRow[];
  readonly checks: readonly CheckRow[];
  /** The sorted service names. Present only in the result of a `serviceNames` query. */
  readonly serviceNames?: readonly ServiceName[];
}

/** The rows that an event filter selects. `nodes` also has the nodes of the selected services and checks. */
export interface ListedRows extends CatalogRows {
  /** The nodes that the filter selects themselves, each with its site or ''. */
  readonly listedNodes: ReadonlyArray<readonly [node: string, site: string]>;
}

export type CatalogAnswer = ReadAnswer<CatalogRows>;

const idempotencyKey = z.object({ client: z.string().max(256), key: z.string().min(1).max(256) });
/** Idempotency key of an HTTP write. */
export type IdempotencyKey = Readonly<z.infer<typeof idempotencyKey>>;

const read = readWire<CatalogQuery, CatalogRows>(catalogQuery);

const writeParams = z.object({ body: catalogCommand, idempotencyKey: idempotencyKey.nullable() });

export interface RemoteCounts {
  /**
   * The number of remote hosts in each state, for each site. The site '' stands for the hosts without a site.
   */
  readonly hosts: ReadonlyArray<readonly [site: string, counts: Record<NodeRow['state'], number>]>;
  readonly sites: ReadonlyArray<readonly [name: string, state: NodeRow['state']]>;
}

/** A check with what its newest run has measured, if that is known and current. */
export interface MeasuredCheck extends Partial<Measurement> {
  readonly node: string;
  readonly check: string;
  /** The name of the check's service, or ''. */
  readonly service: string;
  readonly status: string;
}

export const catalogRpc = {
  'catalog.query': read.query,
  'catalog.indexes': read.indexes,
  /** Returns what a subscriber with this filter follows, so that the events after `offset` continue from there. */
  'catalog.listed': call(readOptions.extend({ query: eventFilter })).returns<ReadAnswer<ListedRows>>(),
  /**
   * Returns the data for `/metrics`: the node names by state, and the number of checks with each status. The
   * called server answers from its own copy of the catalog.
   */
  'catalog.metrics': call(z.object({})).returns<{
    nodes: Record<NodeRow['state'], readonly string[]>;
    checks: ReadonlyArray<readonly [status: string, count: number]>;
    remote?: RemoteCounts;
  }>(),
  /** Returns all checks of targets, for `/metrics`. The leader asks their agents for the measurements. */
  'catalog.targetMetrics': call(z.object({})).returns<{ checks: readonly MeasuredCheck[] }>(),
  'catalog.versions': read.versions,
  /**
   * Writes for external nodes (`catalog.register`, `catalog.deregister`) and operator commands (`node.left`,
   * `node.reap`).
   */
  'catalog.write': call(writeParams).returns<{ index: number; offset: number }>(),
};
