import { expect, test } from 'vitest';
import type { SignedIndex } from '../../../proto/schema/rpc/journal.ts';
import type { LeaderContext } from '../../../server/leader/context.ts';
import { signIndex } from '../../../server/leader/index-signatures.ts';
import { LostHistory } from '../../../server/leader/lost-history.ts';
import { withWallClock } from '../../../server/raft/consensus/wall-clock.ts';
import { clientIndex } from '../../../server/state/fsm/events/skipped-indexes.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { FsmHarness } from '../fsm-harness.ts';

const hourMs = 3_600_000;

/** A leader that has just restarted. */
function restarted() {
  const harness = new FsmHarness();
  harness.alive('web-1');
  const reported: string[] = [];
  harness.commit({ kind: 'notify.linkKey', key: 'key' });
  harness.commit({ kind: 'indexes.skip' });
  const lostHistory = new LostHistory({
    clock: withWallClock(new VirtualClock(), () => harness.wallMs),
    logger: { debug() {}, info() {}, warn() {}, error() {} },
    state: () => harness.fsm.state,
    propose: (async (body) => harness.commit(body)) as LeaderContext['propose'],
    reportUnsignedIndex: async (node) => void reported.push(node),
    confirmLeader: async () => {},
  });
  return { harness, state: harness.fsm.state, lostHistory, reported };
}

test.each([
  [0.5, 1],
  [2, 0],
])('an offset after the last event, %d hours after a restart, causes %i gaps', async (hours, gaps) => {
  const { harness, state, lostHistory } = restarted();
  harness.wallMs += hours * hourMs;
  await lostHistory.checkSubscriber(999, true);
  expect(state.events.gaps).toHaveLength(gaps);
});

test('indexes continue after the index that an agent has seen, although the clock of the leader is behind', async () => {
  const { harness, state, lostHistory } = restarted();
  const seenIndex = (harness.wallMs + 24 * hourMs) * 10;
  await lostHistory.checkAgent('web-1', signIndex('key', seenIndex));
  expect(clientIndex(state)).toBeGreaterThan(seenIndex);
});

test.each<[string, SignedIndex]>([
  ['a future index without a signature', [2 ** 50, '']],
  ['a skipped index with the signature of another index', [999, signIndex('key', 1)[1]]],
  ['an index that another cluster has signed', signIndex('other', 999)],
])('%s causes no gap, and the host is reported once', async (_, seen) => {
  const { state, lostHistory, reported } = restarted();
  const index = clientIndex(state);
  for (let call = 0; call < 3; call++) await lostHistory.checkAgent('web-1', seen);
  expect([state.events.gaps, clientIndex(state), reported]).toEqual([[], index, ['web-1']]);
});

test.each([999, 2 ** 45])(
  'the signed index %i of a lost entry causes only one gap, however often it is sent',
  async (index) => {
    const { harness, state, lostHistory } = restarted();
    for (let restart = 0; restart < 12; restart++) {
      const current = lostHistory.signedIndex();
      await lostHistory.checkAgent('web-1', signIndex('key', index));
      harness.wallMs += hourMs;
      harness.commit({ kind: 'indexes.skip' });
      await lostHistory.checkAgent('web-1', current);
    }
    expect(state.events.gaps).toHaveLength(1);
  },
);
