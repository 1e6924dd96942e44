/** Three servers in virtual time that deny by default, and the connection of a client host to a follower. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { parseRules } from '../../../../agent/api/acl/parse-rules.ts';
import { withToken } from '../../../../agent/link/servers/with-token.ts';
import { hashSecret } from '../../../../proto/acl/secret.ts';
import type { AclCommand, CatalogCommand } from '../../../../proto/schema/command.ts';
import { localRpc } from '../../../../server/api/rpc/in-process.ts';
import { TestCluster, until } from '../../cluster.ts';

export const readNodes = 'node_prefix "" { policy = "read" }\n';
export const readServices = 'service_prefix "" { policy = "read" }\n';
export const readAll = readNodes + readServices;
export const allButPayroll = `${readAll}service "payroll" { policy = "deny" }`;

/**
 * The node `db-1` has the services `shop` and `payroll`, with the ids `instance-4` and `instance-7` and a
 * check each.
 */
export async function startAclCluster() {
  const cluster = new TestCluster('reads');
  const leader = await cluster.grow(3, { acl: { defaultPolicy: 'deny', initialManagement: '' } });
  await cluster.settle(2_000);
  const follower = cluster.servers.find((server) => server !== leader)!;
  const peer = { nodeId: 'id-web-1', node: 'web-1', kind: 'agent', clusterId: '' } as const;
  const rpc = localRpc(follower.handlers!, peer, cluster.clock);
  /** Agents send their queries at the end of a turn of the event loop. */
  const settle = async () => {
    for (let turn = 0; turn < 5; turn++) {
      await nextTurn();
      await cluster.settle(100);
    }
  };
  const wait = async <T>(promise: Promise<T>): Promise<T> => {
    promise.catch(() => {});
    await settle();
    return until(cluster, promise);
  };
  const writeAcl = (command: AclCommand) => wait(leader.rpc.call('acl.write', { command }));
  const write = (body: CatalogCommand) =>
    wait(leader.rpc.call('catalog.write', { body, idempotencyKey: null }));
  const idOf = (secret: string) => `00000000-0000-4000-8000-${hashSecret(secret).slice(0, 12)}`;
  const setRules = (secret: string, rules: string, create = false) => {
    const policy = {
      id: idOf(secret),
      name: secret,
      description: '',
      rules,
      parsedRules: parseRules(rules),
      datacenters: [],
    };
    return writeAcl({ kind: 'acl.policy.put', create, policy });
  };
  const createToken = async (secret: string, rules: string) => {
    await setRules(secret, rules, true);
    const token = {
      accessorId: idOf(secret),
      secretHash: hashSecret(secret),
      description: '',
      policies: [{ id: idOf(secret), name: '' }],
      serviceIdentities: [],
      nodeIdentities: [],
      local: false,
      expiresInMs: null,
    };
    await writeAcl({ kind: 'acl.token.put', create: true, token });
    return withToken(rpc, secret);
  };
  const deleteToken = (secret: string) => writeAcl({ kind: 'acl.token.delete', accessorId: idOf(secret) });
  const register = (name: 'shop' | 'payroll', status: string, checkId = `check-${name}`) => {
    const id = name === 'shop' ? 'instance-4' : 'instance-7';
    return write({
      kind: 'catalog.register',
      node: {
        name: 'db-1',
        id: '',
        address: '192.0.2.1',
        datacenter: 'dc1',
        taggedAddresses: null,
        meta: null,
        skipUpdate: false,
      },
      service: {
        id,
        name,
        tags: [],
        address: '192.0.2.2',
        port: 1,
        meta: {},
        taggedAddresses: {},
        kind: '',
        weights: { passing: 1, warning: 1 },
        enableTagOverride: false,
      },
      checks: [
        {
          node: 'db-1',
          id: checkId,
          name: 'http',
          notes: '',
          status,
          output: `output of ${name}`,
          serviceId: id,
          serviceName: '',
          serviceTags: [],
          type: '',
          definition: {},
        },
      ],
    });
  };
  const deregister = (serviceId: string) =>
    write({ kind: 'catalog.deregister', node: 'db-1', serviceId, checkId: '' });
  await register('shop', 'passing');
  await register('payroll', 'critical');
  return {
    cluster,
    clock: cluster.clock,
    leader,
    follower,
    rpc,
    settle,
    wait,
    createToken,
    setRules,
    deleteToken,
    register,
    deregister,
  };
}
