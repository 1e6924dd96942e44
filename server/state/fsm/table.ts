/** What defines a table of the replicated state. The list of tables is in `tables.ts`. */

import * as z from 'zod';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import type { AclCommand, CatalogCommand } from '../../../proto/schema/command.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { boundedJson } from '../../../proto/schema/evidence.ts';
import type { Catalog, CatalogChanges } from '../catalog/catalog.ts';
import type { Change, ClockStep } from './change.ts';
import type { CoreState } from './core-state.ts';
import type { CommandError } from './outcome.ts';

/**
 * The definition of a table. `Own` is the set of fields that the table adds to the state. `Used` is those
 * fields plus the fields of other tables that it accesses.
 */
export interface Table<Name, Own, Used, Records, Commands> {
  readonly name: Name;
  readonly empty: () => Own;
  /**
   * How the table's rows are saved in snapshots and loaded, by record kind. The kinds are saved and loaded in
   * this order.
   */
  readonly records: Records;
  /**
   * Merges a snapshot that an operator restores into `change.state`. It is null for a table that only
   * describes the running cluster, and such a table is left out of operators' snapshots. With long loops
   * it should be a generator, which pauses in them. It must not change a row in place, because the state from
   * before the restore shares the rows, and is still being read.
   */
  readonly restore:
    | ((change: Change<Used>, saved: CoreState & Used, context: RestoreContext) => void)
    | ((change: Change<Used>, saved: CoreState & Used, context: RestoreContext) => Work<void>)
    | null;
  /** The commands that this table handles, by command kind. */
  readonly commands: Commands;
  /**
   * Called for each event, after the command that emitted it and within the same Raft entry. Returns whether
   * the table has changed. It may emit further events, which are passed to all tables too, so emitting one
   * for every event would loop forever.
   */
  readonly onEvent?: (change: Change<Used>, event: HealthEvent) => boolean;
  /**
   * Called once per command, after `onEvent`, with all catalog changes including those that emitted no event.
   * It may emit events, and must call `markChanged` itself.
   */
  readonly onCatalogChange?: (change: Change<Used>, changes: CatalogChanges) => void;
  /**
   * Called when the servers' wall clock is stepped. It moves the stored wall clock times from which durations
   * count, so that the durations stay elapsed time; see `cluster/clock.ts`.
   */
  readonly onClockStep?: (state: CoreState & Used, step: ClockStep) => void;
}

export interface RecordDefinition<Own, Row> {
  /** Validates the rows of a snapshot that an operator restores. */
  readonly schema: z.ZodType<Row>;
  /**
   * Returns the rows to save, in an order that is the same on all servers. The rows are encoded later, so
   * commands must replace rows instead of changing them in place.
   */
  save(state: Readonly<Own>): Iterable<NoInfer<Row>>;
  /**
   * Set if the result of `save` is unaffected by later commands and can be iterated repeatedly. The rows are
   * then not copied into an array, which matters for very large tables.
   */
  readonly isImmutable?: true;
  load(state: Own, row: Row): void;
  /**
   * Set to false to leave this record kind out of operators' snapshots, even though the rest of the table is
   * restored.
   */
  readonly isRestored?: false;
  /** Selects the rows for operators' snapshots, if a restore uses only some. Default: all. */
  isRowRestored?(row: NoInfer<Row>): boolean;
}

/** The time of a command: Unix milliseconds, and the elapsed milliseconds of the cluster. */
export interface CommandTime {
  readonly wallMs: number;
  readonly clusterMs: number;
}

export interface CommandDefinition<AnyChange> {
  /** Set for a command that the previous release lacks: the command level that the cluster needs for it. */
  readonly level?: number;
  /**
   * Validates the body, without `kind`, before the leader proposes the command, because a committed
   * value that makes `apply` throw would crash all servers. Every string, list and map must have a size
   * limit. Commands that the leader creates itself have generous limits, and their long texts are shortened,
   * so that they are never refused. Only the commands in `SchemaElsewhere` have no schema here.
   */
  readonly schema?: z.ZodType;
  /**
   * Returns the error with which `apply` would reject the command in this state, or null. It changes nothing.
   * The leader asks before it proposes, so that a refused request adds nothing to the Raft log. A command
   * needs this function if `apply` can reject it and a client host or a caller without a token can cause it.
   */
  readonly refusal?: (state: never, body: never, now: CommandTime) => { error: CommandError } | null;
  /**
   * Applies the command. The types of the command's body and result are inferred from this function. The
   * table's index rises unless it returns an error or `unchanged`.
   */
  readonly apply: (change: AnyChange, body: never) => object;
}

/** The commands whose schemas are not in their table. `server/raft/consensus/command-schemas.ts` says why. */
type SchemaElsewhere = (AclCommand | CatalogCommand)['kind'];

/** Makes it a compile error if a command has no schema, or a schema that does not fit its `apply`. */
type WithSchemas<Commands extends Record<string, CommandDefinition<never>>> = {
  [Kind in Exclude<keyof Commands, SchemaElsewhere>]: {
    schema: z.ZodType<Parameters<Commands[Kind]['apply']>[1]>;
  };
};

export interface RestoreContext {
  /**
   * Whether the snapshot has the same event log as this cluster. If it comes from another cluster, its
   * offsets refer to unrelated events.
   */
  readonly isSameLog: boolean;
  /**
   * Amount to add to a cluster time (`clusterMs`) from the snapshot to convert it to this cluster's time,
   * since each cluster counts from its own start. The result can be negative.
   */
  readonly shiftMs: number;
  readonly catalogBefore: Catalog;
  /** Offset of the newest event before the restore, which then skips some offsets. */
  readonly offsetBefore: number;
}

/**
 * Returns the table definition unchanged. The function exists only so that TypeScript infers the table's
 * types.
 */
export function defineTable<
  const Name extends string,
  Own extends object,
  Rows,
  const Commands extends Record<string, CommandDefinition<never>>,
  Used = Own,
>(
  table: Table<Name, Own, Used, { [Kind in keyof Rows]: RecordDefinition<Own, Rows[Kind]> }, Commands> & {
    commands: NoInfer<WithSchemas<Commands>>;
  },
): Table<Name, Own, Used, Record<string, RecordDefinition<Own, unknown>>, Commands> {
  return table;
}

export const count = z.number().int().nonnegative();

/**
 * Schema of a list in a Raft command. The length limit is never reached in practice, because a command
 * exceeds its size limit long before.
 */
export const commandList = <Item>(item: z.ZodType<Item>): z.ZodType<readonly Item[]> =>
  z.array(item).max(1_000_000);

/**
 * Schema of an event's `Evidence` field, which holds details such as the probes that showed a node's failure.
 * The leader combines it from the reports of several agents. An invalid value is replaced by null, so that a
 * failure is never refused because of these details.
 */
export const eventEvidence = boundedJson(1024 * 1024).catch(null);

export function sortedEntries<Value>(map: ReadonlyMap<string, Value>): Array<[string, Value]> {
  return [...map.keys()].sort().map((key) => [key, map.get(key)!]);
}
