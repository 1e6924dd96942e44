/** The leader's tasks that visit all nodes or sessions must let the event loop run in between. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import type { Clock } from '../../../proto/runtime/host.ts';
import { AgentMonitor } from '../../../server/leader/agent-monitor.ts';
import type { LeaderContext } from '../../../server/leader/context.ts';
import { gossipPresence } from '../../../server/leader/liveness/gossip-presence.ts';
import { Liveness } from '../../../server/leader/liveness/liveness.ts';
import { SessionExpiry } from '../../../server/leader/session-expiry.ts';
import type { CommandBody } from '../../../server/state/fsm/command.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { FakeGossip } from '../fakes.ts';
import { FsmHarness } from '../fsm-harness.ts';
import { sessionOf } from '../state/fsm/kv/fixtures.ts';
import { contextOf } from './liveness/fixtures.ts';

const size = 1_500;
const harness = new FsmHarness();
const gossip = new FakeGossip();

beforeAll(() => {
  for (let number = 0; number < size; number++) {
    const node = `node-${number}`;
    harness.alive(node);
    gossip.setMember(node, { isRollcall: true });
    const session = sessionOf(node, { ttl: '10s', ttlMs: 10_000 });
    harness.commit({ kind: 'session.create', id: `session-${number}`, session });
  }
});

/** A leader on which each read of the state takes 0.05 ms, so that a time slice has room for few of them. */
function slowLeader() {
  const timers = new VirtualClock();
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  let reads = 0;
  const clock: Clock = {
    nowMs: () => timers.nowMs() + reads * 0.05,
    wallMs: () => timers.wallMs(),
    after: (delayMs, run) => timers.after(delayMs, run),
  };
  const state = () => {
    reads += 1;
    return harness.fsm.state;
  };
  const propose = vi.fn(async (_body: CommandBody) => {});
  const events = { onAppend: () => () => {} };
  const context = {
    ...contextOf(clock, harness, gossip),
    state,
    onChange: harness.onChange,
    propose,
    events,
  };
  /**
   * Runs the due timers, and returns the number of reads in each turn of the event loop until the task is
   * done.
   */
  const readsPerTurn = async (delayMs: number, begin = () => {}) => {
    const counts: number[] = [];
    let before = reads;
    begin();
    timers.runFor(delayMs);
    while (counts.length < 3 || counts.slice(-3).some((count) => count > 0)) {
      counts.push(reads - before);
      before = reads;
      await nextTurn();
    }
    return counts;
  };
  return { context: context as typeof context & LeaderContext, signal: stop.signal, propose, readsPerTurn };
}

function expectSlices(counts: readonly number[]): void {
  expect(counts.reduce((sum, count) => sum + count)).toBeGreaterThanOrEqual(size);
  expect(Math.max(...counts)).toBeLessThan(size / 2);
}

test('a new leader compares the catalog with gossip in slices', async () => {
  const { context, signal, readsPerTurn } = slowLeader();
  expectSlices(await readsPerTurn(0, () => void new Liveness(context, signal)));
});

test('the leader looks for agents that do not sync in slices', async () => {
  const { context, signal, readsPerTurn } = slowLeader();
  new AgentMonitor(context, () => gossipPresence(context)).start(signal);
  expectSlices(await readsPerTurn(10_000));
});

test('the leader looks for expired sessions in slices', async () => {
  const { context, signal, readsPerTurn } = slowLeader();
  new SessionExpiry(context, signal);
  await readsPerTurn(200);
  expectSlices(await readsPerTurn(200));
});

test('a session that is renewed after the search has found it expired does not expire', async () => {
  const { context, signal, propose, readsPerTurn } = slowLeader();
  const small = new FsmHarness();
  small.alive('web-1');
  const session = sessionOf('web-1', { ttl: '100ms', ttlMs: 100 });
  for (const id of ['renewed', 'forgotten']) small.commit({ kind: 'session.create', id, session });
  const expiry = new SessionExpiry({ ...context, state: () => small.fsm.state }, signal);
  await readsPerTurn(200);
  // Renew the first session when the next search reaches the second one, as a request between two slices
  // would.
  Object.defineProperty(small.fsm.state.sessions.get('forgotten'), 'ttlMs', {
    get() {
      void expiry.renew('renewed');
      return session.ttlMs;
    },
  });
  await readsPerTurn(200);
  expect(propose.mock.calls).toMatchObject([[{ kind: 'session.expire', ids: ['forgotten'] }]]);
});
