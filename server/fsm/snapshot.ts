/**
 * Converts the state to a list of records and back. Capturing it copies only references, because rows are never changed in
 * place; commands can be applied while the records are written. Records are sorted, so two servers at the same index write the
 * same bytes.
 */
import { assert } from '../../proto/assert.ts';
import { decode, encode } from '../../proto/codec.ts';
import { ExpectedError } from '../../proto/errors.ts';
import type { SavedIndexes } from '../catalog/indexes.ts';
import { ackKey } from '../notify/suppression/acknowledgements.ts';
import { putToken, writtenRows } from './acl-state.ts';
import { checkLevel } from './command-level.ts';
import { type EventCount, emptyState, type State, type StateHead, type StateRecord } from './state.ts';

/** Version of the record list. Servers reject snapshots of another version. */
export const stateFormat = 1;

/** The state at one index; later commands do not change it. */
export interface StateView {
  readonly index: number;
  readonly term: number;
  readonly events: Readonly<EventCount>;
  readonly records: readonly StateRecord[];
}

export function viewState(state: Readonly<State>): StateView {
  const { catalog, events } = state;
  const { floor, topics } = catalog.indexes.save();
  const records: StateRecord[] = [
    [
      'head',
      {
        format: stateFormat,
        index: state.index,
        term: state.term,
        electedTerm: state.electedTerm,
        level: state.level,
        elapsedMs: state.elapsedMs,
        events: { ...events },
        indexFloor: floor,
      },
    ],
  ];
  for (const row of catalog.nodes()) {
    records.push(['node', row]);
    for (const service of catalog.servicesOf(row.name)) records.push(['service', service]);
    for (const check of catalog.checksOf(row.name)) records.push(['check', check]);
  }
  for (const topic of topics) records.push(['index', ...topic]);
  for (const [id, server] of sorted(state.servers)) records.push(['server', id, server]);
  for (const [node, ending] of sorted(state.nodeExits)) records.push(['ending', node, ending]);
  for (const [name, offset] of sorted(state.cursors)) records.push(['cursor', name, offset]);
  for (const result of state.idempotencyKeys.all()) records.push(['result', result]);
  for (const id of state.bannedServers) records.push(['banned', id]);
  if (state.autopilot !== null) records.push(['autopilot', state.autopilot]);
  for (const silence of state.silences.values()) records.push(['silence', silence]);
  for (const ack of state.acknowledgements.values()) records.push(['acknowledged', ack]);
  for (const outage of state.outages.values()) records.push(['outage', outage]);
  if (state.linkKey !== '') records.push(['linkKey', state.linkKey]);
  for (const [key, value] of sorted(state.notify)) records.push(['notify', key, value]);
  records.push(...aclRecords(state));
  if (state.lastRestoreId !== '') records.push(['restored', state.lastRestoreId]);
  if (state.pendingRestore !== null) {
    const { records: staged, ...restore } = state.pendingRestore;
    records.push(['restoring', restore], ...staged.map((record) => ['staged', record] as const));
  }
  return { index: state.index, term: state.term, events: { ...events }, records };
}

function aclRecords({ acl }: Readonly<State>): StateRecord[] {
  const { bootstrapIndex, index } = acl;
  if (index === 1) return [];
  const { tokens, policies } = writtenRows(acl);
  return [
    ['acl', { bootstrapIndex, index }],
    ...policies.map((policy) => ['aclPolicy', policy] as const),
    ...tokens.map((token) => ['aclToken', token] as const),
  ];
}

/** Encoded together. This takes one or two milliseconds, and other work can run in between. */
const recordsAtOnce = 500;
/** Larger pieces are split, because each must fit into one Raft entry. A single record is never split. */
const pieceBytesMax = 1024 * 1024;

/** The encoded records in pieces, encoded on demand. */
export function* encodeState(view: StateView): Generator<Uint8Array, void, undefined> {
  for (let from = 0; from < view.records.length; from += recordsAtOnce) {
    yield* encodeRecords(view.records.slice(from, from + recordsAtOnce));
  }
}

function* encodeRecords(records: readonly StateRecord[]): Generator<Uint8Array, void, undefined> {
  const bytes = encode(records);
  if (bytes.length <= pieceBytesMax || records.length === 1) {
    yield bytes;
    return;
  }
  const half = Math.ceil(records.length / 2);
  yield* encodeRecords(records.slice(0, half));
  yield* encodeRecords(records.slice(half));
}

/** Builds a state record by record, so that a large snapshot is not in memory twice. */
export class StateBuilder {
  #state: State | null = null;
  #indexFloor = 0;
  readonly #topics: Array<SavedIndexes['topics'][number]> = [];

  /** Adds one piece of `encodeState`, in order. */
  addPiece(piece: Uint8Array): void {
    for (const record of decode(piece) as StateRecord[]) this.add(record);
  }

  /** Throws PROTOCOL when this server does not support the version of the list. */
  add(record: StateRecord): void {
    if (record[0] === 'head') {
      this.#begin(record[1]);
      return;
    }
    assert(this.#state !== null, 'the header must be the first record');
    if (record[0] === 'index') {
      this.#topics.push([record[1], record[2], record[3]]);
      return;
    }
    addTo(this.#state, record);
  }

  finish(): State {
    assert(this.#state !== null, 'the snapshot has no header');
    this.#state.catalog.indexes.restore({ floor: this.#indexFloor, topics: this.#topics });
    return this.#state;
  }

  #begin(head: StateHead): void {
    checkLevel(head.level, 'the snapshot');
    if (head.format !== stateFormat) {
      throw new ExpectedError(
        'PROTOCOL',
        `the snapshot has format ${head.format}, this server supports ${stateFormat}: a newer server wrote it. Upgrade this server.`,
      );
    }
    const state = emptyState(head.events.logId);
    Object.assign(state.events, head.events);
    state.index = head.index;
    state.term = head.term;
    state.electedTerm = head.electedTerm;
    state.level = head.level;
    state.elapsedMs = head.elapsedMs;
    this.#state = state;
    this.#indexFloor = head.indexFloor ?? head.index;
  }
}

function addTo(state: State, record: StateRecord): void {
  switch (record[0]) {
    case 'node':
      state.catalog.putNode(record[1]);
      return;
    case 'service':
      state.catalog.putService(record[1]);
      return;
    case 'check':
      state.catalog.putCheck(record[1]);
      return;
    case 'server':
      state.servers.set(record[1], record[2]);
      return;
    case 'ending':
      state.nodeExits.set(record[1], record[2]);
      return;
    case 'cursor':
      state.cursors.set(record[1], record[2]);
      return;
    case 'result':
      state.idempotencyKeys.add(record[1]);
      return;
    case 'banned':
      state.bannedServers.add(record[1]);
      return;
    case 'autopilot':
      state.autopilot = record[1];
      return;
    case 'silence':
      state.silences.set(record[1].id, record[1]);
      return;
    case 'acknowledged':
      state.acknowledgements.set(ackKey(record[1]), record[1]);
      return;
    case 'outage':
      state.outages.set(record[1].scope, record[1]);
      return;
    case 'linkKey':
      state.linkKey = record[1];
      return;
    case 'notify':
      state.notify.set(record[1], record[2]);
      return;
    case 'acl':
      Object.assign(state.acl, record[1]);
      return;
    case 'aclPolicy':
      state.acl.policies.set(record[1].id, record[1]);
      return;
    case 'aclToken':
      putToken(state.acl, record[1]);
      return;
    case 'restored':
      state.lastRestoreId = record[1];
      return;
    case 'restoring':
      state.pendingRestore = { ...record[1], records: [] };
      return;
    case 'staged':
      assert(state.pendingRestore !== null, 'a staged record belongs to a restore');
      state.pendingRestore.records.push(record[1]);
      return;
  }
}

function sorted<V>(pairs: Iterable<[string, V]>): Array<[string, V]> {
  return [...pairs].sort(([a], [b]) => (a < b ? -1 : 1));
}
