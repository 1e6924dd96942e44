import { expect, onTestFinished, test } from 'vitest';
import { commandLevels } from '../../../../proto/version.ts';
import { recordsIn } from '../../../../server/state/fsm/restore-snapshot.ts';
import { encodeState, StateBuilder, stateOf, viewState } from '../../../../server/state/fsm/snapshot.ts';
import { FsmHarness } from '../../fsm-harness.ts';

test('the command level never falls and is part of a snapshot', () => {
  const harness = new FsmHarness();
  const { supported } = commandLevels;
  Object.assign(commandLevels, { supported: supported + 1 });
  onTestFinished(() => void Object.assign(commandLevels, { supported }));
  for (const level of [supported + 1, supported]) harness.commit({ kind: 'level.raise', level });
  expect(harness.fsm.state.level).toBe(supported + 1);
  const builder = new StateBuilder();
  for (const piece of encodeState(viewState(harness.fsm.state))) builder.addPiece(piece);
  expect(builder.finish().level).toBe(supported + 1);
});

test('a log entry or snapshot of a higher command level is rejected with advice to upgrade', () => {
  const harness = new FsmHarness();
  const level = commandLevels.supported + 1;
  const newer = { kind: 'level.raise', level } as const;
  expect(() => harness.commit(newer)).toThrow(
    new RegExp(`Raft log entry 1 needs command level ${level}.* upgrade it`),
  );
  const view = viewState({ ...harness.fsm.state, level });
  const [piece] = encodeState(view);
  expect(() => new StateBuilder().addPiece(piece!)).toThrow(`the snapshot needs command level ${level}`);
});

test('the servers refuse to restore a snapshot from below the oldest level, and name the way', () => {
  const { state } = new FsmHarness().fsm;
  const [piece] = encodeState(viewState({ ...state, level: 4 }));
  expect(() => recordsIn(1, piece!, state.level)).toThrow(/too old .* rollcall 1\.4, .* restore that backup/);
});

test('a snapshot from below the oldest level still loads, because 1.4 may have put one into the Raft log', () => {
  const level = 4;
  expect(stateOf(viewState({ ...new FsmHarness().fsm.state, level }).records).level).toBe(level);
});
