import { expect, test, vi } from 'vitest';
import { gossipProfiles } from '../../../../agent/gossip/core/config.ts';
import { errorGuard } from '../../../../agent/gossip/core/error-guard.ts';
import { Gossip } from '../../../../agent/gossip/core/gossip.ts';
import { Keyring } from '../../../../agent/gossip/core/keyring.ts';
import type { GossipOptions } from '../../../../agent/gossip/core/options.ts';
import type { StreamReader } from '../../../../agent/gossip/core/stream-transport.ts';
import { encodeMessage, encodeStreamMessage } from '../../../../proto/gossip/memberlist-codec.ts';
import { serfStructs } from '../../../../proto/gossip/messages.ts';
import { encodeSerf } from '../../../../proto/gossip/serf/serf-codec.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';
import { aliveOf } from './harness.ts';

const from = { host: '10.0.0.2', port: 8301 };
const bug = () => {
  throw new Error('a bug');
};
const onEvent: GossipOptions['onEvent'] = ({ kind }) => kind === 'change' && bug();
const pushPull = (name: string, userState: Uint8Array = new Uint8Array(0)) =>
  encodeStreamMessage({
    type: 'pushPull',
    join: false,
    nodes: [{ ...aliveOf(name), name, state: 'alive' }],
    userState,
  });

function start(options: Partial<GossipOptions>) {
  const clock = new VirtualClock();
  const readers: (StreamReader | null)[] = [];
  const gossip = new Gossip({
    name: 'me',
    advertise: { host: '10.0.0.1', port: 8301 },
    tags: {},
    config: gossipProfiles.lan,
    label: '',
    keyring: new Keyring([]),
    clock,
    random: new SeededRandom(1),
    send: () => {},
    streams: { exchange: (_to, _request, _timeoutMs, reader) => readers.push(reader) },
    onEvent: () => {},
    ...options,
  });
  gossip.start();
  return { clock, gossip, readers };
}

test('an exception for a packet, a request or a response drops only that input', () => {
  const [onError, onJoined] = [vi.fn(), vi.fn()];
  const { gossip, readers } = start({ onEvent, guard: errorGuard(onError) });
  gossip.receivePacket(from, encodeMessage(aliveOf('a')));
  expect(gossip.acceptStream(from).receive(pushPull('b'))).toEqual({ done: true, reply: null });
  gossip.join([from], onJoined);
  readers[0]!.receive(pushPull('c'));
  expect(onError).toHaveBeenCalledTimes(3);
  expect(onJoined.mock.calls).toEqual([[[expect.stringContaining('internal error')]]]);
});

test('without a guard, as in simulations, the exception is not caught', () => {
  expect(() => start({ onEvent }).gossip.receivePacket(from, encodeMessage(aliveOf('a')))).toThrow('a bug');
});

test('failure detection goes on after exceptions while sending and in timers', () => {
  const onJoined = vi.fn();
  const { clock, gossip } = start({
    onEvent,
    send: bug,
    streams: { exchange: bug },
    guard: errorGuard(() => {}),
  });
  gossip.join([from], onJoined);
  for (const name of ['a', 'b']) gossip.receivePacket(from, encodeMessage(aliveOf(name)));
  clock.runFor(120_000);
  expect(onJoined).toHaveBeenCalledOnce();
  expect(gossip.members().map(({ state }) => state)).toEqual(['alive', 'failed', 'failed']);
});

test('the largest Lamport time in a message, a push/pull or the snapshot stops neither events nor queries', () => {
  const ltime = Number.MAX_SAFE_INTEGER;
  const kinds: string[] = [];
  const { gossip, readers } = start({
    lastClocks: { member: ltime, event: ltime, query: ltime },
    onEvent: ({ kind }) => kinds.push(kind),
  });
  const sendAll = (time: number) => {
    for (const type of ['serf.join', 'serf.leave', 'serf.userEvent', 'serf.query'] as const) {
      const payload = encodeSerf({ ...serfStructs[type].zero, ltime: time });
      gossip.receivePacket(from, encodeMessage({ type: 'user', payload }));
    }
  };
  sendAll(ltime);
  gossip.join([from], () => {});
  const state = { ltime, eventLtime: ltime, queryLtime: ltime, statusLtimes: new Map([['a', ltime]]) };
  readers[0]!.receive(pushPull('a', encodeSerf({ ...serfStructs['serf.pushPull'].zero, ...state })));
  kinds.length = 0;
  sendAll(5);
  expect(kinds).toEqual(['user-event', 'query']);
  expect(gossip.clocks()).toEqual({ member: 5, event: 5, query: 5 });
});
