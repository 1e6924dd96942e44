import { expect, test } from 'vitest';
import { GossipServers } from '../../../../agent/link/servers/gossip-servers.ts';
import type { KnownServer } from '../../../../agent/link/servers/known-servers.ts';
import { type ErrorCode, ExpectedError } from '../../../../proto/errors.ts';
import { statusOf } from '../../../proto/rpc/memory-network.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';
import { FakeServers } from '../../fake-servers.ts';

function setUp(alive: string[], savedServers: string[] = []) {
  const clock = new VirtualClock();
  const servers = new FakeServers();
  const gossip: KnownServer[] = servers.known(...alive);
  const source = new GossipServers({
    clock,
    random: new SeededRandom('pool'),
    connect: (address) => servers.connect(address),
    servers: () => [...gossip],
    savedServers: () => servers.known(...savedServers),
  });
  const setServers = (...names: string[]) => {
    gossip.splice(0, gossip.length, ...servers.known(...names));
    source.serversChanged();
  };
  return { clock, servers, link: source.link, setServers };
}

function fails(promise: Promise<unknown>): Promise<ErrorCode | 'no failure'> {
  return promise.then(
    () => 'no failure' as const,
    (error) => error.code,
  );
}

test('the link uses one server', async () => {
  const { servers, link } = setUp(['s1', 's2', 's3']);
  for (let n = 0; n < 20; n++) await link.call('status', {});
  expect(new Set(servers.calls.map(({ server }) => server)).size).toBe(1);
  expect(link.status()).toMatchObject({
    used: { name: servers.calls[0]!.server },
    disconnectedSinceWallMs: null,
  });
});

test('the agents are distributed over the servers', async () => {
  const used = new Set<string>();
  for (let seed = 0; seed < 30; seed++) {
    const servers = new FakeServers();
    const link = new GossipServers({
      clock: new VirtualClock(),
      random: new SeededRandom(seed),
      connect: (address) => servers.connect(address),
      servers: () => servers.known('s1', 's2', 's3'),
      savedServers: () => [],
    }).link;
    await link.call('status', {});
    used.add(link.status().used!.name);
  }
  expect(used.size).toBe(3);
});

test('calls at the same time share one connection', async () => {
  const { servers, link } = setUp(['s1']);
  await Promise.all(Array.from({ length: 10 }, () => link.call('status', {})));
  expect(servers.connections.get('s1')).toHaveLength(1);
});

test('when the server fails, a call without a response is sent to another one', async () => {
  const { servers, link } = setUp(['s1', 's2', 's3']);
  await link.call('status', {});
  const first = link.status().used!.name;
  servers.answers.status = (_, server) => {
    if (server !== first) return statusOf(7);
    servers.kill(first);
    throw new ExpectedError('CONNECTION_LOST');
  };
  expect((await link.call('status', {})).term).toBe(7);
  expect(link.status().used!.name).not.toBe(first);
});

test('a write without an idempotency key is not sent twice', async () => {
  const { servers, link } = setUp(['s1', 's2']);
  let writes = 0;
  servers.answers['catalog.write'] = () => {
    writes += 1;
    throw new ExpectedError('CONNECTION_LOST');
  };
  const body = { kind: 'catalog.deregister', node: 'x', serviceId: '', checkId: '' } as const;
  expect(await fails(link.call('catalog.write', { body, idempotencyKey: null }))).toBe('CONNECTION_LOST');
  expect(writes).toBe(1);
});

test('without a server, calls fail with NO_SERVERS at once, and the status has the time of the disconnect', async () => {
  const { clock, link } = setUp([]);
  link.connectNow();
  await clock.settleFor(90_000);
  expect(await fails(link.call('status', {}))).toBe('NO_SERVERS');
  expect(link.status()).toMatchObject({ used: null, disconnectedSinceWallMs: clock.wallMs() - 90_000 });
});

test('unreachable servers are tried in rounds, and calls between two rounds fail at once', async () => {
  const { clock, servers, link } = setUp(['s1', 's2']);
  servers.down.add('s1').add('s2');
  link.connectNow();
  await clock.settleFor(1);
  expect(await fails(link.call('status', {}))).toBe('NO_SERVERS');
  expect(link.status().lastFailure).toContain('connection refused by');
  servers.down.delete('s2');
  await clock.settleFor(20_000);
  expect(link.status().used?.name).toBe('s2');
});

test('the last known servers are used until gossip knows one', async () => {
  const { link } = setUp([], ['old']);
  await link.call('status', {});
  expect(link.status().used?.name).toBe('old');
});

test('the connection is closed when gossip reports the server as failed, but not if gossip never knew it', async () => {
  const { clock, link, setServers } = setUp([], ['old']);
  await link.call('status', {});
  setServers('s1');
  expect(link.status().used?.name).toBe('old');
  setServers('s1', 'old');
  setServers('s1');
  await clock.settleFor(1_000);
  expect(link.status().used?.name).toBe('s1');
});

test('a server that is failed in gossip is used when the others refuse the connection', async () => {
  const { clock, servers, link } = setUp(['s1'], ['s1', 's2']);
  servers.down.add('s1');
  link.connectNow();
  await clock.settleFor(1);
  expect(link.status().used?.name).toBe('s2');
});

test('a new server is tried at once', async () => {
  const { clock, link, setServers } = setUp([]);
  let connected = 0;
  link.onConnected(() => {
    connected += 1;
  });
  link.connectNow();
  await clock.settleFor(60_000);
  setServers('s1');
  await clock.settleFor(1);
  expect(connected).toBe(1);
});

test('a server without a leader is replaced by one with a leader', async () => {
  const { servers, link } = setUp(['s1', 's2']);
  await link.call('status', {});
  const first = link.status().used!.name;
  servers.answers.status = (_, server) => {
    if (server === first) throw new ExpectedError('NO_LEADER');
    return { ...statusOf(8), leader: 's3:8300' };
  };
  expect((await link.call('status', {})).term).toBe(8);
});

test('without a leader the link does not change the server all the time', async () => {
  const { servers, link } = setUp(['s1', 's2']);
  servers.answers.status = () => {
    throw new ExpectedError('NO_LEADER');
  };
  for (let n = 0; n < 10; n++) expect(await fails(link.call('status', {}))).toBe('NO_LEADER');
  expect([...servers.connections.values()].flat().length).toBeLessThanOrEqual(2);
});

test('after `stop` calls fail with STOPPING, and there are no new connections', async () => {
  const { clock, servers, link } = setUp(['s1']);
  await link.call('status', {});
  await link.stop();
  expect(await fails(link.call('status', {}))).toBe('STOPPING');
  await clock.settleFor(60_000);
  expect(servers.connections.get('s1')).toHaveLength(1);
});

test('without servers, the error has the reason', async () => {
  const link = new GossipServers({
    clock: new VirtualClock(),
    random: new SeededRandom('pool'),
    connect: () => Promise.reject(new Error('not reached')),
    servers: () => [],
    noServersReason: () => 'they are in datacenter "east"',
    savedServers: () => [],
  }).link;
  await expect(link.call('status', {})).rejects.toMatchObject({
    code: 'NO_SERVERS',
    message: 'No known Consul servers: they are in datacenter "east"',
  });
});

test('the link changes the server while one without a leader still holds a call', async () => {
  const { clock, servers, link } = setUp(['s1', 's2']);
  await link.call('status', {});
  const first = link.status().used!.name;
  let firstLeader = 's3:8300';
  servers.answers.status = (_, server) => ({
    ...statusOf(1),
    leader: server === first ? firstLeader : 's3:8300',
  });
  servers.answers['leader.time'] = () => new Promise(() => {});
  void link.call('leader.time', {});
  await clock.settleFor(4_000);
  expect(link.status().used!.name).toBe(first);
  firstLeader = '';
  await clock.settleFor(2_000);
  expect(link.status().used!.name).not.toBe(first);
});

test('in a large cluster, an election does not make all agents connect at once', async () => {
  const clock = new VirtualClock();
  const servers = new FakeServers();
  const names = ['s1'];
  const links = Array.from(
    { length: 100 },
    (_, seed) =>
      new GossipServers({
        clock,
        random: new SeededRandom(seed),
        connect: (address) => servers.connect(address),
        servers: () => servers.known(...names),
        memberCount: () => 5_000,
        savedServers: () => [],
      }).link,
  );
  for (const link of links) await link.call('status', {});
  names.push('s2', 's3');
  servers.answers['leader.time'] = () => {
    throw new ExpectedError('NO_LEADER');
  };
  for (const link of links) void fails(link.call('leader.time', {}));
  await clock.settleFor(1_000);
  servers.answers.status = () => ({ ...statusOf(2), leader: 's1:8300' });
  await clock.settleFor(40_000);
  expect(servers.connections.get('s2')!.splice(0).length).toBeLessThan(25);
});

test('an enrolled agent tries the saved addresses although gossip has all servers at the address of a dead one', async () => {
  const clock = new VirtualClock();
  const servers = new FakeServers();
  const saved = servers.known('s1', 's2', 's3');
  const tried: string[] = [];
  servers.kill('s1');
  const link = new GossipServers({
    clock,
    random: new SeededRandom('pool'),
    isEnrolled: true,
    connect: (address) => {
      tried.push(address.host);
      return servers.connect(address);
    },
    servers: () => saved.map((server) => ({ ...server, address: saved[0]!.address })),
    savedServers: () => saved,
  }).link;
  link.connectNow();
  await clock.settleFor(1_000);
  expect(tried).toEqual(['s1', link.status().used?.name]);
});

test('in a large cluster, idle agents replace a lost connection over 10 s, and an agent with a call at once', async () => {
  const clock = new VirtualClock();
  const servers = new FakeServers();
  const links = Array.from(
    { length: 100 },
    (_, seed) =>
      new GossipServers({
        clock,
        random: new SeededRandom(seed),
        connect: (address) => servers.connect(address),
        servers: () => servers.known(...(servers.down.size > 0 ? ['s1', 's2'] : ['s1'])),
        memberCount: () => 5_000,
        savedServers: () => [],
      }).link,
  );
  for (const link of links) await link.call('status', {});
  servers.kill('s1');
  for (const link of links) {
    void fails(link.stream('fleet.indexes', { node: 'n', nodeId: 'id' }).next());
  }
  for (const link of links.slice(0, 10)) await link.call('status', {});
  expect(servers.connections.get('s2')).toHaveLength(10);
  await clock.settleFor(2_000);
  expect(servers.connections.get('s2')!.length).toBeLessThan(40);
  await clock.settleFor(8_000);
  expect(servers.connections.get('s2')).toHaveLength(100);
});

test('the times in a batch of changes include the wait for another server', async () => {
  const { clock, servers, link } = setUp(['s1', 's2']);
  servers.answers['journal.deliver'] = (_, server) => {
    if (servers.down.size > 0) return { revision: 1 };
    servers.kill(server);
    return new Promise((_resolve, reject) =>
      clock.after(700, () => reject(new ExpectedError('CONNECTION_LOST'))),
    );
  };
  void link.call('journal.deliver', { records: [{ ageMs: 5 }], sentAtWallMs: 1_000 } as never);
  await clock.settleFor(1_000);
  expect(servers.calls.at(-1)!.params).toEqual({ records: [{ ageMs: 705 }], sentAtWallMs: 1_700 });
});

test('a server of another cluster explains the failure, although a former address is tried after it', async () => {
  const clock = new VirtualClock();
  const [fresh, former] = new FakeServers().known('a', 'b');
  const { link } = new GossipServers({
    clock,
    random: new SeededRandom('pool'),
    connect: (address) =>
      Promise.reject(new ExpectedError(address === fresh!.address ? 'FOREIGN_CLUSTER' : 'CONNECTION_LOST')),
    servers: () => [fresh!],
    savedServers: () => [former!],
  });
  await expect(link.call('status', {})).rejects.toThrow('another cluster');
  await new Promise(setImmediate);
  expect(link.status()).toMatchObject({
    lastFailure: expect.stringContaining('another cluster'),
    isForeign: true,
  });
});
