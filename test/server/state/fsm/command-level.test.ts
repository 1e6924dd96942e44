import { expect, test } from 'vitest';
import { commandLevels } from '../../../../proto/version.ts';
import { levelOf } from '../../../../server/state/fsm/command.ts';
import { encodeState, StateBuilder, viewState } from '../../../../server/state/fsm/snapshot.ts';
import { FsmHarness } from '../../fsm-harness.ts';

test('the command level never falls and is part of a snapshot', () => {
  const harness = new FsmHarness();
  expect([harness.fsm.state.level, levelOf('journal'), levelOf('joinToken.createRemote')]).toEqual([1, 1, 2]);
  for (const level of [2, 1]) harness.commit({ kind: 'level.raise', v: 1, level });
  expect(harness.fsm.state.level).toBe(2);
  const builder = new StateBuilder();
  for (const piece of encodeState(viewState(harness.fsm.state))) builder.addPiece(piece);
  expect(builder.finish().level).toBe(2);
});

test('a log entry or snapshot of a higher command level is rejected with advice to upgrade', () => {
  const harness = new FsmHarness();
  const level = commandLevels.supported + 1;
  const newer = { kind: 'level.raise', v: 1, level } as const;
  expect(() => harness.commit(newer)).toThrow(
    new RegExp(`Raft log entry 1 needs command level ${level}.* upgrade it`),
  );
  const view = viewState({ ...harness.fsm.state, level });
  const [piece] = encodeState(view);
  expect(() => new StateBuilder().addPiece(piece!)).toThrow(`the snapshot needs command level ${level}`);
});
