import { expect, test } from 'vitest';
import { encode } from '../../../../proto/encoding/codec.ts';
import { everyEvent } from '../../../../proto/filter/event-filter.ts';
import { connectRpc } from '../../../../proto/rpc/client.ts';
import { streamsServedMax } from '../../../../proto/rpc/dispatcher.ts';
import { encodeFrame } from '../../../../proto/rpc/frames.ts';
import { HostBudgets } from '../../../../server/api/rpc/host-budgets.ts';
import { RpcListener } from '../../../../server/api/rpc/listener.ts';
import { connected } from '../../../proto/rpc/connected.ts';
import { MemoryNetwork, testHost } from '../../../proto/rpc/memory-network.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

const at = { host: '127.0.0.2', port: 8300 };
const readOf = (expression: string) => ({ after: null, logId: '', filter: { ...everyEvent, expression } });

test.each(['calls', 'streams'])(
  'the %s of all connections of a host share one memory limit',
  async (kind) => {
    const [clock, network] = [new VirtualClock(), new MemoryNetwork()];
    const running: Array<(value: never) => void> = [];
    const wait = () => new Promise<never>((resolve) => running.push(resolve));
    const handlers = {
      calls: { 'events.search': wait },
      streams: {
        async *'events.read'() {
          yield await wait();
        },
      },
    };
    await new RpcListener(testHost({ clock, network, identity: { nodeId: 'server' }, handlers }), {
      at,
    }).start();
    /** Sends requests on a new connection, closes it, and returns how many handlers have started. */
    const send = async (nodeId: string, count: number, sent = kind) => {
      const rpc = await connectRpc(at, testHost({ clock, network, identity: { kind: 'agent', nodeId } }));
      const [before, params] = [running.length, readOf(' '.repeat(4_096))];
      for (let n = 0; n < count; n++) {
        const request =
          sent === 'calls'
            ? rpc.call('events.search', params as never)
            : rpc.stream('events.read', params).next();
        request.catch(() => {});
      }
      await clock.settleFor(10);
      rpc.drop('closed by the test');
      await clock.settleFor(10);
      return running.length - before;
    };
    expect(await send('a', 500)).toBeLessThan(500);
    expect(await send('a', 1)).toBe(0);
    expect(await send('b', 1)).toBe(1);
    expect(await send('a', 1, kind === 'calls' ? 'streams' : 'calls')).toBe(1);
    running[0]!({} as never);
    expect(await send('a', 2)).toBe(1);
  },
);

test('a host can use all streams of a connection for small watches, but only a few for large ones', () => {
  const open = (count: number, bytes: number) => () => {
    const budgets = new HostBudgets();
    for (let n = 0; n < count; n++) budgets.reserve('a', 'streams', readOf('ServiceName == "shop"'), bytes);
  };
  expect(open(streamsServedMax, 300)).not.toThrow();
  expect(open(32, 3 * 2 ** 20)).toThrow('the streams of this host use too much memory');
});

test('all calls of one host leave room on the connection from a follower to the leader', async () => {
  const calls = {
    status: () => new Promise<never>(() => {}),
    'node.retire': async () => ({ isRetired: true }),
  };
  const { near } = await connected({ calls });
  const budgets = new HostBudgets();
  expect(() => {
    for (let n = 0; n < 20_000; n++) {
      budgets.reserve('a', 'calls', {}, 0);
      near.call('status', {}).catch(() => {});
    }
  }).toThrow('the calls of this host');
  expect(await near.call('node.retire', { node: 'b' })).toEqual({ isRetired: true });
});

test('a stream ends when its ID is used again', async () => {
  const signals: AbortSignal[] = [];
  const { streams, clock } = await connected({
    streams: {
      async *'events.read'(_params, _peer, signal) {
        signals.push(signal);
        yield { Position: 0 };
      },
    },
  });
  const frame = [encodeFrame('open', 1, encode(['events.read', {}, 0]))].flat();
  streams[0].write(Buffer.concat([...frame, ...frame]));
  await clock.settleFor(1);
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, false]);
});
