import { expect, test } from 'vitest';
import type { CommandBody } from '../../../../server/state/fsm/command.ts';
import { restoreIdleMs } from '../../../../server/state/fsm/restore-table.ts';
import { encodeState, StateBuilder, viewState } from '../../../../server/state/fsm/snapshot.ts';
import { checkOf, FsmHarness, put } from '../../fsm-harness.ts';

/** The pieces of a snapshot: one for each node, and one more. */
function piecesOf(harness: FsmHarness): Uint8Array[] {
  const view = viewState(harness.fsm.state);
  return view.records.flatMap((record) => [...encodeState({ ...view, records: [record] })]);
}

function begin(id: string): CommandBody {
  return { kind: 'restore.begin', id };
}

function piece(id: string, number: number, records: Uint8Array): CommandBody {
  return { kind: 'restore.piece', id, number, records };
}

function finish(id: string, pieces: number): CommandBody {
  return { kind: 'restore.finish', id, pieces };
}

function external(node: string): CommandBody {
  return {
    kind: 'catalog.register',
    node: {
      name: node,
      id: '',
      address: '10.0.0.9',
      datacenter: 'dc1',
      taggedAddresses: null,
      meta: null,
      skipUpdate: false,
    },
    service: null,
    checks: [],
  };
}

function names(harness: FsmHarness): readonly string[] {
  return harness.fsm.state.catalog.names();
}

test('a restore takes effect with its last step, and steps can be repeated', () => {
  const harness = new FsmHarness();
  harness.commit(external('db-1'));
  const pieces = piecesOf(harness);
  harness.commit({ kind: 'catalog.deregister', node: 'db-1', serviceId: '', checkId: '' });
  harness.commit(external('db-2'));
  harness.commit(begin('r'));
  for (const [at, records] of pieces.entries()) {
    harness.commit(begin('r'));
    harness.commit(piece('r', at + 1, records));
    expect(harness.commit(piece('r', at + 1, records)).error).toBeNull();
    expect(names(harness)).toEqual(['db-2']);
  }
  const { last } = harness.fsm.state.events;
  expect(harness.commit(finish('r', pieces.length)).error).toBeNull();
  expect(names(harness)).toEqual(['db-1']);
  const after = viewState(harness.fsm.state);
  expect(harness.fsm.state.events.last).toBe(last + 1);
  for (const again of [finish('r', pieces.length), begin('r'), piece('r', 1, pieces[0]!)]) {
    expect(harness.commit(again).error).toBeNull();
  }
  const untimed = ({ records }: typeof after) =>
    records.filter(([kind]) => kind !== 'head' && kind !== 'recordTime');
  expect(untimed(viewState(harness.fsm.state))).toEqual(untimed(after));
});

test('missing pieces, replaced restores and an early finish are rejected', () => {
  const harness = new FsmHarness();
  const pieces = piecesOf(harness);
  harness.commit(begin('one'));
  harness.commit(piece('one', 1, pieces[0]!));
  expect(harness.commit(piece('one', 3, pieces[0]!)).error?.message).toContain('piece 2');
  expect(harness.commit(finish('one', 2)).error?.message).toContain('1 of 2 pieces');
  harness.commit(begin('two'));
  expect(harness.commit(piece('one', 2, pieces[0]!)).error?.code).toBe('NOT_FOUND');
  expect(harness.commit(finish('one', 1)).error?.code).toBe('NOT_FOUND');
  expect(harness.commit(finish('two', 0)).error?.code).toBe('BAD_REQUEST');
  expect(harness.fsm.state.lastRestoreId).toBe('');
});

test('a restore continues from a snapshot that was taken in the middle', () => {
  const harness = new FsmHarness();
  harness.commit(external('db-1'));
  const pieces = piecesOf(harness);
  harness.commit(begin('r'));
  for (const [at, records] of pieces.slice(0, -1).entries()) harness.commit(piece('r', at + 1, records));
  const other = new FsmHarness();
  const builder = new StateBuilder();
  for (const part of encodeState(viewState(harness.fsm.state))) builder.addPiece(part);
  other.fsm.replace(builder.finish());
  other.wallMs = harness.wallMs;
  other.clusterMs = harness.clusterMs;
  for (const one of [harness, other]) {
    one.commit(piece('r', pieces.length, pieces.at(-1)!));
    one.commit(finish('r', pieces.length));
  }
  expect(viewState(other.fsm.state)).toEqual(viewState(harness.fsm.state));
  expect(other.fsm.state.lastRestoreId).toBe('r');
});

test('an idle restore is deleted', () => {
  const harness = new FsmHarness();
  harness.commit(begin('r'));
  harness.clusterMs += restoreIdleMs;
  harness.journal('web-1', [put(1, checkOf('http'))]);
  expect(harness.fsm.state.pendingRestore).toBeNull();
});
