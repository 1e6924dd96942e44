/** What defines a table of the replicated state. The list of tables is in `tables/index.ts`. */
import { z } from 'zod';
import type { HealthEvent } from '../../proto/schema/event.ts';
import type { Catalog, CatalogChanges } from '../catalog/catalog.ts';
import type { Change } from './change.ts';
import type { CoreState } from './core-state.ts';

/** `Own`: the fields that the table adds to the state. `Used`: these, and the fields of other tables that it uses. */
export interface Table<Name, Own, Used, Records, Commands> {
  readonly name: Name;
  readonly empty: () => Own;
  /** By record kind. They are saved and loaded in this order. */
  readonly records: Records;
  /**
   * Merges a snapshot that an operator restores into `change.state`. Null if the table describes only the running cluster; then
   * snapshots for operators omit it.
   */
  readonly restore: ((change: Change<Used>, saved: CoreState & Used, context: RestoreContext) => void) | null;
  /** By command kind. */
  readonly commands: Commands;
  /**
   * Called for each event after its command, within the same Raft entry. Returns whether the table has changed. It may emit events,
   * which all tables get as well, so it must not emit one for every event.
   */
  readonly onEvent?: (change: Change<Used>, event: HealthEvent) => boolean;
  /** Called once after the events of a command, also for changes that have no event. It may emit events, and calls `markChanged` itself. */
  readonly onCatalogChange?: (change: Change<Used>, changes: CatalogChanges) => void;
}

export interface RecordDefinition<Own, Row> {
  /** Validates the rows of a snapshot that an operator restores. */
  readonly schema: z.ZodType<Row>;
  /** In the same order on all servers. Rows are encoded later, so commands must replace them and not change them in place. */
  save(state: Readonly<Own>): Iterable<NoInfer<Row>>;
  /** The result of `save` is not affected by later commands and can be read repeatedly, so it is not copied. For very many rows. */
  readonly isImmutable?: true;
  load(state: Own, row: Row): void;
  /** Snapshots for operators omit this kind, although the table is restored. */
  readonly isRestored?: false;
}

export interface CommandDefinition<AnyChange> {
  /** The command level that added it; see `proto/version.ts`. */
  readonly level: number;
  /** `v` of the body. A server stops at a version that it does not know. */
  readonly version: number;
  /** Gives the command the types of its body and its result. Unless it returns an error or `unchanged`, the index of the table rises. */
  readonly apply: (change: AnyChange, body: never) => object;
}

export interface RestoreContext {
  /** False if the snapshot is of another cluster, whose offsets refer to unrelated events. */
  readonly isSameLog: boolean;
  /** Add it to an `clusterMs` of the snapshot: each cluster counts its time from its own start. The sum can be negative. */
  readonly shiftMs: number;
  readonly catalogBefore: Catalog;
  /** The last offset before the gap of this restore. */
  readonly offsetBefore: number;
}

/** Returns its argument, with inferred types. */
export function defineTable<
  const Name extends string,
  Own extends object,
  Rows,
  const Commands extends Record<string, CommandDefinition<never>>,
  Used = Own,
>(
  table: Table<Name, Own, Used, { [Kind in keyof Rows]: RecordDefinition<Own, Rows[Kind]> }, Commands>,
): Table<Name, Own, Used, Record<string, RecordDefinition<Own, unknown>>, Commands> {
  return table;
}

export const count = z.number().int().nonnegative();

export function sortedEntries<Value>(map: ReadonlyMap<string, Value>): Array<[string, Value]> {
  return [...map].sort(([a], [b]) => (a < b ? -1 : 1));
}
