/** Catalog queries, and writes that do not come from an agent's journal. */
import { z } from 'zod';
import type { CheckRow, NodeRow, ServiceRow } from '../catalog.ts';
import { catalogCommand } from '../command.ts';
import { type ReadAnswer, readWire } from './read.ts';
import { call } from './wire.ts';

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

export type CatalogAnswer = ReadAnswer<CatalogRows>;

const idempotencyKey = z.object({ client: z.string().max(256), key: z.string().min(1).max(256) });
/** Idempotency key of an HTTP write. */
export type IdempotencyKey = Readonly<z.infer<typeof idempotencyKey>>;

const read = readWire<CatalogQuery, CatalogRows>(catalogQuery);

const writeParams = z.compile(
  z.object({
    body: catalogCommand,
    idempotencyKey: idempotencyKey.nullable(),
  }),
);

export const catalogRpc = {
  'catalog.query': read.query,
  'catalog.indexes': read.indexes,
  /**
   * Writes for external nodes (`catalog.register`, `catalog.deregister`) and operator commands (`node.left`,
   * `node.reap`).
   */
  'catalog.write': call(writeParams).returns<{ index: number; offset: number }>(),
};
