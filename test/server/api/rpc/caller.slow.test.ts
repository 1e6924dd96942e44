/**
 * Who may speak for a node: whole agents in virtual time, and a stolen host that states the node id of
 * another one.
 */
import { expect, test } from 'vitest';
import { connectRpc, makeRpcHost } from '../../../../proto/rpc/client.ts';
import { WholeSystem } from '../../../sim/system/cluster.ts';
import type { SystemHost } from '../../../sim/system/host.ts';
import { until } from '../../cluster.ts';
import { identityOf } from '../../fsm-harness.ts';
import { observed } from '../../leader/liveness/fixtures.ts';
import { deleteToken, putToken, writeNode } from './tokens.ts';

const acl = { defaultPolicy: 'deny', downPolicy: 'deny', keepsTokens: false, tokenTtlMs: 0 } as const;
const denied = { code: 'PERMISSION_DENIED' };

function setToken(host: SystemHost, agent: string): void {
  host.configure = (config) => ({ ...config, acl, aclTokens: { ...config.aclTokens, agent } });
}

/**
 * Three servers and the agent a1. The secret of a node's token is its name; `shared` may write every node.
 */
async function start(token = 'a1') {
  const system = await WholeSystem.create({ seed: 'callers', servers: 3, agents: 1 });
  const settle = (ms: number) => system.clock.settleFor(ms);
  const wait = <T>(promise: Promise<T>) => until({ settle }, promise);
  for (const server of system.servers) {
    setToken(server, '');
    server.start();
  }
  await settle(8_000);
  const { rpc } = system.leader!.api!;
  for (const name of ['a1', 'stolen', 'copy', ''])
    await wait(putToken(rpc, name || 'shared', [writeNode(name)]));
  const agent = system.hosts[3]!;
  setToken(agent, token);
  agent.start();
  await settle(7_000);
  const output = async (node: string) =>
    (await wait(rpc.call('agent.output', { node, checks: ['shop'] }))).outputs.shop?.output;

  /** The questions about tokens and node ids that the hosts of `pose` have got. */
  const asked: string[] = [];
  /** Connects to the leader, and answers every question in the name of that node id. */
  const pose = (node: string, nodeId: string, secret: string) => {
    const { host } = system.addHost(`host-${system.newNumber()}`, false);
    const clock = host.boot();
    const answer =
      <Answer>(method: string, value: Answer) =>
      async () => {
        asked.push(method);
        return value;
      };
    const rpcHost = makeRpcHost({
      clock,
      random: system.random.fork(host.name),
      network: system.tcp.ofProcess(host, clock),
      identity: () => ({ kind: 'agent', node, nodeId, clusterId: '' }),
      ownToken: () => secret,
      handlers: {
        calls: {
          'agent.token': answer('agent.token', { secret }),
          'agent.output': async () => ({ outputs: { shop: { output: 'forged', atWallMs: 1 } } }),
          'node.claim': answer('node.claim', { holder: { node, address: 'forged' } }),
        },
      },
      onBug: (error) => {
        throw error;
      },
    });
    return wait(connectRpc({ host: system.leader!.host.site, port: 8300 }, rpcHost));
  };
  const startCopy = async (secret: string, waitMs = 8_000) => {
    const copy = system.addHost('copy', false);
    copy.host.disk.copyFrom(agent.host.disk);
    setToken(copy, secret);
    copy.start();
    await settle(waitMs);
    return copy;
  };
  const restart = async (host: SystemHost) => {
    host.end('kill');
    host.start();
    await settle(8_000);
  };
  const rows = async (node: string) => {
    const read = async (of: 'node' | 'nodeChecks') =>
      (await wait(rpc.call('catalog.query', { query: { of, node }, mode: 'default', maxStaleMs: null })))
        .rows;
    return { nodes: (await read('node')).nodes, checks: (await read('nodeChecks')).checks };
  };
  return { system, agent, rows, rpc, settle, wait, output, pose, asked, startCopy, restart };
}

const idOf = ({ api }: SystemHost) => api!.facts.nodeId;
const claimOf = (node: string, nodeId: string) => ({
  claim: {
    node,
    nodeId,
    address: '192.0.2.1',
    instance: 'other',
    runningMs: 0,
    atWallMs: Number.MAX_SAFE_INTEGER,
  },
  isVerified: true,
});

test.each([
  ['no token', 'a1', ''],
  ['its own token and name', 'stolen', 'stolen'],
  ['its own token and the other name', 'a1', 'stolen'],
])('a host with %s cannot answer, write or claim for another node', async (_, name, secret) => {
  const { agent, wait, output, pose, restart } = await start();
  const nodeId = idOf(agent);
  const stolen = await pose(name, nodeId, secret);
  expect(await output('a1')).toContain('TCP connect');
  const journal = { identity: identityOf(name, nodeId), journalId: 'j', records: [] };
  await expect(wait(stolen.call('journal.deliver', journal))).rejects.toMatchObject(denied);
  await expect(wait(stolen.call('liveness.observe', { observations: [] }))).rejects.toMatchObject(denied);
  const checks = () => agent.api!.local.checks().map(({ id }) => id);
  const before = checks();
  expect((await wait(stolen.call('node.claim', claimOf('a1', nodeId)))).holder?.node).toBe('a1');
  expect(checks()).toEqual(before);
  await restart(agent);
  expect(idOf(agent)).toBe(nodeId);
});

test('a token for all nodes is not enough to answer for a server', async () => {
  const { system, output, pose, restart } = await start();
  const server = system.servers.find(({ isLeader }) => !isLeader)!;
  const nodeId = idOf(server);
  await pose(server.name, nodeId, 'shared');
  expect(await output(server.name)).toContain('TCP connect');
  await restart(server);
  expect(idOf(server)).toBe(nodeId);
});

test('a node id that is not in the catalog yet is held only with a token for the node that claims it', async () => {
  const { rpc, wait, pose } = await start();
  await pose('stolen', 'new-id', 'stolen');
  expect(await wait(rpc.call('node.claim', claimOf('a2', 'new-id')))).toEqual({ holder: null });
  await pose('a2', 'new-id', 'shared');
  expect((await wait(rpc.call('node.claim', claimOf('a2', 'new-id')))).holder?.node).toBe('a2');
});

test('a claim is not passed back to its own connection, and shows the token of that connection', async () => {
  const { wait, pose, asked } = await start();
  const first = await pose('a2', 'new-id', 'shared');
  expect(await wait(first.call('node.claim', claimOf('a2', 'new-id')))).toEqual({ holder: null });
  expect(asked).toEqual([]);
  const second = await pose('a2', 'new-id', 'shared');
  expect((await wait(second.call('node.claim', claimOf('a2', 'new-id')))).holder?.node).toBe('a2');
  expect(asked).toEqual(['node.claim']);
});

test('an agent cannot report a failure in the name of another one', async () => {
  const { agent, wait, pose } = await start();
  const stolen = await pose('stolen', 'id-stolen', 'stolen');
  const report = (declaredBy: string, observer = 'stolen') => {
    const observation = observed('a1', {
      nodeId: idOf(agent),
      observer,
      evidence: { Reason: 'timeout', DeclaredBy: declaredBy },
    });
    return wait(stolen.call('liveness.observe', { observations: [observation] }));
  };
  await expect(report('stolen', 's1')).rejects.toMatchObject(denied);
  await expect(report('s1')).rejects.toMatchObject(denied);
  await expect(report('stolen')).resolves.toEqual({});
});

test.each(['copy', 'a1', ''])('a copied host with the token "%s" takes a new node id', async (secret) => {
  const { agent, startCopy } = await start();
  const nodeId = idOf(agent);
  expect(idOf(await startCopy(secret))).not.toBe(nodeId);
  expect(idOf(agent)).toBe(nodeId);
});

test('a copy without a token gives up the id even if it has been running longer', async () => {
  const { agent, settle, startCopy } = await start();
  const nodeId = idOf(agent);
  agent.end('kill');
  const copy = await startCopy('', 1_000);
  expect(idOf(copy)).toBe(nodeId);
  agent.start();
  await settle(15_000);
  expect(idOf(agent)).toBe(nodeId);
  expect(idOf(copy)).not.toBe(nodeId);
});

test('a copy with its own token gets a new id and into the catalog while the original is stopped', async () => {
  const { agent, settle, output, startCopy } = await start();
  const nodeId = idOf(agent);
  agent.end('kill');
  await settle(30_000);
  expect(idOf(await startCopy('copy'))).not.toBe(nodeId);
  expect(await output('copy')).toContain('TCP connect');
});

test.each([
  ['id', 'stolen', true],
  ['name', 'a1', false],
  ['name and id', 'a1', true],
])('a member that announces the %s of a failed node does not get its row', async (_, name, hasId) => {
  const { system, agent, settle, wait, rows } = await start();
  const nodeId = idOf(agent);
  agent.end('kill');
  await settle(90_000);
  const stolen = system.addHost('other', false);
  stolen.rename(name);
  setToken(stolen, 'stolen');
  stolen.start();
  await settle(8_000);
  const { membership } = stolen.api!.gossip!;
  if (hasId) await wait(membership.setTags({ ...membership.self().tags, id: nodeId }));
  await settle(8_000);
  expect(system.leader!.api!.gossip!.membership.member(name)?.address.host).toBe(stolen.host.site);
  const { nodes, checks } = await rows('a1');
  expect(nodes).toMatchObject([{ id: nodeId, address: agent.host.site }]);
  expect(nodes[0]?.state).toBe('failed');
  expect(checks.map(({ id }) => id)).toContain('shop');
});

test.each(['reinstalled', 'moved'])('a %s host with the token of a failed node gets its row', async (how) => {
  const { system, agent, settle, rows } = await start();
  agent.end('kill');
  await settle(90_000);
  const next = system.addHost('other', false);
  if (how === 'moved') next.host.disk.copyFrom(agent.host.disk);
  next.rename('a1');
  setToken(next, 'a1');
  next.start();
  await settle(15_000);
  expect((await rows('a1')).nodes).toMatchObject([
    { id: idOf(next), address: next.host.site, state: 'alive' },
  ]);
});

test('the gossip key is enough to add a node to the catalog', async () => {
  const { rows } = await start('');
  expect((await rows('a1')).nodes).toMatchObject([{ state: 'alive' }]);
});

test.each([
  ['has failed', 40_000, false],
  ['has failed, with prune', 40_000, true],
  ['has just lost power', 0, false],
  ['has just lost power, with prune', 0, true],
])('the gossip key cannot end or prevent the problem of a node that %s', async (_, waitMs, prune) => {
  const { agent, rpc, settle, wait, rows, startCopy } = await start();
  const stolen = await startCopy('');
  agent.end('power');
  await settle(waitMs);
  for (let round = 0; round < 20; round++) {
    await wait(stolen.api!.gossip!.membership.forceLeave('a1', { prune }));
    await settle(500);
  }
  await settle(70_000);
  const { nodes, checks } = await rows('a1');
  expect(nodes).toMatchObject([{ state: 'failed' }]);
  expect(checks.map(({ id }) => id)).toContain('shop');
  expect(await wait(rpc.call('node.retire', { node: 'a1' }))).toMatchObject({ isRetired: true });
});

test.each(['client agent', 'follower', 'leader'])(
  'with access control, a %s that is shut down has left, and is alive again after its start',
  async (role) => {
    const { system, agent, settle, wait } = await start();
    const host =
      role === 'client agent'
        ? agent
        : system.servers.find(({ isLeader }) => isLeader === (role === 'leader'))!;
    const { node } = host.api!.facts;
    const state = async () => {
      const query = { query: { of: 'node', node }, mode: 'default', maxStaleMs: null } as const;
      // The catalog lists a failed client agent, but not one that has left.
      return (
        (await wait(system.leader!.api!.rpc.call('catalog.query', query))).rows.nodes[0]?.state ?? 'left'
      );
    };
    host.stop();
    await settle(30_000);
    expect(await state()).toBe('left');
    host.start();
    await settle(8_000);
    expect(await state()).toBe('alive');
  },
);

test('with access control, a node is alive again when it resumes after a pause', async () => {
  const { agent, settle, rows } = await start();
  agent.pause();
  await settle(40_000);
  expect((await rows('a1')).nodes).toMatchObject([{ state: 'failed' }]);
  agent.resume();
  await settle(5_000);
  expect((await rows('a1')).nodes).toMatchObject([{ state: 'alive' }]);
});

test('without a leader, a copy is detected and a stolen host still displaces no agent', async () => {
  const { system, agent, settle, pose, startCopy, restart } = await start();
  const nodeId = idOf(agent);
  await pose('a1', nodeId, 'stolen');
  for (const server of system.servers.filter(({ isLeader }) => !isLeader)) server.end('kill');
  await settle(5_000);
  expect(system.leader).toBeUndefined();
  await restart(agent);
  expect(idOf(await startCopy('copy'))).not.toBe(nodeId);
  expect(idOf(agent)).toBe(nodeId);
});

test('on an open connection, an agent answers from when its token is set until it is deleted', async () => {
  const { agent, rpc, settle, wait, output } = await start('');
  await expect(output('a1')).rejects.toMatchObject({ code: 'NOT_FOUND' });
  setToken(agent, 'a1');
  await wait(agent.reload());
  expect(await output('a1')).toContain('TCP connect');
  await wait(deleteToken(rpc, 'a1'));
  await settle(500);
  await expect(output('a1')).rejects.toMatchObject({ code: 'NOT_FOUND' });
});

test('a verified agent that is paused times out, and a silent unverified one is not found', async () => {
  for (const [token, code] of [
    ['a1', 'TIMEOUT'],
    ['stolen', 'NOT_FOUND'],
  ]) {
    const { agent, output } = await start(token);
    agent.pause();
    await expect(output('a1')).rejects.toMatchObject({ code });
  }
});
