import { expect, test } from 'vitest';
import { type LastRun, OwnAbsences } from '../../../agent/server-client/own-absences.ts';
import type { Observation, Rpc } from '../../../proto/rpc.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';

const nowMs = new VirtualClock().wallMs();

test.each<[string, Partial<LastRun>, string[]]>([
  ['a crash is reported once, without a length', {}, ['failed 0']],
  [
    'a clean stop is reported with its length',
    { exit: { state: 'left', fromMs: nowMs - 9_000 } },
    ['left 9000'],
  ],
  ['a quick restart is not reported', { exit: { state: 'left', fromMs: nowMs - 2_000 } }, []],
  ['a quick restart after a crash is not reported', { savedMs: nowMs - 2_000 }, []],
  ['the run of the host from which the data directory was copied is not reported', { nodeId: 'other' }, []],
  ['a run under another name is not reported', { node: 'other' }, []],
  [
    'times in the future are not reported after the clock was set back',
    { savedMs: nowMs + 90_000, unsent: [{ state: 'left', fromMs: nowMs, untilMs: nowMs + 80_000 }] },
    [],
  ],
])('%s', async (_, last, expected) => {
  const clock = new VirtualClock();
  const identity = { node: 'web', nodeId: 'id' };
  const sent: Observation[] = [];
  const call = async (_method: string, { observations = [] }) => sent.push(...observations);
  new OwnAbsences({
    ...identity,
    clock,
    rpc: { call } as unknown as Rpc,
    stored: { read: () => ({ ...identity, savedMs: 0, exit: null, unsent: [], ...last }), write: () => {} },
    lastRanWallMs: nowMs - 60_000,
    runningMs: 0,
  });
  await clock.settleFor(60_000);
  expect(sent.map(({ state, fromAgoMs, untilAgoMs }) => `${state} ${fromAgoMs - untilAgoMs!}`)).toEqual(
    expected,
  );
});
