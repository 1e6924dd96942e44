import { expect, test } from 'vitest';
import { NodeIdCheck } from '../../../../agent/link/servers/node-id-check.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import type { NodeIdClaim, NodeIdHolder, Rpc, RpcCalls } from '../../../../proto/rpc/rpc.ts';
import { sleep } from '../../../../proto/runtime/tasks/notifier.ts';
import { makeHandlers } from '../../../../server/api/rpc/dispatch.ts';
import type { MethodContext } from '../../../../server/api/rpc/methods/context.ts';
import { MemoryNetwork, testHost } from '../../../proto/rpc/memory-network.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

const nodeId = 'id-of-the-image';

function claim(context: MethodContext, params: RpcCalls['node.claim']['params']) {
  return makeHandlers(context).calls['node.claim'](params, {
    kind: 'agent',
    nodeId,
    node: params.claim.node,
    clusterId: '',
  });
}

interface TestAgent {
  readonly node: string;
  readonly check: NodeIdCheck;
  readonly copies: NodeIdClaim[];
  holder: NodeIdHolder | null;
  /** This agent does not respond. */
  silent: boolean;
  asked: number;
}

/** A server with its connected agents. It has the real method `node.claim`. */
class Cluster {
  readonly clock = new VirtualClock();
  readonly network = new MemoryNetwork();
  readonly agents: TestAgent[] = [];

  start(node: string, seed = node): TestAgent {
    const copies: NodeIdClaim[] = [];
    const agent = { node, copies, holder: null, silent: false, asked: 0 } as Omit<TestAgent, 'check'>;
    const check = new NodeIdCheck({
      clock: this.clock,
      random: new SeededRandom(seed),
      rpcHost: testHost({
        clock: this.clock,
        network: this.network,
        identity: { kind: 'agent', nodeId: '' },
      }),
      nodeId,
      node,
      address: `${node}.example`,
      onInUse: (holder) => {
        agent.holder = holder;
      },
      onCopy: (copy) => void copies.push(copy),
    });
    const started = Object.assign(agent, { check });
    this.agents.push(started);
    return started;
  }

  /** Calls the server from a connected agent. */
  readonly server: Pick<Rpc, 'call'> = {
    call: ((_method: string, params: never) => claim(this.#context, params)) as Rpc['call'],
  };

  /** A server at this address that answers claims. With `only`, it is connected to no other agent. */
  async listen(host: string, id = `id-${host}`, only?: TestAgent): Promise<void> {
    const answer = async (params: Parameters<typeof claim>[1]) =>
      only?.check.answer(params.claim) ?? claim(this.#context, params);
    const handlers = { calls: { 'node.claim': answer } };
    const rpcHost = testHost({
      clock: this.clock,
      network: this.network,
      identity: { nodeId: id },
      handlers: handlers as never,
    });
    const { RpcListener } = await import('../../../../server/api/rpc/listener.ts');
    await new RpcListener(rpcHost, { at: { host, port: 8300 } }).start();
  }

  /** Advances the clock until the promise has settled. */
  async until<T>(promise: Promise<T>): Promise<T> {
    let isOver = false;
    promise.then(
      () => (isOver = true),
      () => (isOver = true),
    );
    while (!isOver) await this.clock.settleFor(10);
    return promise;
  }

  get #context(): MethodContext {
    const callable = this.agents.map((agent) => ({
      call: async (_method: string, params: { claim: NodeIdClaim }) => {
        agent.asked += 1;
        return agent.silent ? new Promise(() => {}) : agent.check.answer(params.claim);
      },
    }));
    const context: Pick<MethodContext, 'clock' | 'otherServers' | 'tokens' | 'consensus' | 'leaderTasks'> & {
      agents: () => unknown;
    } = {
      clock: this.clock,
      agents: () => callable,
      otherServers: () => [],
      tokens: null,
      consensus: () => null,
      leaderTasks: () => null,
    };
    return context as unknown as MethodContext;
  }
}

test('of two agents with the same node id, the newer one gives it up, and both are notified', async () => {
  const cluster = new Cluster();
  const original = cluster.start('web-1');
  await cluster.clock.settleFor(60_000);
  await original.check.ask(cluster.server);
  const copy = cluster.start('web-2');
  await expect(copy.check.ask(cluster.server)).rejects.toMatchObject({ code: 'NODE_ID_IN_USE' });
  expect(copy.holder).toEqual({ node: 'web-1', address: 'web-1.example' });
  expect(original.holder).toBeNull();
  // The copy repeats its claim, and another server forwards it.
  await copy.check.ask(cluster.server).catch(() => {});
  expect(original.copies).toMatchObject([{ node: 'web-2' }]);
});

test('an agent that was disconnected when its copy started gets its node id back', async () => {
  const cluster = new Cluster();
  const original = cluster.start('web-1');
  await cluster.clock.settleFor(60_000);
  original.silent = true;
  const copy = cluster.start('web-2');
  await cluster.until(copy.check.ask(cluster.server));
  original.silent = false;
  copy.check.repeat(
    () => copy.check.ask(cluster.server),
    () => 600_000,
  );
  await original.check.ask(cluster.server);
  await cluster.clock.settleFor(1_000);
  expect(original.holder).toBeNull();
  expect(copy.holder).toMatchObject({ node: 'web-1' });
});

test('a claim that a suspended server forwards late has no effect', async () => {
  const cluster = new Cluster();
  const agent = cluster.start('web-1');
  await cluster.clock.settleFor(60_000);
  const late: NodeIdClaim[] = [];
  const paused = {
    call: (_method: string, { claim }: { claim: NodeIdClaim }) => {
      late.push(claim);
      return Promise.reject(new ExpectedError('TIMEOUT'));
    },
  } as unknown as Rpc;
  await agent.check.ask(paused);
  // To the process that sent it, and to the one after a restart.
  agent.check.answer(late[0]!);
  expect(agent.copies).toEqual([]);
  agent.silent = true;
  const restarted = cluster.start('web-1', 'second life');
  restarted.check.repeat(
    () => restarted.check.ask(cluster.server),
    () => 600_000,
  );
  restarted.check.answer(late[0]!);
  await cluster.clock.settleFor(10_000);
  expect(restarted.holder).toBeNull();
});

test('a restart keeps the node id, also while the server has the connection of the old process', async () => {
  const cluster = new Cluster();
  cluster.start('web-1').silent = true;
  const restarted = cluster.start('web-1', 'second life');
  await cluster.until(restarted.check.ask(cluster.server));
  expect(restarted.holder).toBeNull();
  expect(cluster.agents[0]!.asked).toBe(1);
});

test('of fifty agents from one image that start at the same time, one keeps the node id', async () => {
  const cluster = new Cluster();
  const agents = Array.from({ length: 50 }, (_, number) => cluster.start(`web-${number}`));
  await Promise.allSettled(agents.map(({ check }) => check.ask(cluster.server)));
  expect(agents.filter(({ holder }) => holder === null)).toHaveLength(1);
});

test('a copied virtual machine with a running agent is detected as a copy', async () => {
  const cluster = new Cluster();
  const original = cluster.start('web-1', 'memory');
  await cluster.clock.settleFor(5);
  const copy = cluster.start('web-1', 'memory');
  await expect(copy.check.ask(cluster.server)).rejects.toMatchObject({ code: 'NODE_ID_IN_USE' });
  expect(original.holder).toBeNull();
});

test('a server starts when enough others have confirmed its node id, and then keeps it', async () => {
  const cluster = new Cluster();
  const server = cluster.start('s1');
  const addresses = ['s1', 's2', 's3'].map((host) => ({ host, port: 8300 }));
  // The response of its own listener does not count.
  await cluster.listen('s1', nodeId);
  let waits = 0;
  let isConfirmed = false;
  const confirmed = server.check
    .confirm(
      1,
      () => addresses,
      () => void waits++,
    )
    .then(() => (isConfirmed = true));
  await cluster.clock.settleFor(3_000);
  expect(isConfirmed).toBe(false);
  expect(waits).toBeGreaterThan(1);
  await cluster.listen('s2');
  await cluster.until(confirmed);

  const older = { nodeId, node: 's9', address: '', instance: '0', runningMs: 1e9, atWallMs: 0 };
  expect(server.check.answer(older)).toEqual({ holder: { node: 's1', address: 's1.example' } });
});

test('a delayed claim of the previous process is not reported as a copy', async () => {
  const cluster = new Cluster();
  const claim = { nodeId, node: 'web', address: 'old', instance: 'previous', runningMs: 5_000 };
  const atWallMs = cluster.clock.wallMs();
  await cluster.clock.settleFor(1_000);
  const restarted = cluster.start('web');
  await cluster.clock.settleFor(10_000);
  restarted.check.answer({ ...claim, atWallMs });
  expect(restarted.copies).toEqual([]);
  restarted.check.answer({ ...claim, instance: 'copy', atWallMs: cluster.clock.wallMs() });
  expect(restarted.copies).toHaveLength(1);
});

test('a copied server is not confirmed while the original runs', async () => {
  const cluster = new Cluster();
  const original = cluster.start('s1');
  await cluster.until(
    original.check.confirm(
      0,
      () => [],
      () => {},
    ),
  );
  await cluster.listen('s2');
  const copy = cluster.start('s4');
  const confirmed = copy.check.confirm(
    1,
    () => [{ host: 's2', port: 8300 }],
    () => {},
  );
  await expect(cluster.until(confirmed)).rejects.toMatchObject({ code: 'NODE_ID_IN_USE' });
});

test('`stop` ends the wait of a server', async () => {
  const cluster = new Cluster();
  const { check } = cluster.start('s1');
  const confirmed = check.confirm(
    1,
    () => [],
    () => {},
  );
  await cluster.clock.settleFor(100);
  check.stop();
  await expect(cluster.until(confirmed)).rejects.toMatchObject({ code: 'STOPPING' });
});

test('the original keeps its id when its claim waits for a connection while the copy gets older', async () => {
  const cluster = new Cluster();
  const original = cluster.start('original');
  await cluster.clock.settleFor(3_000);
  cluster.start('copy');
  const call: Rpc['call'] = async (...request) => {
    await new Promise<void>((resolve) => cluster.clock.after(6_000, resolve));
    return cluster.server.call(...request);
  };
  expect(await cluster.until(original.check.ask({ call }))).toBe(false);
  expect(original.holder).toBeNull();
});

test('of two servers that run Raft with one id, the one that the others are connected to keeps it', async () => {
  const cluster = new Cluster();
  const [paused, copy] = [cluster.start('s3'), cluster.start('s4')];
  for (const server of [paused, copy]) {
    await cluster.until(
      server.check.confirm(
        0,
        () => [],
        () => {},
      ),
    );
    await cluster.listen(server.node, nodeId, server);
  }
  await cluster.listen('s1', 'id-s1', copy);
  const addresses = ['s1', 's3', 's4'].map((host) => ({ host, port: 8300 }));
  await cluster.until(Promise.allSettled([copy, paused].map(({ check }) => check.askServers(addresses))));
  expect([paused.holder?.node, copy.holder]).toEqual(['s4', null]);
});

test.each([
  ['a running virtual machine was cloned', 'first', 0],
  ['two copies have started 300 ms apart', 'second', 300],
])(
  'on a slow link exactly one remote agent keeps the id when two claims cross after %s',
  async (_, seed, apartMs) => {
    const clock = new VirtualClock();
    const make = (name: string) =>
      new NodeIdCheck({
        ...{ clock, nodeId, node: 'r1', address: '', isRemote: true, onInUse() {}, onCopy() {} },
        random: new SeededRandom(name),
        rpcHost: testHost({ clock, network: new MemoryNetwork() }),
      });
    const ask = (own: NodeIdCheck, other: NodeIdCheck) => {
      const call = async (_method: string, params: { claim: NodeIdClaim }) => {
        await sleep(clock, 800);
        const answer = other.answer(params.claim);
        await sleep(clock, 800);
        return answer;
      };
      own.ask({ call: call as Rpc['call'] }).catch(() => {});
    };
    const first = make('first');
    await clock.settleFor(apartMs);
    const second = make(seed);
    await clock.settleFor(1_000);
    ask(second, first);
    await clock.settleFor(50);
    ask(first, second);
    await clock.settleFor(2_000);
    expect([first.isInUse, second.isInUse]).toEqual([false, true]);
  },
);
