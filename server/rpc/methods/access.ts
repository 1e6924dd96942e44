/**
 * What callers on the RPC port may do while access control is on. Agents send a token with each call: their own for their own rows, or the
 * one of the API client for which they ask. Other servers are trusted, and so is the agent in this process.
 */
import type { Access } from '../../../proto/acl/access.ts';
import type { Permission } from '../../../proto/acl/permission.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import type {
  CallMethod,
  MessageMethod,
  RpcCalls,
  RpcHandlers,
  RpcMessages,
  RpcPeer,
  StreamMethod,
} from '../../../proto/rpc.ts';
import type { TokenAccess } from '../../acl/token-access.ts';
import type { Catalog } from '../../catalog/catalog.ts';

/** `anyone`: reads, which the agent filters for its clients. `servers`: only other servers. */
type Rule<Params> =
  | 'anyone'
  | 'servers'
  | Permission
  | ((access: Access, params: Params, peer: RpcPeer, catalog: Catalog) => void);

type Rules = { readonly [M in CallMethod]: Rule<RpcCalls[M]['params']> } & {
  readonly [M in MessageMethod]: Rule<RpcMessages[M]>;
} & { readonly [M in StreamMethod]: Rule<unknown> };

const ownNode = (access: Access, _params: unknown, peer: RpcPeer) => access.require('node:write', peer.node);
const ownRows = (access: Access, { identity }: { identity: { node: string } }) =>
  access.require('node:write', identity.node);
/** The method verifies the signature, which takes the place of a token. */
function acknowledge(access: Access, { signature }: RpcCalls['notify.acknowledge']['params']): void {
  if (typeof signature !== 'string') access.require('operator:write');
}

const namedNode = (access: Access, { node }: { node: string }) => access.require('node:write', node);
const cursor = (access: Access, { name }: { name: string }) => access.require('event:write', name);

export const rpcRules: Rules = {
  'acl.list': 'acl:read',
  'acl.resolve': 'anyone',
  'acl.self': 'anyone',
  'acl.bootstrap': 'anyone',
  'acl.write': 'acl:write',
  'agent.output': 'anyone',
  'agent.maintenance': namedNode,
  'agent.run': namedNode,
  'agent.values': 'anyone',
  'autopilot.config': 'anyone',
  'autopilot.configure': 'operator:write',
  'bootstrap.status': 'servers',
  'bootstrap.take': 'servers',
  'catalog.indexes': 'anyone',
  'catalog.query': 'anyone',
  'catalog.write': requireWrite,
  'cursor.acknowledge': cursor,
  'cursor.list': 'anyone',
  'cursor.remove': cursor,
  'events.history': 'anyone',
  'events.read': 'anyone',
  'events.serviceHistory': 'anyone',
  'gossip.evidence': ownNode,
  'gossip.absences': ownNode,
  'journal.compare': ownRows,
  'journal.deliver': ownRows,
  'journal.digest': ownRows,
  'leader.time': 'anyone',
  'leader.transfer': 'operator:write',
  'node.claim': 'anyone',
  'notify.acknowledge': acknowledge,
  'notify.failed': 'operator:read',
  'notify.retry': 'operator:write',
  'notify.status': 'anyone',
  'outage.list': 'anyone',
  'raft.messages': 'servers',
  'server.health': 'anyone',
  'server.leave': 'servers',
  'server.list': 'anyone',
  'server.promote': 'operator:write',
  'server.refill': 'servers',
  'server.remove': 'operator:write',
  'silence.list': 'anyone',
  'silence.put': 'operator:write',
  'silence.remove': 'operator:write',
  'snapshot.read': 'servers',
  'snapshot.restore': 'acl:write',
  'snapshot.save': 'acl:write',
  status: 'anyone',
};

/** `catalog.write`: also what a registration replaces needs the right. Invalid parameters are rejected by the method itself. */
function requireWrite(
  access: Access,
  { body }: RpcCalls['catalog.write']['params'],
  _peer: RpcPeer,
  catalog: Catalog,
): void {
  const serviceName = (node: string, id: string) => catalog.service(node, id)?.name;
  const requireOwner = (node: string, name: string | undefined) =>
    name === undefined || name === ''
      ? access.require('node:write', node)
      : access.require('service:write', name);
  switch (body?.kind) {
    case 'catalog.register': {
      const { node, service, checks } = body;
      if (!node.skipUpdate || catalog.node(node.name) === undefined) access.require('node:write', node.name);
      const renamed = node.id === '' ? undefined : catalog.nodeById(node.id);
      if (renamed !== undefined && renamed.name !== node.name) access.require('node:write', renamed.name);
      if (service !== null) {
        access.require('service:write', service.name);
        requireOwner(node.name, serviceName(node.name, service.id) ?? service.name);
      }
      for (const { id, serviceId } of checks) {
        const replaced = catalog.check(node.name, id);
        if (replaced !== undefined) requireOwner(node.name, replaced.serviceName);
        requireOwner(node.name, serviceId === service?.id ? service.name : serviceName(node.name, serviceId));
      }
      return;
    }
    case 'catalog.deregister': {
      const { node, serviceId, checkId } = body;
      const check = catalog.check(node, checkId);
      // As in Consul, the right to the node is enough.
      if (access.allows('node:write', node)) return;
      requireOwner(node, serviceName(node, serviceId) ?? check?.serviceName);
      return;
    }
    default:
      access.require('operator:write');
  }
}

/** The same handlers, with the rules above before each one. `tokens` is null while access control is off. */
export function withAccess(
  handlers: RpcHandlers,
  tokens: TokenAccess | null,
  catalog: () => Catalog,
): RpcHandlers {
  if (tokens === null) return handlers;
  const check = (method: string, params: unknown, peer: RpcPeer): void => {
    const rule = (rpcRules as Readonly<Record<string, Rule<unknown>>>)[method]!;
    const isTrusted = peer.kind === 'server' || peer.inProcess === true;
    // Trusted callers send a token only for one of their clients.
    if (rule === 'anyone' || (isTrusted && peer.token === undefined)) return;
    if (rule === 'servers') {
      throw new ExpectedError('PERMISSION_DENIED', `Permission denied: only servers may call ${method}`);
    }
    const access = tokens.accessOf(peer.token ?? '');
    if (typeof rule === 'string') access.require(rule);
    else rule(access, params, peer, catalog());
  };
  type AnyHandler = (params: unknown, peer: RpcPeer, signal?: AbortSignal) => unknown;
  const guard = <Group extends object>(
    group: Group,
    run: (method: string, handler: AnyHandler) => AnyHandler,
  ) =>
    Object.fromEntries(
      Object.entries(group).map(([method, handler]) => [method, run(method, handler as AnyHandler)]),
    ) as Group;
  return {
    calls: guard(handlers.calls, (method, handler) => async (params, peer) => {
      check(method, params, peer);
      return handler(params, peer);
    }),
    messages: guard(handlers.messages, (method, handler) => (params, peer) => {
      try {
        check(method, params, peer);
      } catch (error) {
        // There is no response that could tell the agent.
        if (error instanceof ExpectedError) return;
        throw error;
      }
      handler(params, peer);
    }),
    streams: guard(handlers.streams, (method, handler) => (params, peer, signal) => {
      check(method, params, peer);
      return handler(params, peer, signal);
    }),
  };
}
