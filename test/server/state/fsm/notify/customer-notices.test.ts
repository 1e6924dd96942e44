import { expect, test } from 'vitest';
import { runAtOnce } from '../../../../../proto/runtime/slices/scheduler.ts';
import { Change } from '../../../../../server/state/fsm/change.ts';
import { restoreSnapshot } from '../../../../../server/state/fsm/restore-snapshot.ts';
import { FsmHarness } from '../../../fsm-harness.ts';

function put(harness: FsmHarness, id: string, revision: number, endWallMs: number | null = null) {
  const content = { title: id, text: '', startWallMs: 0, endWallMs };
  const author = { by: 'Ada', token: '', isEditor: true };
  return harness.commit({ kind: 'customerNotice.put', id, revision, content, author }).error?.message;
}

function withNotices(count: number): FsmHarness {
  const harness = new FsmHarness();
  for (let at = 0; at < count; at++) put(harness, `n${at}`, 0);
  return harness;
}

test('the 51st notice replaces the one that ended first, but never one that has not ended', () => {
  const harness = withNotices(50);
  put(harness, 'n3', 1, harness.wallMs + 60_000);
  expect(put(harness, 'new', 0)).toBe('50 notices have not ended: end or delete one');
  put(harness, 'n7', 1, 2_000);
  put(harness, 'n9', 1, 1_000);
  expect(put(harness, 'new', 0)).toBeUndefined();
  const { customerNotices } = harness.fsm.state;
  expect(['n7', 'n9', 'new'].map((id) => customerNotices.has(id))).toEqual([true, false, true]);
  expect(put(harness, 'n9', 2)).toBe('this notice was deleted in the meantime');
});

test('two versions within one second differ in the seconds that feed readers compare', () => {
  const harness = withNotices(1);
  const updatedWallMs = () => harness.fsm.state.customerNotices.get('n0')!.updatedWallMs;
  const firstWallMs = updatedWallMs();
  put(harness, 'n0', 1);
  expect(updatedWallMs()).toBe(firstWallMs + 1_000);
});

test('a restore adds notices within the limit, and does not reopen one that has ended since', () => {
  const harness = withNotices(1);
  put(harness, 'n0', 1, 2_000);
  put(harness, 'old', 0, 1_000);
  const { state } = harness.fsm;
  runAtOnce(restoreSnapshot(new Change(state, state.index + 1, harness.wallMs), withNotices(50).fsm.state));
  expect(state.customerNotices.size).toBe(50);
  expect(state.customerNotices.get('n0')?.endWallMs).toBe(2_000);
});
