import { rootCertificates } from 'node:tls';
import { expect, test, vi } from 'vitest';
import { encode } from '../../../../../proto/encoding/codec.ts';
import { messageOf } from '../../../../../proto/errors.ts';
import type { RpcPeer } from '../../../../../proto/rpc/rpc.ts';
import { LostHistory } from '../../../../../server/leader/lost-history.ts';
import type { ServerConfig } from '../../../../../server/server.ts';
import { viewState } from '../../../../../server/state/fsm/snapshot.ts';
import { startApi } from '../../../../agent/api/http/harness.ts';
import { TestCluster, until } from '../../../cluster.ts';
import { FsmHarness, identityOf } from '../../../fsm-harness.ts';
import { applicant, hostOf, joinTokenOf } from '../../enrollment/fixtures.ts';
import { forwarded } from '../forwarded.ts';

async function start(...configs: Array<Partial<ServerConfig>>) {
  const cluster = new TestCluster('enrollment');
  cluster.authority = {
    ca: rootCertificates[0]!,
    caKey: '',
    datacenter: 'dc1',
    certificateTtlMs: 1,
    initial: {
      host: hostOf('s1', 'server'),
      caFingerprint: 'ca',
      joinTokens: [joinTokenOf('join'), joinTokenOf('servers', { role: 'server' })],
    },
    issue: async ({ node, role }) => `${role} ${node}`,
  };
  const acl = { defaultPolicy: 'deny', initialManagement: null } as const;
  for (const server of [0, 1, 2].map((at) => cluster.add({ expect: 3, acl, ...configs[at] })))
    await server.start();
  cluster.updateGossip();
  const leader = await cluster.leader();
  await cluster.settle(2_000);
  const follower = cluster.servers.find((server) => server !== leader)!;
  const enroll = async (who: ReturnType<typeof applicant>, clusterId = '') =>
    (await until(cluster, follower.rpc.call('enrollment.enroll', { ...who, clusterId }))).refusal;
  const loseHistory = () =>
    until(
      cluster,
      leader.consensus.raftNode.propose({ kind: 'events.skip', to: 10 ** 14, reason: 'restored' }),
    );
  return { cluster, leader, follower, enroll, loseHistory };
}

test('a wrong token, a foreign data directory and a repetition write nothing to the Raft log', async () => {
  const { leader, enroll } = await start();
  expect(await enroll(applicant('web-1'))).toBeNull();
  const { lastIndex } = leader.raft!;
  expect(await enroll(applicant('web-1'))).toBeNull();
  expect(await enroll(applicant('web-2', 'guess'))).toMatchObject({ outcome: 'refused' });
  await expect(enroll(applicant('web-2'), 'other')).rejects.toThrow('belongs to another cluster');
  expect(leader.raft!.lastIndex).toBe(lastIndex);
});

test('a client agent renews its own certificate without a leader, and that of no other node', async () => {
  const { cluster, follower, enroll } = await start();
  for (const node of ['web-1', 'web-2']) await enroll(applicant(node));
  await cluster.settle(500);
  for (const server of cluster.servers) if (server !== follower) server.crash();
  const peer: RpcPeer = { kind: 'agent', node: 'web-1', nodeId: 'id', clusterId: '', token: 'web-1-agent' };
  const renew = (node: string) =>
    until(cluster, follower.handlers!.calls['enrollment.renew']({ node }, peer));
  expect(await renew('web-1')).toEqual({ certificate: 'client web-1' });
  for (const node of ['web-2', 's1']) await expect(renew(node)).rejects.toThrow('Permission denied');
});

test('a removed server loses its vote', async () => {
  const { cluster, leader } = await start();
  const first = cluster.servers[0]!;
  first.crash();
  cluster.updateGossip();
  const next = leader === first ? await cluster.leader(cluster.servers.slice(1)) : leader;
  await cluster.settle(20_000);
  expect(await until(cluster, next.rpc.call('node.retire', { node: 's1' }))).toMatchObject({
    isRevoked: true,
  });
  await cluster.settle(1_000);
  expect(next.raft!.membership.voters).toHaveLength(2);
});

test('the list of join tokens names a host that never started, and force-leave removes it', async () => {
  const { cluster, follower, enroll } = await start();
  await enroll(applicant('hidden'));
  const hosts = async () =>
    (await until(cluster, follower.rpc.call('GET /v1/join-tokens', forwarded())))[0]!.Hosts;
  expect(await hosts()).toEqual([{ Node: 'hidden', InCatalog: false }]);
  await until(cluster, follower.rpc.call('node.retire', { node: 'hidden' }));
  expect(await hosts()).toEqual([]);
});

test('revoking a join token over HTTP revokes its hosts only if `hosts` has a true value', async () => {
  const { cluster, leader, follower, enroll } = await start();
  await enroll(applicant('web-1'));
  const api = await startApi();
  api.server.call = (method, params) => until(cluster, follower.rpc.call(method, params));
  const { enrolledNodes, joinTokens } = leader.consensus.fsm.state;
  const id = enrolledNodes.get('web-1')!.joinTokenId;
  const revoke = async (query: string) => {
    const { status } = await api.request(`/v1/join-tokens/${id}?${query}`, { method: 'DELETE' });
    return { status, isRevoked: joinTokens.get(id)!.isRevoked, hasHost: enrolledNodes.has('web-1') };
  };
  for (const query of ['hosts=no', 'hosts=1&hosts=0'])
    expect(await revoke(query)).toEqual({ status: 400, isRevoked: false, hasHost: true });
  for (const query of ['hosts=0', 'hosts=false', ''])
    expect(await revoke(query)).toEqual({ status: 200, isRevoked: true, hasHost: true });
  expect(await revoke('hosts')).toEqual({ status: 200, isRevoked: true, hasHost: false });
});

test('a dead node of a restored snapshot fails without waiting for the next comparison', async () => {
  const { cluster, leader } = await start();
  const old = new FsmHarness();
  old.alive('dead');
  const records = encode(viewState(old.fsm.state).records);
  const steps = [
    { step: 'begin' },
    { step: 'piece', number: 1, records },
    { step: 'finish', pieces: 1 },
  ] as const;
  for (const step of steps) await until(cluster, leader.rpc.call('snapshot.restore', { id: 'r', ...step }));
  await cluster.settle(65_000);
  expect(leader.consensus.fsm.state.catalog.node('dead')?.state).toBe('failed');
});

test('a host that is enrolled again after a restore keeps the allowed services of its certificate', async () => {
  const { cluster, follower, loseHistory } = await start();
  await loseHistory();
  await until(
    cluster,
    follower.rpc.call('enrollment.readmit', { host: hostOf('web-1'), services: ['shop'] }),
  );
  const hosts = await until(cluster, follower.rpc.call('GET /v1/enrollment/services', forwarded()));
  expect(hosts).toEqual([{ Node: 'web-1', Services: ['shop'] }]);
});

test.each(['client', 'remote'] as const)(
  'a certificate enrolls a %s host only after a restore, and not under a revoked name',
  async (role) => {
    const { cluster, follower, enroll, loseHistory } = await start();
    const readmit = async (node: string) => {
      const host = hostOf(node);
      const answer =
        role === 'client'
          ? follower.rpc.call('enrollment.readmit', { host })
          : follower.rpc.call('enrollment.readmitRemote', {
              host: { ...host, role },
              services: ['!*'],
              issuedWallMs: 0,
            });
      return (await until(cluster, answer)).refusal;
    };
    expect(await readmit('lost')).toBe('notEnrolled');
    await loseHistory();
    const api = await startApi();
    api.server.call = (method, params) => until(cluster, follower.rpc.call(method, params));
    const forceLeave = (rest: string) => api.request(`/v1/agent/force-leave/${rest}`, { method: 'PUT' });
    expect((await forceLeave('lost')).text).toContain('No node found');
    expect((await forceLeave('stolen?revoke')).json()).toEqual({ Revoked: true, NameOnly: true });
    expect([await readmit('lost'), await readmit('stolen')]).toEqual([null, 'notEnrolled']);
    expect(await enroll(applicant('stolen', 'join', 'client', 'new key'))).toBeNull();
  },
);

test.each([{ role: 'remote' }, { nodes: ['web-*'] }])(
  'a join token with only %j cannot replace hosts',
  async (fields) => {
    const { cluster, leader } = await start();
    const token = joinTokenOf('x', { ...(fields as object), mayReplace: true });
    const answer = leader.rpc.call('joinToken.createLimited', { ...token, ttlMs: 1_000 });
    await expect(until(cluster, answer)).rejects.toThrow('--replace needs');
  },
);

async function startWithHost() {
  const { cluster, leader, enroll } = await start();
  await enroll(applicant('web-1'));
  const peer: RpcPeer = {
    kind: 'agent',
    node: 'web-1',
    nodeId: 'id-web-1',
    clusterId: '',
    token: 'web-1-agent',
  };
  const deliver = (address = '10.0.0.1') =>
    until(
      cluster,
      leader.handlers!.calls['journal.deliver'](
        { identity: { ...identityOf('web-1'), address }, journalId: 'j', records: [] },
        peer,
      ),
    );
  return { leader, deliver };
}

test('a host must state an IP address', async () => {
  const { deliver } = await startWithHost();
  for (const address of ['', 'web.example', '10.0.0.256'])
    await expect(deliver(address)).rejects.toThrow('must be an IP address');
  await deliver('fe80::1%eth0');
});

test('a call that waits while its host is revoked does not bring the host back', async () => {
  const { leader, deliver } = await startWithHost();
  vi.spyOn(LostHistory.prototype, 'checkAgent').mockImplementationOnce(async () => {
    await leader.rpc.call('node.retire', { node: 'web-1', evenIfAlive: true });
  });
  await expect(deliver()).rejects.toMatchObject({ code: 'TOKEN_UNKNOWN' });
  expect(leader.consensus.fsm.state.revokedNames.has('web-1')).toBe(true);
});

test.each([
  [
    'the URLs of all servers',
    [{ remoteUrl: 'https://b' }, { remoteUrl: 'https://a' }, { remoteUrl: 'https://b' }],
    /^https:..a,https:..b$/,
  ],
  ['what to configure', [], /advertise_url/],
])('the answer to a request for a remote join token has %s', async (_, configs, wanted) => {
  const { cluster, follower } = await start(...configs);
  const created = follower.rpc.call('joinToken.createLimited', {
    ...joinTokenOf('remote'),
    role: 'remote',
    ttlMs: 1_000,
  });
  expect(
    await until(
      cluster,
      created.then(({ servers }) => servers.join(), messageOf),
    ),
  ).toMatch(wanted);
});

test('no token is called unknown until those of `rollcall init` are stored', async () => {
  const { cluster, leader } = await start();
  const resolve = () => until(cluster, leader.rpc.call('acl.resolve', { secret: 'operator' }));
  await expect(resolve()).rejects.toThrow('ACL not found');
  // As in the moment after the first election.
  Object.assign(leader.consensus.fsm.state, { caFingerprint: '' });
  await expect(resolve()).rejects.toMatchObject({ code: 'NO_LEADER' });
});
