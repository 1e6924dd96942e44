import { expect, test } from 'vitest';
import { hashSecret } from '../../../../../proto/acl/secret.ts';
import { encode } from '../../../../../proto/encoding/codec.ts';
import { commandLevels } from '../../../../../proto/version.ts';
import { recordsIn } from '../../../../../server/state/fsm/restore-snapshot.ts';
import { activeUntil } from '../../../../../server/state/fsm/silences/match.ts';
import { viewState } from '../../../../../server/state/fsm/snapshot.ts';
import { joinTokenOf } from '../../../api/enrollment/fixtures.ts';
import { FsmHarness, startMs } from '../../../fsm-harness.ts';

const [hourMs, yearMs] = [3_600_000, 365 * 86_400_000];
const accessorId = '00000000-0000-4000-8000-000000000001';
const match = { node: '*', service: '', check: '', tag: '', labels: {} };
const silence = { by: 'ann', reason: 'work', match, durationMs: hourMs, recurring: null };

/** A cluster with a token, a join token and a silence that each last an hour. */
function started(): FsmHarness {
  const harness = new FsmHarness();
  const rights = { policies: [], serviceIdentities: [], nodeIdentities: [], local: false };
  const token = { accessorId, secretHash: hashSecret('s'), description: '', ...rights, expiresInMs: hourMs };
  harness.commit({ kind: 'acl.token.put', create: true, token });
  const expiresWallMs = harness.wallMs + hourMs;
  harness.commit({ kind: 'joinToken.create', token: joinTokenOf('join', { expiresWallMs }) });
  harness.commit({ kind: 'silence.put', silence: { ...silence, id: 'now', startWallMs: null } });
  return harness;
}

function step(harness: FsmHarness, stepMs: number): void {
  harness.wallMs += stepMs;
  harness.commit({ kind: 'clock.step', stepMs });
}

function minutesLeft({ fsm: { state }, wallMs }: FsmHarness): number[] {
  const ends = [
    state.acl.tokens.get(accessorId)!.expiresWallMs!,
    [...state.joinTokens.values()][0]!.expiresWallMs,
    activeUntil(state.silences.get('now')!, wallMs) ?? wallMs,
  ];
  return ends.map((endWallMs) => Math.max(0, Math.round((endWallMs - wallMs) / 60_000)));
}

test.each([60_000, hourMs, yearMs, -60_000, -hourMs, -yearMs])(
  'a step by %i ms and its correction leave tokens and silences their time',
  (stepMs) => {
    const harness = started();
    step(harness, stepMs);
    expect(minutesLeft(harness)).toEqual([60, 60, 60]);
    step(harness, -stepMs);
    expect(minutesLeft(harness)).toEqual([60, 60, 60]);
  },
);

test.each([hourMs, 5.5 * hourMs, yearMs, -hourMs])(
  'a silence that has not begun keeps its start through a step by %i ms and its correction',
  (stepMs) => {
    const harness = started();
    const startWallMs = startMs + 5 * hourMs;
    harness.commit({ kind: 'silence.put', silence: { ...silence, id: 'later', startWallMs } });
    for (const ms of [stepMs, -stepMs]) {
      step(harness, ms);
      expect(harness.fsm.state.silences.get('later')!.startWallMs).toBe(startWallMs);
    }
  },
);

test.each([yearMs, -yearMs])(
  'a planned silence that has begun keeps its time through a step by %i ms',
  (stepMs) => {
    const harness = started();
    const startWallMs = harness.wallMs - hourMs / 2;
    harness.commit({ kind: 'silence.put', silence: { ...silence, id: 'now', startWallMs } });
    for (const ms of [stepMs, -stepMs]) {
      step(harness, ms);
      expect(minutesLeft(harness)).toEqual([60, 60, 30]);
    }
  },
);

test('a stop of all servers counts, unless a step back shows that it was a wrong clock', () => {
  const [stopped, misled] = [started(), started()];
  stopped.wallMs += 40 * 60_000;
  misled.wallMs += yearMs;
  for (const harness of [stopped, misled]) harness.alive('web-1');
  expect([minutesLeft(stopped), minutesLeft(misled)]).toEqual([
    [20, 20, 20],
    [0, 0, 0],
  ]);
  step(stopped, -hourMs);
  step(misled, -yearMs);
  expect([minutesLeft(stopped), minutesLeft(misled)]).toEqual([
    [20, 20, 20],
    [60, 60, 60],
  ]);
});

test('a start with a wrong clock is recognized even after many more restarts', () => {
  const harness = started();
  for (const stopMs of [yearMs, ...Array<number>(40).fill(5_000)]) {
    harness.wallMs += stopMs;
    harness.alive('web-1');
  }
  step(harness, -yearMs);
  // The 40 restarts took 6 s each, with the second that the harness adds for a command.
  expect(minutesLeft(harness)).toEqual([56, 56, 56]);
});

test('a snapshot that was taken while the clock was wrong extends nothing', () => {
  const harness = started();
  step(harness, yearMs);
  const records = encode(recordsIn(1, encode(viewState(harness.fsm.state).records), commandLevels.supported));
  step(harness, -yearMs);
  harness.commit({ kind: 'silence.remove', id: 'now' });
  harness.commit({ kind: 'restore.begin', id: 'r' });
  harness.commit({ kind: 'restore.piece', id: 'r', number: 1, records });
  expect(harness.commit({ kind: 'restore.finish', id: 'r', pieces: 1 }).error).toBeNull();
  expect(minutesLeft(harness)).toEqual([60, 60, 60]);
});

test('a command with the time from before a step is not applied after it', () => {
  const harness = started();
  const { wallMs, clusterMs } = harness;
  step(harness, yearMs);
  const body = { kind: 'silence.put', silence: { ...silence, id: 'late', startWallMs: null } };
  harness.commitRaw({ wallMs, clusterMs, clockSteps: 0, idempotencyKey: null, body });
  const { silences, events } = harness.fsm.state;
  expect([silences.has('late'), events.wallMs]).toEqual([false, harness.wallMs]);
});

test('a new leader skips indexes although it had not applied a step yet', () => {
  const harness = started();
  const { wallMs, clusterMs } = harness;
  step(harness, yearMs);
  const body = { kind: 'indexes.skip' };
  harness.commitRaw({ wallMs, clusterMs, clockSteps: 0, idempotencyKey: null, body });
  expect(harness.fsm.state.events.wallMs).toBe(harness.wallMs);
  expect(harness.alive('web-9').index).toBeGreaterThan((wallMs + yearMs) * 10);
});

/** Records a period without a leader that ends now. */
function electAfter(harness: FsmHarness, leaderlessSinceWallMs: number): void {
  harness.commit({ kind: 'leader.elected', node: 's1', nodeId: '', term: 9, leaderlessSinceWallMs });
}

test.each([hourMs, -hourMs])('a period without a leader moves with a step of %i ms', (stepMs) => {
  const harness = started();
  electAfter(harness, harness.wallMs - 60_000);
  const [[from, until]] = harness.fsm.state.leaderless as [[number, number]];
  step(harness, stepMs);
  expect(harness.fsm.state.leaderless).toEqual([[from + stepMs, until + stepMs]]);
});
