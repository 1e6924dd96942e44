import { randomUUID } from 'node:crypto';
import { expect, test } from 'vitest';
import type { CallMethod, RpcCalls, RpcPeer } from '../../../../../proto/rpc/rpc.ts';
import type { PolicyRule } from '../../../../../proto/schema/acl.ts';
import type { AclCommand } from '../../../../../proto/schema/command.ts';
import type { CommandBody } from '../../../../../server/state/fsm/command.ts';
import { TestCluster, type TestServer, until } from '../../../cluster.ts';
import { identityOf } from '../../../fsm-harness.ts';
import { management, putToken } from '../tokens.ts';

/** A cluster of three servers, and calls of an agent `web-1` with a token. */
async function start() {
  const cluster = new TestCluster('access');
  const acl = { defaultPolicy: 'deny', initialManagement: management } as const;
  const leader = await cluster.grow(3, { acl });
  await cluster.settle(5_000);
  const [follower] = cluster.servers.filter((server) => server !== leader);
  const call = <M extends CallMethod>(
    method: M,
    params: RpcCalls[M]['params'],
    token: string | undefined,
    server: TestServer = leader,
    kind: RpcPeer['kind'] = 'agent',
  ): Promise<RpcCalls[M]['answer']> => {
    const peer = { nodeId: 'id-web-1', node: 'web-1', kind, clusterId: '' };
    const handler = server.handlers!.calls[method];
    return until(cluster, handler(params, token === undefined ? peer : { ...peer, token }));
  };
  const write = (command: AclCommand) => call('acl.write', { command }, management);
  const createToken = (secret: string, rules: PolicyRule[]) =>
    until(cluster, putToken(leader.rpc, secret, rules));
  return { cluster, follower: follower!, call, write, createToken };
}

const journalOf = (node: string) => ({
  identity: identityOf(node, 'id-web-1'),
  journalId: 'j',
  revision: 0,
  services: [],
  checks: [],
});

test('an agent writes only its own node, and only with a token for it', async () => {
  const { call, createToken, follower } = await start();
  const rule: PolicyRule = { resource: 'node', name: 'web-1', isPrefix: false, access: 'write' };
  await createToken('web-1 token', [rule]);
  const refused = "lacks permission 'node:write' on";
  await expect(call('journal.compare', journalOf('web-1'), undefined)).rejects.toThrow(`${refused} "web-1"`);
  await expect(call('journal.compare', journalOf('db-1'), 'web-1 token')).rejects.toThrow(
    `${refused} "db-1"`,
  );
  await expect(call('journal.compare', journalOf('web-1'), 'wrong')).rejects.toThrow('ACL not found');
  await expect(call('journal.compare', journalOf('web-1'), 'web-1 token')).resolves.toBeDefined();
  await expect(call('journal.compare', journalOf('web-1'), 'web-1 token', follower)).resolves.toBeDefined();
});

test('a registration needs the rights to the node, the service and what it replaces', async () => {
  const { call, createToken } = await start();
  await createToken('web token', [
    { resource: 'node', name: 'ext', isPrefix: true, access: 'write' },
    { resource: 'service', name: 'web', isPrefix: false, access: 'write' },
  ]);
  const register = (name: string, token: string, id = 's') => {
    const node = { name: 'ext', id: '', address: '192.0.2.1', datacenter: 'dc1' };
    const service = {
      ...{ id, name, tags: [], address: '', port: 1, meta: {}, taggedAddresses: {}, kind: '' },
      weights: { passing: 1, warning: 1 },
      enableTagOverride: false,
    };
    const body: CommandBody = {
      kind: 'catalog.register',
      node: { ...node, taggedAddresses: null, meta: null, skipUpdate: false },
      service,
      checks: [],
    };
    return call('catalog.write', { body, idempotencyKey: null }, token);
  };
  await expect(register('db', 'web token')).rejects.toThrow(`'service:write' on "db"`);
  await register('db', management);
  // The id belongs to the service db.
  await expect(register('web', 'web token')).rejects.toThrow(`'service:write' on "db"`);
  await expect(register('web', 'web token', 'w')).resolves.toBeDefined();
});

test('an agent cannot call methods for servers, and snapshots need the right to everything', async () => {
  const { call } = await start();
  const identity = { clusterId: randomUUID(), logId: randomUUID(), voters: [{ id: 'x', address: '' }] };
  await expect(call('server.refill', identity, management)).rejects.toThrow('only servers may call');
  await expect(call('server.remove', { id: 'x', address: '' }, '')).rejects.toThrow("'operator:write'");
  await expect(call('snapshot.restore', { step: 'begin', id: 'x' }, '')).rejects.toThrow("'acl:write'");
});

test('a new token works at once on a follower that does not have it yet, and a deleted one no longer', async () => {
  const { cluster, call, write, createToken, follower } = await start();
  const accessorId = await createToken('new', []);
  await expect(call('acl.resolve', { secret: 'new' }, undefined, follower)).resolves.toMatchObject({
    accessorId,
  });
  await write({ kind: 'acl.token.delete', accessorId });
  await cluster.settle(1_000);
  await expect(call('acl.resolve', { secret: 'new' }, undefined, follower)).rejects.toThrow('ACL not found');
});
