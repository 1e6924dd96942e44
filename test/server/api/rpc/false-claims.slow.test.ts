/**
 * A host with a valid token for its own node sends false requests and answers to whole servers, in virtual
 * time.
 */

import { expect, test } from 'vitest';
import { withToken } from '../../../../agent/link/servers/with-token.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { everyEvent } from '../../../../proto/filter/event-filter.ts';
import { connectRpc, type Handlers, makeRpcHost } from '../../../../proto/rpc/client.ts';
import type { Observation } from '../../../../proto/rpc/rpc.ts';
import type { PolicyRule } from '../../../../proto/schema/acl.ts';
import type { StreamRecord } from '../../../../proto/schema/event.ts';
import { followRecords } from '../../../event-records.ts';
import { WholeSystem } from '../../../sim/system/cluster.ts';
import type { SystemHost } from '../../../sim/system/host.ts';
import { until } from '../../cluster.ts';
import { identityOf } from '../../fsm-harness.ts';
import { observed } from '../../leader/liveness/fixtures.ts';
import { putToken, writeNode } from './tokens.ts';

const acl = { defaultPolicy: 'deny', downPolicy: 'deny', keepsTokens: false, tokenTtlMs: 0 } as const;
const subscriber: PolicyRule[] = [
  { resource: 'node', name: '', isPrefix: true, access: 'read' },
  { resource: 'service', name: '', isPrefix: true, access: 'read' },
  { resource: 'cursor', name: 'pager', isPrefix: false, access: 'write' },
];

/**
 * Three servers, the honest agent a1, and the agent a2, whose token is stolen. The secret of a node's token
 * is its name.
 */
async function start() {
  const system = await WholeSystem.create({ seed: 'false claims', servers: 3, agents: 2 });
  const settle = (ms: number) => system.clock.settleFor(ms);
  const wait = <T>(promise: Promise<T>) => until({ settle }, promise);
  const startWithToken = (host: SystemHost, agent: string) => {
    host.configure = (config) => ({ ...config, acl, aclTokens: { ...config.aclTokens, agent } });
    host.start();
  };
  const follower = () => system.servers.find(({ isLeader }) => !isLeader)!.api!.rpc;
  for (const server of system.servers) startWithToken(server, '');
  await settle(8_000);
  await wait(putToken(follower(), 'subscriber', subscriber));
  for (const host of system.clients) {
    await wait(putToken(follower(), host.name, [writeNode(host.name)]));
    startWithToken(host, host.name);
  }
  await settle(7_000);
  const [honestId, stolenId] = system.clients.map(({ api }) => api!.facts.nodeId) as [string, string];

  /** Connects to the leader as a2. */
  const connect = (nodeId: string, calls: object = {}) => {
    const { host } = system.addHost(`host-${system.newNumber()}`, false);
    const clock = host.boot();
    const rpcHost = makeRpcHost({
      clock,
      random: system.random.fork(host.name),
      network: system.tcp.ofProcess(host, clock),
      identity: () => ({ kind: 'agent', node: 'a2', nodeId, clusterId: '' }),
      ownToken: () => 'a2',
      handlers: { calls: { 'agent.token': async () => ({ secret: 'a2' }), ...calls } } as Handlers,
      onBug: (error) => {
        throw error;
      },
    });
    return wait(connectRpc({ host: system.leader!.host.site, port: 8300 }, rpcHost));
  };
  /** What a subscriber without `operator:write` gets within 2 s. */
  const read = async (after: number, cursor?: string) => {
    const records: StreamRecord[] = [];
    const abort = new AbortController();
    const request = { after, cursor, logId: '', filter: everyEvent };
    const feed = followRecords(withToken(follower(), 'subscriber'), request, {
      clock: system.clock,
      signal: abort.signal,
    });
    const reading = async () => {
      for await (const record of feed) records.push(record);
    };
    system.clock.after(2_000, () => abort.abort());
    await wait(reading());
    return {
      gaps: records.flatMap((each) => ('Gap' in each ? each.Gap : [])),
      events: records.filter((each) => 'Kind' in each),
    };
  };
  return { system, honestId, stolenId, settle, wait, follower, connect, read };
}

test('after a restart of the servers, an invented index or offset causes no gap for others', async () => {
  const { system, stolenId, settle, wait, follower, connect, read } = await start();
  const { lastOffset } = await wait(follower().call('status', {}));
  for (const server of system.servers) {
    server.end('kill');
    server.start();
  }
  await settle(10_000);
  const stolen = await connect(stolenId);
  const journal = { identity: identityOf('a2', stolenId), journalId: 'j', revision: 0, digest: '' };
  await wait(stolen.call('journal.digest', { ...journal, seenIndex: [9_999, 'invented'] }));
  await wait(
    follower().call('cursor.acknowledge', { name: 'pager', offset: 9_999 }, { token: 'subscriber' }),
  );
  for (const cursor of [undefined, 'pager']) {
    const { gaps, events } = await read(9_999, cursor);
    expect([gaps, events[0]?.Offset]).toMatchObject([[{ From: 10_000, To: lastOffset }], lastOffset + 1]);
  }
  const { gaps, events } = await read(1);
  expect(gaps).toEqual([]);
  expect(events.find(({ Check }) => Check === '_agent_index')).toMatchObject({ Node: 'a2', To: 'warning' });
});

test('false reports put no warning on a healthy host, and do not delay its later failure', async () => {
  const { system, honestId, stolenId, settle, wait, connect, read } = await start();
  const stolen = await connect(stolenId);
  const repeat = async (state: Observation['state']) => {
    const observations = [observed('a1', { nodeId: honestId, observer: 'a2', incarnation: 1_000, state })];
    for (let second = 0; second < 20; second++) {
      await wait(stolen.call('liveness.observe', { observations }));
      await settle(1_000);
    }
    return (await read(1)).events;
  };
  const warnings = (await repeat('unreachable')).filter(({ Check }) => Check === '_agent_reachability');
  expect(new Set(warnings.map(({ Node }) => Node))).toEqual(new Set(['a2']));
  let tokenCalls = 0;
  await connect(honestId, { 'agent.token': () => new Promise(() => tokenCalls++) });
  system.clients[0]!.end('power');
  // If the false reports counted, the evidence of the other members would be outdated.
  expect((await repeat('alive')).find(({ Kind }) => Kind === 'node.failed')).toMatchObject({
    Node: 'a1',
    Evidence: { Gossip: { NodeId: honestId } },
  });
  expect(tokenCalls).toBe(0);
});

test('an error or an invalid answer of an agent is reported as such by every server', async () => {
  const { system, stolenId, wait, follower, connect } = await start();
  system.clients[1]!.end('kill');
  await connect(stolenId, {
    'agent.output': async () => ({ outputs: { shop: null } }),
    'agent.run': () => Promise.reject(new ExpectedError('TOKEN_UNKNOWN', undefined, { data: 'own' })),
  });
  const error = (text: string) => ({
    code: 'AGENT_ERROR',
    status: 502,
    data: null,
    message: `the agent of a2 answered: ${text}`,
  });
  for (const rpc of [follower(), system.leader!.api!.rpc]) {
    await expect(wait(rpc.call('agent.output', { node: 'a2', checks: ['shop'] }))).rejects.toMatchObject(
      error('invalid data'),
    );
    await expect(wait(rpc.call('agent.run', { node: 'a2', check: 'shop' }))).rejects.toMatchObject(
      error('ACL not found'),
    );
    expect(await wait(rpc.call('agent.run', { node: 'a1', check: 'shop' }))).toMatchObject({ to: 'passing' });
    expect((await wait(rpc.call('agent.values', { node: 'a1', check: 'shop' }))).values).toHaveLength(1);
  }
});
