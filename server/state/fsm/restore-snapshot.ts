/**
 * Validates a snapshot that an operator restores, and merges it into all tables. `restore-table.ts` collects
 * the snapshot's chunks from the Raft log.
 */

import * as z from 'zod';
import { ExpectedError, messageOf } from '../../../proto/errors.ts';
import { forEachSliced } from '../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import {
  isCompressedPiece,
  packPiece,
  plainSizeOf,
  recordCountOf,
  recordsOfPiece,
} from '../../../proto/runtime/store/snapshot-piece.ts';
import { parseUntrusted } from '../../../proto/schema/parse-untrusted.ts';
import { Catalog } from '../catalog/catalog.ts';
import { isTooOld, oldDataText } from '../upgrade/old-levels.ts';
import type { Change } from './change.ts';
import { boundedStep } from './cluster/clock.ts';
import type { StateRecord } from './core-state.ts';
import { skipLostHistory } from './events/skipped-indexes.ts';
import { ruleOf } from './former-rules.ts';
import { KeyStore } from './kv/key-store.ts';
import { afterLostHistory } from './offset-gaps.ts';
import { hasDepthAtMost } from './plain-data.ts';
import { restoredPieceBytesMax } from './restore-table.ts';
import { captureState, formatProblem, recordKinds, StateBuilder } from './snapshot.ts';
import { type State, tables } from './state.ts';
import { count } from './table.ts';

/**
 * Merges the `saved` state into all tables, and wakes all blocking queries. No events are emitted for the
 * changed rows. Instead the event log skips at least one offset, which tells subscribers to read the catalog
 * again. `catalogBefore` is only read.
 */
export function* restoreSnapshot(
  change: Change<State>,
  saved: State,
  catalogBefore = change.catalog,
): Work<void> {
  const { state } = change;
  const isSameLog = saved.events.logId === state.events.logId;
  if (isSameLog) state.clusterMs = Math.max(state.clusterMs, saved.clusterMs);
  const shiftMs = isSameLog ? 0 : state.clusterMs - saved.clusterMs;
  const context = { isSameLog, shiftMs, catalogBefore, offsetBefore: state.events.last };
  const reason = 'a snapshot was restored: read the catalog again';
  const isOwnPast = isSameLog && saved.index <= state.index && saved.events.last <= state.events.last;
  if (isOwnPast) change.skip(state.events.last + 1, reason);
  else {
    // The cluster that wrote the snapshot went on after it. Its offsets and fencing tokens must not be used
    // again.
    const last = Math.max(state.events.last, saved.events.last);
    skipLostHistory(change, afterLostHistory(last, Math.max(change.wallMs, saved.events.wallMs)), reason);
  }
  // The times in the snapshot have missed the steps of the clock since it was taken.
  if (isSameLog && state.clock.steps > saved.clock.steps) {
    const stepOf = boundedStep(() => Math.round(state.clock.steppedMs - saved.clock.steppedMs));
    const hasPassed = (wallMs: number) =>
      saved.clock.steppedToWallMs <= wallMs && wallMs <= saved.events.wallMs;
    for (const table of tables) table.onClockStep?.(saved, { stepOf, hasPassed });
  }
  for (const table of tables) {
    yield;
    yield* table.restore?.(change, saved, context) ?? [];
  }
  state.catalog.indexes.changeAll(change.index);
}

/**
 * Returns a state that a restore can change while `state` is still being read. It shares the rows, and lacks what
 * a restore replaces as a whole: the catalog, and the keys that no session holds.
 */
export function* copyForRestore(state: Readonly<State>): Work<State> {
  const keys = new KeyStore();
  for (const session of state.keys.holders()) for (const row of state.keys.heldBy(session)) keys.load(row);
  const { records } = captureState({ ...state, catalog: new Catalog(), keys, pendingRestore: null });
  const builder = new StateBuilder();
  yield* forEachSliced(records, (record) => builder.share(record));
  return { ...builder.finish(), pendingRestore: state.pendingRestore };
}

/** Builds the state of a snapshot from its records. */
export function* savedState(records: Iterable<StateRecord>): Work<State> {
  const builder = new StateBuilder();
  yield* forEachSliced(records, (record) => builder.add(record));
  return builder.finish();
}

/**
 * Whether this snapshot record is used when an operator restores the snapshot. Records that only describe the
 * running cluster are ignored.
 */
export function isRestored([kind, row]: StateRecord): boolean {
  const known = recordKinds.get(kind);
  if (known?.table.restore === null || known?.definition.isRestored === false) return false;
  return known?.definition.isRowRestored?.(row) ?? true;
}

/**
 * Decodes and validates one chunk of a snapshot, and returns the records that are to be restored. This
 * happens before the records enter the Raft log, because every server must be able to apply them. `level` is
 * the cluster's command level (the version of its set of Raft commands). Throws BAD_REQUEST.
 */
export function recordsIn(number: number, bytes: Uint8Array, level: number): StateRecord[] {
  let records: StateRecord[];
  try {
    if (plainSizeOf(bytes) > restoredPieceBytesMax) throw new Error('it is too large');
    records = recordsOfPiece(bytes);
  } catch (error) {
    throw unreadable(number, messageOf(error));
  }
  if (records.length === 0) throw unreadable(number, 'expected a list of records');
  for (const [at, record] of records.entries()) {
    const [kind = '', row] = Array.isArray(record) ? record : [];
    if ((kind === 'head') !== (number === 1 && at === 0))
      throw unreadable(number, 'the header must be the first record');
    if (!hasDepthAtMost(record, recordDepthMax))
      throw unreadable(number, `a record has more than ${recordDepthMax} levels`);
    const problem = kind === 'head' ? headProblem(row, level) : rowProblem(kind, row);
    if (problem !== null) throw unreadable(number, problem.slice(0, 300));
  }
  return records.filter(isRestored);
}

/**
 * Validates one chunk of a snapshot. Returns the records that are to be restored, and the same as bytes for the
 * command `restore.piece`. Throws BAD_REQUEST.
 */
export function checkedPiece(
  state: Readonly<State>,
  number: number,
  bytes: Uint8Array,
): { records: StateRecord[]; bytes: Uint8Array } {
  const records = recordsIn(number, bytes, state.level);
  const pack = ruleOf(state, packPiece);
  const isUsable = pack === packPiece && isCompressedPiece(bytes) && recordCountOf(bytes) === records.length;
  return { records, bytes: isUsable ? bytes : pack(records) };
}

/**
 * Maximum nesting depth of a record. The schemas do not check unknown keys, whose values could otherwise be
 * too deeply nested to compare or encode.
 */
const recordDepthMax = 32;

/**
 * The event log stores offsets in 48 bits, and the cluster must have room to go on counting from a restored
 * offset or time.
 */
const counter = count.max(2 ** 47);

const head = z.object({
  format: count,
  index: count,
  term: count,
  level: count,
  clusterMs: counter,
  events: z.object({ logId: z.string(), first: counter, last: counter, wallMs: z.number() }),
});

function headProblem(row: unknown, clusterLevel: number): string | null {
  const { data, error } = parseUntrusted(head, row);
  if (error !== undefined) return z.prettifyError(error);
  const tooNew = `a newer version of rollcall saved it (it needs command level ${data.level}, but the cluster uses level ${clusterLevel}): upgrade all servers first, and run \`rollcall operator finalize-upgrade\``;
  const tooOld = isTooOld(data.level) ? oldDataText('it') : null;
  return formatProblem(data.format) ?? (data.level > clusterLevel ? tooNew : tooOld);
}

/** A compiled schema is several times as fast, but only `parseUntrusted` limits the cost of many errors. */
const compiledSchemas = new Map<string, z.ZodType>();

function isValid(schema: z.ZodType, row: unknown): boolean {
  try {
    return z.validate(schema, row);
  } catch {
    return false;
  }
}

function rowProblem(kind: string, row: unknown): string | null {
  const known = recordKinds.get(kind);
  if (known === undefined) return `unknown record kind ${JSON.stringify(kind)}`;
  const { schema } = known.definition;
  if (
    isValid(
      compiledSchemas.getOrInsertComputed(kind, () => z.compile(schema)),
      row,
    )
  )
    return null;
  const { error } = parseUntrusted(schema, row);
  return error === undefined ? null : z.prettifyError(error);
}

function unreadable(number: number, what: string): ExpectedError {
  return new ExpectedError('BAD_REQUEST', `piece ${number} of the snapshot cannot be restored: ${what}`);
}
