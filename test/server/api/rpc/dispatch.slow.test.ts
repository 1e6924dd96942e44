/** Calls every RPC method as every kind of caller, with `default_policy: deny`. */

import { randomUUID } from 'node:crypto';
import { expect, test, vi } from 'vitest';
import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import { inputLimits } from '../../../../proto/rpc/input-limits.ts';
import type { ParamsOf, RpcMethod, RpcPeer } from '../../../../proto/rpc/rpc.ts';
import type { PolicyRule } from '../../../../proto/schema/acl.ts';
import { methods } from '../../../../server/api/rpc/methods/index.ts';
import { connected } from '../../../proto/rpc/connected.ts';
import { TestCluster, type TestServer, until } from '../../cluster.ts';
import { checkOf, identityOf, membershipOf, put, serviceOf } from '../../fsm-harness.ts';
import { cronReport } from '../../leader/applied/cron-report.ts';
import { observed } from '../../leader/liveness/fixtures.ts';
import { sessionOf } from '../../state/fsm/kv/fixtures.ts';
import { oidcOf } from '../acl/fixtures.ts';
import { applicant, joinTokenOf, tokenFields } from '../enrollment/fixtures.ts';
import { forwarded } from './forwarded.ts';
import { deleteToken, management, putToken, tokenOf, writeNode } from './tokens.ts';

const web: RpcPeer = { kind: 'agent', node: 'web-1', nodeId: 'id-web-1', clusterId: '' };
const peers = {
  server: { ...web, kind: 'server' },
  local: { ...web, inProcess: true },
  anonymousAtServer: { ...web, inProcess: true, token: '' },
  anonymous: web,
  deletedToken: { ...web, token: 'deleted' },
  agent: { ...web, token: 'web-1' },
  otherAgent: { ...web, node: 'db-1', nodeId: 'id-db-1', token: 'db-1' },
  /** Has the token of db-1, and states the node id of web-1. */
  posingAgent: { ...web, node: 'db-1', token: 'db-1' },
  reader: { ...web, token: 'reader' },
  operator: { ...web, token: 'operator' },
  management: { ...web, token: management },
} satisfies Record<string, RpcPeer>;
type Who = keyof typeof peers;

const anyone = Object.keys(peers) as Who[];
const validTokens = anyone.filter((who) => who !== 'deletedToken');
const servers: Who[] = ['server', 'local'];
const managers: Who[] = [...servers, 'management'];
const operators: Who[] = [...managers, 'operator'];
const readers: Who[] = [...operators, 'reader'];
const ownNode: Who[] = [...managers, 'agent'];
const agents: Who[] = [...ownNode, 'otherAgent'];

const node = 'web-1';
const member = { node, nodeId: web.nodeId };
const journal = { identity: identityOf(node, web.nodeId), journalId: 'j', revision: 0 };
const clusterIdentity = { clusterId: randomUUID(), logId: randomUUID(), voters: [{ id: 'x', address: '' }] };
const filter = {
  kinds: [],
  nodes: [],
  services: [],
  checks: [],
  statuses: [],
  tags: [],
  labels: [],
  expression: '',
};
const match = { node, service: '', check: '', tag: '', labels: {} };
const silence = { id: 's', by: '', reason: '', match, startWallMs: null, durationMs: 1_000, recurring: null };
const config = {
  cleanupDeadServers: true,
  lastContactThresholdMs: 500,
  maxTrailingLogs: 250,
  minQuorum: 0,
  serverStabilizationTimeMs: 0,
};
const deregister = { kind: 'catalog.deregister', node, serviceId: '', checkId: 'x' } as const;
const allKeys = { of: 'tree', key: '', separator: '' } as const;
const allSessions = { of: 'all', name: '' } as const;
const claim = { ...member, address: '', instance: '', runningMs: 0, atWallMs: 0 };

/** Who is not refused, and valid parameters. What a read returns to a token is tested with its method. */
const table: { [M in RpcMethod]: [allowed: Who[], params: ParamsOf<M>] } = {
  'acl.authMethods': [managers, {}],
  'acl.bootstrap': [anyone, { token: tokenOf('first') }],
  'acl.list': [managers, {}],
  'acl.login': [anyone, { authMethod: 'x', jwt: '', description: '' }],
  'acl.logout': [anyone, { secret: 'reader' }],
  'acl.resolve': [anyone, { secret: 'reader' }],
  'acl.self': [anyone, { secret: 'reader' }],
  'acl.write': [managers, { command: { kind: 'acl.policy.delete', id: 'x' } }],
  'sso.authUrl': [anyone, { clientNonce: randomUUID() }],
  'sso.callback': [anyone, { clientNonce: randomUUID(), query: '' }],
  'sso.createToken': [servers, { token: tokenOf('signed-in'), methodIndex: 0, subjectHash: 'x' }],
  'sso.put': [managers, { oidc: oidcOf(), rules: [] }],
  'sso.status': [anyone, {}],
  'sso.test': [managers, { oidc: oidcOf() }],
  'agent.maintenance': [managers, { node, service: '', enable: true, reason: '' }],
  'agent.output': [ownNode, { node, checks: ['serfHealth'] }],
  'agent.ping': [servers, { node }],
  'agent.run': [operators, { node, check: 'x' }],
  'agent.move': [servers, {}],
  'agent.test': [servers, { node, checks: '[]' }],
  'agent.token': [servers, {}],
  'agent.keyring': [servers, { node, operation: 'list', key: '', version: 0 }],
  'keyring.run': [managers, { operation: 'install', key: '' }],
  'agent.recheck': [servers, { node, checks: [] }],
  'agent.results': [servers, { node, checks: [], outputMax: 0 }],
  'agent.runHistory': [servers, member],
  'agent.values': [ownNode, { node, check: 'serfHealth' }],
  'customerNotice.list': [operators, {}],
  'customerNotice.put': [
    operators,
    { notice: { Title: 'Down', Text: '', Start: 'now', End: '' }, seen: null, by: '' },
  ],
  'customerNotice.remove': [operators, { seen: { id: 'a', revision: 1 }, by: '' }],
  'definition.list': [validTokens, { name: '' }],
  'definition.read': [operators, { name: 'blog' }],
  'definition.put': [operators, { kind: 'targets', source: '{}', seen: null, dryRun: true, by: '' }],
  'definition.remove': [operators, { seen: { name: 'blog', revision: 1 }, by: '' }],
  'definition.pause': [operators, { name: 'blog', enable: true, by: '' }],
  'receiver.list': [operators, { name: '' }],
  'receiver.read': [operators, { name: 'ops' }],
  'receiver.put': [operators, { source: '{}', seen: null, dryRun: true, by: '' }],
  'receiver.remove': [operators, { seen: { name: 'ops', revision: 1 }, by: '' }],
  'receiver.removeNamed': [operators, { names: ['ops'], dryRun: true, by: '' }],
  'heartbeat.put': [operators, { url: '', by: '' }],
  'heartbeat.test': [operators, { url: '', by: '' }],
  'notify.settings': [operators, {}],
  'statusPage.read': [operators, {}],
  'statusPage.edit': [operators, { edit: '{"Values":{}}', by: '' }],
  'receiver.test': [operators, { source: '{}', by: '' }],
  'fleet.indexes': [ownNode, member],
  'fleet.remove': [operators, { kind: 'targets', names: ['blog'], dryRun: true, by: '' }],
  'fleet.list': [operators, {}],
  'fleet.put': [operators, { definitions: [], prune: false, dryRun: true, by: '' }],
  'fleet.statusPage': [ownNode, { node }],
  'fleet.test': [operators, { definitions: [], prune: false, isForPage: false, by: '' }],
  'fleet.work': [ownNode, { ...member, meta: {}, digest: '' }],
  'GET /v1/cron-jobs': [validTokens, forwarded()],
  'cron.ping': [anyone, cronReport('x')],
  'cron.secrets': [operators, {}],
  'GET /v1/targets': [validTokens, forwarded()],
  'GET /v1/targets/{target}': [validTokens, forwarded('', 'x')],
  'targets.test': [operators, { source: '{}' }],
  'site.lease': [ownNode, { ...member, check: 'c', isRunning: false }],
  'targets.report': [
    ownNode,
    { ...member, runId: 's', sequence: 1, uptimeMs: 0, isComplete: true, results: [] },
  ],
  'autopilot.config': [readers, {}],
  'autopilot.configure': [operators, { config, ifIndex: null }],
  'availability.read': [managers, { kind: 'service', name: 'shop', sinceWallMs: 0, dayStartsWallMs: [] }],
  'availability.report': [
    ['management', 'agent', 'otherAgent', 'posingAgent', ...servers],
    {
      ...{ kind: '', names: [], text: '', offset: 0, limit: null, withIncidents: false },
      sinceWallMs: 0,
      untilWallMs: null,
      dayStartsWallMs: [],
    },
  ],
  'responseTimes.add': [servers, { batchId: 'b', entries: [] }],
  'bootstrap.status': [servers, {}],
  'bootstrap.take': [servers, clusterIdentity],
  'catalog.indexes': [validTokens, { query: { of: 'nodes' }, after: 0 }],
  'catalog.listed': [validTokens, { query: filter, mode: 'default', maxStaleMs: null }],
  'catalog.metrics': [servers, {}],
  'catalog.query': [validTokens, { query: { of: 'nodes' }, mode: 'default', maxStaleMs: null }],
  'catalog.targetMetrics': [servers, {}],
  'catalog.versions': [validTokens, { queries: [{ of: 'nodes' }], mode: 'default', maxStaleMs: null }],
  'catalog.write': [ownNode, { body: deregister, idempotencyKey: null }],
  'cursor.acknowledge': [managers, { name: 'pager', offset: 0 }],
  'cursor.list': [validTokens, {}],
  'cursor.configure': [managers, { name: 'pager', warnAfterMs: null }],
  'cursor.remove': [managers, { name: 'pager' }],
  'enrollment.confirm': [servers, { node, publicKey: 'a2V5' }],
  'enrollment.enroll': [servers, { ...applicant('web-2'), clusterId: '' }],
  'enrollment.readmit': [servers, { host: applicant('web-3').host }],
  'enrollment.renew': [ownNode, { node }],
  'events.history': [ownNode, { node, check: '', sinceWallMs: 0 }],
  'events.last': [servers, { after: 0, isOperator: false }],
  'events.lost': [servers, { index: 0 }],
  'events.read': [managers, { after: 0, logId: '', filter, cursor: 'mail' }],
  'events.search': [
    [...readers, 'agent', 'otherAgent', 'posingAgent'],
    { filter, text: '', after: 0, before: null, limit: 1 },
  ],
  'joinToken.createLimited': [managers, { ...joinTokenOf('join'), ttlMs: 1_000, nodes: ['web-*'] }],
  'server.remoteUrl': [servers, {}],
  // Only a caller at the remote port may ping.
  'remote.ping': [[], { urls: 0 }],
  'enrollment.readmitRemote': [
    servers,
    { host: { ...applicant('web-4').host, role: 'remote' }, services: ['!*'], issuedWallMs: 0 },
  ],
  'GET /v1/enrollment/revoked-members': [validTokens, forwarded()],
  'GET /v1/enrollment/services': [managers, forwarded()],
  'PUT /v1/enrollment/services/{node}': [managers, forwarded('service=shop', node)],
  'GET /v1/join-tokens': [managers, forwarded()],
  'DELETE /v1/join-tokens/{id}': [managers, forwarded('', 'x')],
  'journal.compare': [ownNode, { ...journal, services: [], checks: [] }],
  'journal.deliver': [ownNode, { ...journal, records: [] }],
  'journal.digest': [ownNode, { ...journal, digest: '' }],
  'kv.indexes': [validTokens, { query: allKeys, after: 0 }],
  'kv.query': [managers, { query: { ...allKeys, of: 'key', key: 'a' }, mode: 'default', maxStaleMs: null }],
  'kv.read': [validTokens, { operations: [], mode: 'default', maxStaleMs: null }],
  'kv.versions': [validTokens, { queries: [allKeys], mode: 'default', maxStaleMs: null }],
  'kv.write': [managers, { operations: [] }],
  'leader.time': [anyone, {}],
  'leader.transfer': [operators, { to: 'x' }],
  'GET /v1/lists/checks': [validTokens, forwarded()],
  'GET /v1/lists/instances': [validTokens, forwarded()],
  'GET /v1/lists/locks': [validTokens, forwarded()],
  'GET /v1/lists/names': [validTokens, forwarded()],
  'GET /v1/lists/map': [validTokens, forwarded()],
  'GET /v1/lists/nodes': [validTokens, forwarded()],
  'GET /v1/lists/problems': [[...readers, 'agent', 'otherAgent', 'posingAgent'], forwarded()],
  'GET /v1/lists/services': [validTokens, forwarded()],
  'liveness.observe': [ownNode, { observations: [observed('x', { observer: node })] }],
  'remote.syncDelayed': [servers, { node: 'web' }],
  'liveness.contacts': [servers, { hosts: [] }],
  'liveness.probe': [servers, { ...member, ping: { host: '127.0.0.1', port: 1 } }],
  'liveness.confirmLeave': [ownNode, member],
  'liveness.reportGaps': [ownNode, { ...member, gaps: [] }],
  'node.claim': [anyone, { claim, isVerified: false }],
  'node.testPorts': [
    ownNode,
    { node, target: { name: node, host: '127.0.0.1', gossipPort: 1, rpcPort: null } },
  ],
  'notify.acknowledge': [operators, { incident: 'x', node: '', check: '', by: 'me', signature: null }],
  'note.add': [operators, { text: 'x', node: '', service: '', by: 'me' }],
  'notify.release': [operators, { incident: 'x', node: '', check: '', by: 'me' }],
  'notify.readLink': [anyone, { incident: 'x', signature: 'x' }],
  'GET /v1/notify/failed': [readers, forwarded()],
  'PUT /v1/notify/retry': [operators, forwarded()],
  'GET /v1/notify/status': [readers, forwarded()],
  'GET /v1/notify/receivers': [readers, forwarded()],
  'GET /v1/notify/explain': [managers, forwarded('node=web-1')],
  'outage.list': [agents, {}],
  'node.kubernetesDeleted': [ownNode, { ...member, deleted: [] }],
  'node.leaving': [ownNode, member],
  'liveness.restart': [ownNode, member],
  'node.retire': [operators, { node }],
  'service.retire': [operators, { name: 'shop' }],
  'problems.list': [[...readers, 'agent', 'otherAgent', 'posingAgent'], {}],
  'problems.opened': [[...readers, 'agent', 'otherAgent', 'posingAgent'], { filter }],
  'raft.messages': [servers, { messages: [] }],
  'server.health': [readers, {}],
  'cluster.directory': [agents, {}],
  'server.clock': [servers, {}],
  'server.load': [servers, {}],
  'server.leave': [servers, { nodeId: 'x' }],
  'server.list': [readers, { stale: true }],
  'server.promote': [operators, { id: 'x', address: '' }],
  'server.probe': [servers, { padding: new Uint8Array(1), period: '' }],
  'server.progress': [servers, {}],
  'notify.examine': [servers, { source: '{}' }],
  'notify.test': [operators, { receiver: 'ops', severity: 'info', resolve: false, by: '' }],
  'notify.relay': [servers, { notification: { receiver: 'ops' }, startByMs: 0 }],
  'upgrade.finalize': [operators, {}],
  'bootstrap.refuse': [servers, { version: '9.0.0' }],
  'server.refill': [servers, clusterIdentity],
  'server.remove': [operators, { id: 'x', address: '' }],
  'session.create': [managers, sessionOf(node)],
  'session.destroy': [validTokens, { id: 'x' }],
  'session.indexes': [validTokens, { query: allSessions, after: 0 }],
  'session.query': [validTokens, { query: allSessions, mode: 'default', maxStaleMs: null }],
  'session.renew': [validTokens, { id: 'x' }],
  'session.versions': [validTokens, { queries: [allSessions], mode: 'default', maxStaleMs: null }],
  'check.parents': [ownNode, { node, check: 'http' }],
  'maintenance.affected': [ownNode, { node, entries: [] }],
  'maintenance.announced': [validTokens, { entries: [] }],
  'maintenance.beginTurn': [ownNode, { node, id: 1, durationMs: 1_000, onePer: '' }],
  'maintenance.endTurn': [ownNode, { node, id: 1 }],
  'maintenance.turns': [validTokens, {}],
  'maintenance.list': [ownNode, { node }],
  'maintenance.timeLeft': [ownNode, { node }],
  'silence.list': [readers, {}],
  'silence.put': [[...operators, 'agent'], { silence }],
  'silence.remove': [operators, { id: 'of another' }],
  'snapshot.compare': [managers, { id: 'x' }],
  'snapshot.events': [managers, { after: 0, until: 1 }],
  'snapshot.read': [
    servers,
    { meta: { index: 1, term: 1, membership: membershipOf([]), membershipIndex: 0 }, position: 0 },
  ],
  'snapshot.restore': [managers, { step: 'begin', id: 'x' }],
  'snapshot.restoreUpload': [managers, { id: 'x' }],
  'snapshot.save': [managers, { stale: false }],
  'snapshot.upload': [managers, { id: 'x', number: 1, records: new Uint8Array(1) }],
  status: [anyone, {}],
  'status.full': [validTokens.filter((who) => !who.startsWith('anonymous')), {}],
};

const operatorRule = (access: 'read' | 'write'): PolicyRule => ({
  resource: 'operator',
  name: '',
  isPrefix: false,
  access,
});

async function start(defaultPolicy: 'allow' | 'deny' = 'deny', members = [node]) {
  const cluster = new TestCluster('dispatch');
  const leader = await cluster.grow(3, { acl: { defaultPolicy, initialManagement: management } });
  for (const name of members) leader.gossip.setMember(name);
  await cluster.settle(2_000);
  const rules = {
    'web-1': writeNode('web-1'),
    'db-1': writeNode('db-1'),
    deleted: writeNode(''),
    reader: operatorRule('read'),
    operator: operatorRule('write'),
  };
  for (const [secret, rule] of Object.entries(rules))
    await until(cluster, putToken(leader.rpc, secret, [rule]));
  await until(cluster, deleteToken(leader.rpc, 'deleted'));
  await cluster.settle(500);
  return { cluster, leader, follower: cluster.servers.find((server) => server !== leader)! };
}

const shared = await start();

/**
 * A message has no answer, so this looks whether its handler asks for the state of Raft or passes it
 * something.
 */
function isHandled({ consensus }: TestServer, send: () => void): boolean {
  const spies = [vi.spyOn(consensus.raftNode, 'receive'), vi.spyOn(consensus.raftNode, 'softState', 'get')];
  send();
  const wasUsed = spies.some(({ mock }) => mock.calls.length > 0);
  vi.restoreAllMocks();
  return wasUsed;
}

async function isAllowed(server: TestServer, method: RpcMethod, peer: RpcPeer): Promise<boolean> {
  const { calls, messages, streams } = server.handlers!;
  const params = table[method][1] as never;
  if (method in messages)
    return isHandled(server, () => messages[method as keyof typeof messages](params, peer));
  try {
    if (method in calls) await calls[method as keyof typeof calls](params, peer);
    else
      for await (const _ of streams[method as keyof typeof streams](
        params,
        peer,
        new AbortController().signal,
      ))
        break;
    return true;
  } catch (error) {
    if (!isExpected(error)) throw error;
    // These refuse the parameters, not the caller.
    if (/bootstrap no longer allowed|auth method "x" not found|not created by a login/.test(error.message))
      return true;
    return error.code !== 'PERMISSION_DENIED' && error.code !== 'TOKEN_UNKNOWN';
  }
}

test.each(Object.keys(table) as RpcMethod[])('%s is refused to all but its callers', async (method) => {
  for (const server of [shared.leader, shared.follower]) {
    const allowed: Who[] = [];
    for (const who of anyone)
      if (await until(shared.cluster, isAllowed(server, method, peers[who]))) allowed.push(who);
    expect(allowed.sort()).toEqual(table[method][0].toSorted());
  }
});

test('no method writes a Raft entry for a caller without a token', async () => {
  const { cluster, leader, follower } = await start();
  await cluster.settle(5_000);
  const writers = [];
  for (const method of Object.keys(methods) as RpcMethod[]) {
    const before = leader.consensus.fsm.state.index;
    for (const server of [leader, follower]) await until(cluster, isAllowed(server, method, peers.anonymous));
    if (leader.consensus.fsm.state.index !== before) writers.push(method);
  }
  expect(writers).toEqual([]);
});

/**
 * Returns a function that sends a list over a real connection, and tells whether the server has decoded it.
 */
async function connectAgent({ cluster, leader } = shared) {
  const decoded = () => {
    throw new ExpectedError('NOT_FOUND');
  };
  const all = Object.fromEntries(Object.keys(methods).map((method) => [method, decoded]));
  const { far } = await connected({}, { ...leader.handlers!, calls: all, streams: all }, 'agent');
  return (method: RpcMethod, values: number, token: string) => {
    const params = Array(values).fill(0) as never;
    const answer =
      methods[method].kind === 'streams'
        ? far.stream(method as never, params, { token }).next()
        : far.call(method as never, params, { token });
    return until(
      cluster,
      answer.catch(({ code }) => (code === 'NOT_FOUND' ? 'decoded' : code)),
    );
  };
}

test('no method decodes a large request of a caller without a token', async () => {
  const send = await connectAgent();
  const { valuesMax } = inputLimits.small;
  for (const method of Object.keys(methods) as RpcMethod[]) {
    const ignoresToken = ['anyone', 'servers'].includes(methods[method].access as string);
    expect(await send(method, valuesMax - 5, ''), method).toBe('decoded');
    expect(await send(method, valuesMax, ''), method).toBe(ignoresToken ? 'TOO_LARGE' : 'PERMISSION_DENIED');
    expect(await send(method, valuesMax, 'deleted'), method).toBe(
      ignoresToken ? 'TOO_LARGE' : 'TOKEN_UNKNOWN',
    );
  }
});

test('only an operator may send more values than a host', async () => {
  const send = await connectAgent();
  const { usual, operator } = inputLimits;
  expect(await send('journal.deliver', usual.valuesMax - 5, 'web-1')).toBe('decoded');
  expect(await send('journal.deliver', usual.valuesMax, 'web-1')).toBe('TOO_LARGE');
  expect(await send('fleet.put', usual.valuesMax, 'web-1')).toBe('PERMISSION_DENIED');
  expect(await send('fleet.put', usual.valuesMax, 'operator')).toBe('decoded');
  expect(await send('fleet.put', operator.valuesMax, 'operator')).toBe('TOO_LARGE');
});

test('the filter of a caller without a token is not compiled', async () => {
  const query = { of: 'nodes', select: { filter: '(', pending: 'critical' } } as const;
  const read = (peer: RpcPeer) =>
    shared.leader.handlers!.calls['catalog.query']({ query, mode: 'stale', maxStaleMs: null }, peer);
  expect(await read(peers.anonymous)).toMatchObject({ rows: { nodes: [] }, isFiltered: true });
  await expect(read(peers.agent)).rejects.toMatchObject({ code: 'BAD_REQUEST' });
});

test('a registration that changes nothing needs a right too', async () => {
  const { cluster, leader } = shared;
  const row = {
    name: leader.name,
    id: '',
    address: 'x',
    datacenter: 'dc1',
    taggedAddresses: null,
    meta: null,
    skipUpdate: true,
  };
  const write = leader.handlers!.calls['catalog.write'](
    { body: { kind: 'catalog.register', node: row, service: null, checks: [] }, idempotencyKey: null },
    peers.anonymous,
  );
  await expect(until(cluster, write)).rejects.toThrow("lacks permission 'node:write'");
});

test('a transaction visits no tree for a caller that may read no key', async () => {
  const { cluster, leader } = shared;
  const fields = { key: 'tree/a', value: '', flags: '0', index: 0, session: '' };
  await until(cluster, leader.rpc.call('kv.write', { operations: [{ ...fields, verb: 'set' }] }));
  const get = vi.fn(() => '');
  Object.defineProperty(leader.consensus.fsm.state.keys.rows.get(fields.key), 'value', { get });
  const read = (peer: RpcPeer) =>
    leader.handlers!.calls['kv.read'](
      { operations: [{ ...fields, verb: 'get-tree' }], mode: 'stale', maxStaleMs: null },
      peer,
    );
  for (const peer of [peers.anonymous, peers.agent])
    expect(await read(peer)).toMatchObject({ results: [], errors: [] });
  expect(get).not.toHaveBeenCalled();
  expect((await read(peers.management)).results).toHaveLength(1);
});

test('the term and the newest offset are only for callers with a token', async () => {
  const { calls } = shared.leader.handlers!;
  for (const peer of [peers.anonymous, peers.deletedToken])
    expect(await calls.status({}, peer)).toMatchObject({ term: 0, commit: 0, applied: 0, lastOffset: 0 });
  expect((await calls.status({}, peers.agent)).lastOffset).toBeGreaterThan(0);
  const read = calls['catalog.query'](table['catalog.query'][1], peers.anonymous);
  expect((await until(shared.cluster, read)).offset).toBe(0);
});

test('a follower that is behind accepts a new token, and the leader refuses a deleted one', async () => {
  const { cluster, leader, follower } = await start();
  const list = (token: string) => follower.handlers!.calls['silence.list']({}, { ...web, token });
  const others = cluster.servers.filter((server) => server !== follower).map(({ name }) => name);
  cluster.network.partition([[follower.name], others]);
  await until(cluster, putToken(leader.rpc, 'new', [operatorRule('read')]));
  await until(cluster, deleteToken(leader.rpc, 'reader'));
  cluster.network.heal();
  expect(await until(cluster, Promise.allSettled([list('new'), list('reader')]))).toMatchObject([
    { value: { silences: [] } },
    { reason: { code: 'TOKEN_UNKNOWN' } },
  ]);
});

test('an open stream ends when its token is deleted', async () => {
  const { cluster, leader } = await start();
  await until(cluster, putToken(leader.rpc, 'backup', [{ ...operatorRule('write'), resource: 'acl' }]));
  const items = leader.rpc
    .stream('snapshot.save', { stale: true }, { token: 'backup' })
    [Symbol.asyncIterator]();
  await until(cluster, items.next());
  await until(cluster, deleteToken(leader.rpc, 'backup'));
  await expect(until(cluster, items.next())).rejects.toMatchObject({ code: 'TOKEN_UNKNOWN' });
});

test('the signature of an incident gives no right to name a node or a check', async () => {
  const params = { incident: 'x', node, check: 'disk', by: 'me', signature: 'x' };
  const answer = shared.leader.handlers!.calls['notify.acknowledge'](params, peers.anonymous);
  await expect(until(shared.cluster, answer)).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
});

test('the list of problems names no node or service that the token may not read', async () => {
  const { cluster, leader } = await start();
  const service = {
    kind: 'service.put',
    revision: 1,
    observedAtWallMs: 0,
    service: serviceOf('shop'),
  } as const;
  const records = [service, put(2, checkOf('disk', { status: 'critical' }))];
  await until(cluster, leader.consensus.raftNode.propose({ kind: 'journal', ...journal, records }));
  await until(
    cluster,
    putToken(leader.rpc, 'shop', [{ ...operatorRule('read'), resource: 'service', name: 'shop' }]),
  );
  const list = (token: string) => until(cluster, leader.rpc.call('problems.list', {}, { token }));
  expect(await list('db-1')).toMatchObject({ problems: [], services: [] });
  expect(await list('web-1')).toMatchObject({ problems: [{ check: 'disk' }], services: [] });
  expect(await list('shop')).toMatchObject({ problems: [{ kind: 'service' }] });
  expect(JSON.stringify(await list('shop'))).not.toContain(node);
});

/**
 * Starts a cluster in which web-1 is a remote host, and db-1 has the failing service `ledger`. The default
 * policy is `allow`, so that only the rules for remote hosts can hide anything.
 */
async function startWithRemoteHost() {
  const started = await start('allow', []);
  const { cluster, leader } = started;
  const { raftNode } = leader.consensus;
  const token = { ...joinTokenOf('remote'), role: 'remote' } as const;
  await until(cluster, raftNode.propose({ kind: 'joinToken.create', token }));
  const enroll = { ...applicant(node, 'remote', 'remote'), ...tokenFields() };
  const { refusal } = await until(cluster, raftNode.propose({ kind: 'enrollment.enroll', ...enroll }));
  expect(refusal).toBeNull();
  await until(cluster, raftNode.propose({ kind: 'journal', ...journal, records: [] }));
  const records = [
    { kind: 'service.put', revision: 1, observedAtWallMs: 0, service: serviceOf('ledger') } as const,
    put(2, checkOf('disk', { status: 'critical' })),
  ];
  const identity = identityOf('db-1', 'id-db-1');
  await until(cluster, raftNode.propose({ kind: 'journal', ...journal, identity, records }));
  const fields = { key: 'a', value: 'ledger', flags: '0', index: 0, session: '' };
  await until(cluster, leader.rpc.call('kv.write', { operations: [{ ...fields, verb: 'set' }] }));
  await cluster.settle(2_000);
  return started;
}

const atRemotePort = (token: string): RpcPeer => ({ ...web, isRemote: true, token });
const allMethods = Object.keys(table) as RpcMethod[];

test('no token manages the cluster, or acts for a node, through the remote port', async () => {
  const { cluster, follower } = await start();
  const allowed: RpcMethod[] = [];
  for (const method of allMethods.filter((each) => table[each][0].includes('management')))
    if (await until(cluster, isAllowed(follower, method, atRemotePort(management)))) allowed.push(method);
  // Besides keys, locks and cursors, a strong token adds only reads and acknowledgements.
  const privileged = allowed.filter(
    (method) => !table[method][0].includes('otherAgent') && !/^(kv|session|cursor)\./.test(method),
  );
  expect(privileged.sort()).toEqual([
    'GET /v1/notify/explain',
    'GET /v1/notify/failed',
    'GET /v1/notify/receivers',
    'GET /v1/notify/status',
    'agent.output',
    'agent.values',
    'availability.read',
    'events.history',
    'events.read',
    'maintenance.list',
    'maintenance.timeLeft',
    'note.add',
    'notify.acknowledge',
    'notify.release',
    'silence.list',
  ]);
  expect(allowed).toEqual(expect.arrayContaining(['kv.write', 'session.create', 'cursor.acknowledge']));
  for (const method of ['acl.bootstrap', 'cluster.directory', 'silence.remove'])
    expect(allowed).not.toContain(method);
  const observe = follower.handlers!.calls['liveness.observe'](
    table['liveness.observe'][1],
    atRemotePort(management),
  );
  await expect(observe).rejects.toThrow('a remote agent does not gossip');
  for (const method of allMethods.filter((each) => table[each][0] === servers))
    expect(await until(cluster, isAllowed(follower, method, atRemotePort(''))), method).toBe(false);
});

test('no method tells a remote host of another node, service, key or address', async () => {
  const { cluster, leader, follower } = await startWithRemoteHost();
  const query = (of: object) => ({ ...table['catalog.query'][1], query: of });
  const requests: Array<[RpcMethod, unknown]> = [
    ...allMethods.map((method): [RpcMethod, unknown] => [method, table[method][1]]),
    ...['all', 'services', 'serviceNames', 'checks'].map((of): [RpcMethod, unknown] => [
      'catalog.query',
      query({ of }),
    ]),
    ['catalog.query', query({ of: 'instances', name: 'ledger' })],
    ['events.search', { ...table['events.search'][1], limit: 100 }],
    ['availability.read', { ...table['availability.read'][1], name: 'ledger' }],
    ['node.claim', { claim: { ...claim, node: 'db-1', nodeId: 'id-db-1' }, isVerified: false }],
    ['acl.self', { secret: '' }],
  ];
  const hidden = new RegExp(
    ['db-1', 'ledger', ...leader.consensus.identity.voters.map(({ address }) => address)].join('|'),
  );
  const revealing = async (peer: RpcPeer, among = requests) => {
    const found = new Set<RpcMethod>();
    for (const [method, params] of among) {
      const call = follower.handlers!.calls[method as 'status'];
      if (call === undefined) continue;
      const answer = await until(
        cluster,
        call(params as never, peer).catch(() => null),
      );
      if (hidden.test(JSON.stringify(answer))) found.add(method);
    }
    return [...found];
  };
  const reads = requests.filter(([method]) =>
    /^(status|catalog.query|events.search|problems.list|availability.report)$/.test(method),
  );
  expect(await revealing(atRemotePort(management), reads)).toHaveLength(5);
  for (const token of ['', 'anonymous', 'web-1-dns', 'web-1-admin', 'web-1-agent'])
    expect(await revealing(atRemotePort(token)), token).toEqual([]);
  // A thief may take the tokens to another port.
  expect(await revealing({ ...web, token: 'web-1-admin' })).toEqual([]);
  const ownRead = follower.handlers!.calls['catalog.query'](
    table['catalog.query'][1],
    atRemotePort('web-1-agent'),
  );
  expect((await until(cluster, ownRead)).rows.nodes).toMatchObject([{ name: node }]);
});

test('the token of a remote host changes only its own node', async () => {
  const { cluster, follower } = await startWithRemoteHost();
  const writes = allMethods.filter((method) => {
    const definition = methods[method];
    return definition.kind === 'calls' && definition.idempotency !== 'read';
  });
  const allowed: RpcMethod[] = [];
  for (const method of writes)
    if (await until(cluster, isAllowed(follower, method, atRemotePort('web-1-admin')))) allowed.push(method);
  expect(allowed.sort()).toEqual([
    ...[
      'acl.login',
      'acl.logout',
      'cron.ping',
      'journal.compare',
      'journal.deliver',
      'liveness.confirmLeave',
    ],
    ...['liveness.reportGaps', 'liveness.restart', 'maintenance.beginTurn', 'maintenance.endTurn'],
    ...['node.kubernetesDeleted', 'node.leaving', 'silence.put'],
    ...['site.lease', 'targets.report'],
  ]);
});
