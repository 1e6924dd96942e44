/**
 * Converts the state to a list of snapshot records and back. Capturing the state copies only references,
 * because rows are never changed in place. Commands can therefore be applied while the records are being
 * written. Records have a fixed order, so two servers at the same index write the same bytes.
 */

import { assert } from '../../../proto/assert.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import { estimateBytes } from '../../../proto/runtime/slices/size.ts';
import { packPiece, plainSizeOf, recordsOfPiece } from '../../../proto/runtime/store/snapshot-piece.ts';
import { earlyFormatAdvice } from '../../../proto/version.ts';
import { recordsOfAllLevels } from '../upgrade/level-9-notify-format.ts';
import { checkLevel } from './command-level.ts';
import type { EventCount, StateHead, StateRecord } from './core-state.ts';
import { ruleOf } from './former-rules.ts';
import { removeMapPrototypes } from './plain-data.ts';
import { emptyState, type State, tables } from './state.ts';

/** Version of the snapshot format. Servers reject snapshots of any other version. */
const stateFormat = 8;

/** An unchanging view of the replicated state at one Raft index. Later commands do not affect the view. */
export interface StateView {
  readonly index: number;
  readonly term: number;
  readonly events: Readonly<EventCount>;
  /** The snapshot records. They can be iterated more than once. */
  readonly records: Iterable<StateRecord>;
  /** Encodes records so that all servers at the state's command level can read them. */
  readonly pack: typeof packPiece;
}

/** All kinds of records after the header, in the order of a snapshot. */
export const recordKinds = new Map(
  tables.flatMap((table) =>
    Object.entries(recordsOfAllLevels(table)).map(
      ([kind, definition]) => [kind, { table, definition }] as const,
    ),
  ),
);

export function captureState(state: Readonly<State>): StateView {
  const { index, term, level, clusterMs } = state;
  const events = { ...state.events };
  const head: StateHead = { index, term, level, clusterMs, events };
  const kinds = Array.from(recordKinds, ([kind, { definition }]) => {
    const rows = definition.save(state);
    return [kind, definition.isImmutable ? rows : [...rows]] as const;
  });
  function* records(): Generator<StateRecord, void, undefined> {
    yield ['head', { format: stateFormat, ...head }];
    for (const [kind, rows] of kinds) for (const row of rows) yield [kind, row];
  }
  return { index, term, events, records: { [Symbol.iterator]: records }, pack: ruleOf(state, packPiece) };
}

/**
 * Captures the state like `captureState`, but returns the records as an array. Suitable only for small
 * states.
 */
export function viewState(
  state: Readonly<State>,
): Omit<StateView, 'records'> & { readonly records: readonly StateRecord[] } {
  const view = captureState(state);
  return { ...view, records: [...view.records] };
}

/**
 * Number of records that are encoded in one step. A step takes one or two milliseconds, and other work can
 * run between steps.
 */
const recordsAtOnce = 500;
/**
 * Maximum size of one encoded chunk (piece) of a snapshot, because each chunk must fit into one Raft entry.
 * Larger chunks are split, but a single record never is.
 */
const pieceBytesMax = 1024 * 1024;

/** Yields the snapshot as a series of encoded chunks. Each chunk is encoded only when it is requested. */
export function* encodeState(view: StateView): Generator<Uint8Array, void, undefined> {
  const records: StateRecord[] = [];
  for (const record of view.records) {
    if (records.push(record) === recordsAtOnce) yield* encodeRecords(records.splice(0), view.pack);
  }
  if (records.length > 0) yield* encodeRecords(records, view.pack);
}

function* encodeRecords(
  records: readonly StateRecord[],
  pack: StateView['pack'],
): Generator<Uint8Array, void, undefined> {
  // Estimate the size before encoding, because many large KV values together would exceed the encoder's size
  // limit.
  const mayFit = records.length === 1 || estimateBytes(records, pieceBytesMax) <= pieceBytesMax;
  const bytes = mayFit ? pack(records) : null;
  if (bytes !== null && (plainSizeOf(bytes) <= pieceBytesMax || records.length === 1)) {
    yield bytes;
    return;
  }
  const half = Math.ceil(records.length / 2);
  yield* encodeRecords(records.slice(0, half), pack);
  yield* encodeRecords(records.slice(half), pack);
}

/** Builds a state record by record, so that a large snapshot is not in memory twice. */
export class StateBuilder {
  #state: State | null = null;

  /** Adds the next chunk of a snapshot that `encodeState` has produced. Chunks must be added in order. */
  addPiece(piece: Uint8Array): void {
    for (const record of recordsOfPiece(piece)) this.add(record);
  }

  /**
   * Adds one snapshot record. Throws VERSION_TOO_OLD if this server does not support the snapshot's format or
   * the kind of record.
   */
  add(record: StateRecord): void {
    removeMapPrototypes(record[1]);
    this.share(record);
  }

  /** Like `add`, for a record whose row another state holds too. */
  share([kind, row]: StateRecord): void {
    if (kind === 'head') {
      this.#begin(row as StateHead & { format: number });
      return;
    }
    assert(this.#state !== null, 'the header must be the first record');
    const known = recordKinds.get(kind);
    if (known === undefined) {
      throw new ExpectedError(
        'VERSION_TOO_OLD',
        `the snapshot has records of the unknown kind "${kind}": ${upgradeAdvice}`,
      );
    }
    known.definition.load(this.#state, row);
  }

  finish(): State {
    assert(this.#state !== null, 'the snapshot has no header');
    return this.#state;
  }

  #begin({ format, index, term, level, clusterMs, events }: StateHead & { format: number }): void {
    const problem = formatProblem(format);
    if (problem !== null)
      throw new ExpectedError(format > stateFormat ? 'VERSION_TOO_OLD' : 'PROTOCOL', problem);
    checkLevel(level, 'the snapshot');
    const head: StateHead = { index, term, level, clusterMs, events: { ...events } };
    this.#state = { ...emptyState(events.logId), ...head };
  }
}

export function stateOf(records: readonly StateRecord[]): State {
  const builder = new StateBuilder();
  for (const record of records) builder.add(record);
  return builder.finish();
}

const upgradeAdvice = 'a newer server wrote it. Upgrade this server.';

/** Why a snapshot of this format cannot be read; null if it can. */
export function formatProblem(format: number): string | null {
  if (format === stateFormat) return null;
  const advice = format > stateFormat ? upgradeAdvice : `${earlyFormatAdvice}.`;
  return `the snapshot has format ${format}, this server supports ${stateFormat}: ${advice}`;
}
