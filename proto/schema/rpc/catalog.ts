/** Catalog queries, and writes that do not come from an agent's journal. */
import { z } from 'zod';
import type { CheckRow, NodeRow, ServiceRow } from '../catalog.ts';
import { catalogCommand } from '../command.ts';
import { call, stream } from './wire.ts';

const readMode = z.enum(['default', 'consistent', 'stale']);
/**
 * Consistency of a read: from a leader with a lease, from a leader confirmed by a quorum, or from any server.
 */
export type ReadMode = z.infer<typeof readMode>;

const anyQuery = z.object({ withNodes: z.boolean().optional() });
const catalogQuery = z.union([
  anyQuery.extend({ of: z.enum(['all', 'nodes', 'services', 'checks']) }),
  anyQuery.extend({ of: z.enum(['node', 'nodeChecks']), node: z.string() }),
  anyQuery.extend({ of: z.literal('address'), address: z.string() }),
  anyQuery.extend({ of: z.enum(['service', 'instances', 'serviceChecks']), name: z.string() }),
  anyQuery.extend({ of: z.literal('checksInState'), states: z.array(z.string()).max(10).readonly() }),
]);
/**
 * Queries of the catalog. Services are selected by name, not by id; names of nodes and services ignore case if no
 * row has the exact name. `service` returns the instances of a service, their nodes and their checks; `instances` omits
 * the checks. `address` returns the nodes and services with this IP address, for PTR records. `all` returns the complete tables,
 * including nodes that have left. `withNodes` adds all nodes, for filters of services or checks by the fields of their node.
 */
export type CatalogQuery = Readonly<z.infer<typeof catalogQuery>>;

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

export type CatalogAnswer = ReadMetadata & { rows: CatalogRows };

const idempotencyKey = z.object({ client: z.string().max(256), key: z.string().min(1).max(256) });
/** Idempotency key of an HTTP write. */
export type IdempotencyKey = Readonly<z.infer<typeof idempotencyKey>>;

const queryParams = z.compile(
  z.object({
    query: catalogQuery,
    mode: readMode,
    maxStaleMs: z.number().nonnegative().nullable(),
  }),
);

const writeParams = z.compile(
  z.object({
    body: catalogCommand,
    idempotencyKey: idempotencyKey.nullable(),
  }),
);

export const catalogRpc = {
  'catalog.query': call(queryParams).returns<CatalogAnswer>(),
  /**
   * Writes for external nodes (`catalog.register`, `catalog.deregister`) and operator commands (`node.left`,
   * `node.reap`).
   */
  'catalog.write': call(writeParams).returns<{ index: number; offset: number }>(),
  /**
   * Returns the index of a query's result (`ReadMetadata.index`) whenever it is higher than `after` and than all
   * indexes before. A small result is included as `answer`. Ends with NO_LEADER when the server has lost the leader.
   */
  'catalog.indexes': stream(z.object({ query: catalogQuery, after: z.number().int().nonnegative() })).yields<{
    index: number;
    answer?: CatalogAnswer;
  }>(),
};
