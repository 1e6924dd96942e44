/** The links of both kinds of agents, over real RPC connections in memory. */
import { describe, expect, test } from 'vitest';
import { RemoteServers } from '../../../../agent/link/remote/remote-servers.ts';
import { GossipServers } from '../../../../agent/link/servers/gossip-servers.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { RpcConnection } from '../../../../proto/rpc/connection.ts';
import { handshake } from '../../../../proto/rpc/handshake/handshake.ts';
import { sleep } from '../../../../proto/runtime/tasks/notifier.ts';
import { MemoryNetwork, memoryPair, statusOf, testHost } from '../../../proto/rpc/memory-network.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';
import { FakeServers } from '../../fake-servers.ts';

/** Connects an agent to `s1`. A remote agent has one URL, whose load balancer takes the servers in turn. */
async function start(kind: 'client' | 'remote', others = ['s2']) {
  const [clock, network] = [new VirtualClock(), new MemoryNetwork()];
  const names = ['s1'];
  const faults = { down: '', leaderless: '', frozen: '' };
  const seen = { dials: 0, prepared: 0, deliveries: [] as string[], moves: [] as boolean[] };
  const connect = async (node: string) => {
    seen.dials += 1;
    await sleep(clock, 10);
    if (node === faults.down) throw new ExpectedError('CONNECTION_LOST');
    const hasLeader = async () =>
      node === faults.frozen ? new Promise<never>(() => {}) : node !== faults.leaderless;
    const calls = {
      status: async () => ({ ...statusOf(1), leader: (await hasLeader()) ? 's1:8300' : '' }),
      'remote.ping': async () => ({ hasLeader: await hasLeader() }),
      'journal.deliver': async () => {
        seen.deliveries.push(node);
        await sleep(clock, 40_000);
        return { node } as never;
      },
    };
    const agent = testHost({ clock, network, identity: { nodeId: 'a1', kind: 'agent' } });
    const server = testHost({
      clock,
      network,
      identity: { nodeId: node, node, kind: 'server' },
      handlers: { calls },
    });
    const [near, far] = memoryPair();
    const results = await Promise.all([handshake(near, 'caller', agent), handshake(far, 'listener', server)]);
    new RpcConnection(far, 'listener', results[1], server);
    return new RpcConnection(near, 'caller', results[0], agent);
  };
  const ports = { clock, random: new SeededRandom('move'), prepare: async () => void seen.prepared++ };
  const { link } =
    kind === 'client'
      ? new GossipServers({
          ...ports,
          connect: ({ host }) => connect(host),
          servers: () => new FakeServers().known(...names),
          savedServers: () => [],
        })
      : new RemoteServers({
          ...ports,
          failedAfterMs: 60_000,
          urls: ['https://servers.example.com'],
          sentUrls: { read: () => [], write() {}, saved: async () => {} },
          isSyncDelayed: () => false,
          connect: () => connect(names[seen.dials % names.length]!),
        });
  link.connectNow();
  await clock.settleFor(100);
  names.push(...others);
  link.onConnected((isMove) => seen.moves.push(isMove));
  const deliver = () => link.call('journal.deliver', { records: [], sentAtWallMs: 0 } as never);
  return { clock, link, faults, seen, deliver, first: link.connection as RpcConnection };
}

describe.each(['client', 'remote'] as const)('a %s agent', (kind) => {
  test('moves once on advice, and a slow call ends on the old connection without being repeated', async () => {
    const { clock, link, seen, deliver, first } = await start(kind);
    const answer = deliver();
    void link.move(first.peer);
    void link.move(first.peer);
    await clock.settleFor(100);
    expect(link.status().used?.name).toBe('s2');
    void link.move(first.peer);
    await clock.settleFor(41_000);
    expect([await answer, await first.closed]).toEqual([{ node: 's1' }, undefined]);
    expect(seen).toEqual({ dials: 2, prepared: 1, deliveries: ['s1'], moves: [true] });
  });

  test.each(['down', 'leaderless', 'missing'] as const)('stays if the other server is %s', async (fault) => {
    const { clock, link, faults, seen, first } = await start(kind, fault === 'missing' ? [] : ['s2']);
    if (fault !== 'missing') faults[fault] = 's2';
    void link.move(first.peer);
    await clock.settleFor(120_000);
    expect(link.connection).toBe(first);
    expect(seen.dials).toBeLessThanOrEqual(4);
  });

  test('checks its node id if the old connection closes during a move', async () => {
    const { clock, link, seen, first } = await start(kind);
    void link.move(first.peer);
    void first.close();
    await clock.settleFor(20_000);
    expect(seen).toMatchObject({ dials: 2, prepared: 2, moves: [false] });
  });
});

test('a client agent moves only to a server that the advice names', async () => {
  const { clock, link, faults, first } = await start('client', ['s2', 's3', 's4', 's5']);
  faults.down = 's2';
  for (const [to, used] of [
    ['s2', 's1'],
    ['s4', 's4'],
  ] as const) {
    void link.move(first.peer, [to]);
    await clock.settleFor(100);
    expect(link.status().used?.name).toBe(used);
  }
});

test('a client agent sends its changes to another server within 4 s if its server is frozen', async () => {
  const { clock, faults, seen, deliver } = await start('client');
  faults.frozen = 's1';
  void deliver();
  await clock.settleFor(4_000);
  expect(seen).toMatchObject({ deliveries: ['s1', 's2'], moves: [false] });
});
