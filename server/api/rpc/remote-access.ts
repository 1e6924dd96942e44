/**
 * Decides which RPC methods can be called through the remote port, and which with the tokens of a remote
 * host. A remote host is easier to steal than a host in a rack, so a method that is not listed here is
 * refused. The access rule of the method applies in addition. List no method that manages the cluster: the
 * port faces the internet, where a leaked operator token must not be enough for that.
 */

import { noRightsSecret } from '../../../proto/acl/access.ts';
import type { ParamsOf, RpcMethod } from '../../../proto/rpc/rpc.ts';
import { denied } from '../acl/denied.ts';
import { type Caller, knownAccess, secretOn } from './caller.ts';
import type { MethodRequest } from './method.ts';

/**
 *     ownToken    only with the host's own tokens, because a stronger token could act for other nodes
 *     host        also with the host's own tokens, because the method gives such a token only what belongs to its node
 *     apiClient   only with another token, which an API client has sent to the remote host's HTTP API
 *     gossip      refused, because only members of the gossip pool need the method
 */
type RemoteRule = 'ownToken' | 'host' | 'apiClient' | 'gossip';

const methodsByRule: Readonly<Record<RemoteRule, readonly RpcMethod[]>> = {
  ownToken: [
    'journal.deliver',
    'journal.digest',
    'journal.compare',
    'node.leaving',
    'liveness.restart',
    'node.kubernetesDeleted',
    'liveness.confirmLeave',
    'liveness.reportGaps',
    'enrollment.renew',
    'fleet.indexes',
    'fleet.work',
    'targets.report',
    'site.lease',
    'silence.put',
    'silence.remove',
    'maintenance.beginTurn',
    'maintenance.endTurn',
    'check.parents',
  ],
  host: [
    // The agent's own work.
    'node.claim',
    'leader.time',
    'cron.ping',
    'outage.list',
    'remote.ping',
    // Its maintenance and silences.
    'maintenance.list',
    'maintenance.timeLeft',
    'maintenance.turns',
    'silence.list',
    // The secret in the parameters is the proof of access.
    'acl.resolve',
    'acl.self',
    'acl.login',
    'acl.logout',
    // Reads that are filtered by node.
    'status',
    'status.full',
    'catalog.listed',
    'catalog.query',
    'catalog.indexes',
    'catalog.versions',
    'events.read',
    'events.search',
    'events.history',
    'problems.list',
    'problems.opened',
    'availability.read',
    'availability.report',
    'agent.output',
    'agent.values',
    'GET /v1/lists/checks',
    'GET /v1/lists/instances',
    'GET /v1/lists/nodes',
    'GET /v1/lists/map',
    'GET /v1/lists/services',
    'GET /v1/lists/problems',
    'GET /v1/lists/names',
    'GET /v1/targets',
    'GET /v1/targets/{target}',
    'GET /v1/cron-jobs',
    'definition.list',
    'GET /v1/enrollment/revoked-members',
  ],
  apiClient: [
    'kv.query',
    'kv.indexes',
    'kv.versions',
    'kv.read',
    'kv.write',
    'GET /v1/lists/locks',
    'session.query',
    'session.indexes',
    'session.versions',
    'session.create',
    'session.renew',
    'session.destroy',
    'cursor.acknowledge',
    'cursor.configure',
    'cursor.remove',
    'cursor.list',
    'notify.acknowledge',
    'notify.release',
    'note.add',
    'notify.readLink',
    'GET /v1/notify/status',
    'GET /v1/notify/failed',
    'GET /v1/notify/receivers',
    'GET /v1/notify/explain',
  ],
  gossip: ['liveness.observe', 'keyring.run', 'cluster.directory', 'node.testPorts'],
};

const remoteRules: ReadonlyMap<string, RemoteRule> = new Map(
  Object.entries(methodsByRule).flatMap(([rule, names]) => names.map((name) => [name, rule as RemoteRule])),
);

const useServer = 'run the command on a server';

export const needsAclsText =
  'remote agents need access control, which limits what a stolen host can do: set `acl.enabled: true` on the servers';

/** Replaces an address or a name in an answer to a caller for which `isOutsider` is true. */
export const hidden = 'hidden';

/**
 * Whether the caller must not learn addresses or names of the internal network, although the method needs no
 * particular right.
 */
export function isOutsider(caller: Caller): boolean {
  const access = knownAccess(caller);
  return access?.isRemoteHost || (caller.remoteHost !== undefined && !access?.hasCredentials);
}

/**
 * Throws PERMISSION_DENIED if the call comes through the remote port or has a token of a remote host, and the
 * rules above forbid it.
 */
export function requireRemoteAccess(method: string, params: unknown, request: MethodRequest): void {
  const { caller, context } = request;
  const { remoteHost } = caller;
  if (remoteHost !== undefined) {
    if (context.tokens === null) throw denied(needsAclsText);
    if (method === 'node.claim') requireOwnClaim(remoteHost, params as ParamsOf<'node.claim'>, request);
    if (method === 'fleet.work' && (params as ParamsOf<'fleet.work'>).node !== remoteHost)
      throw denied('a remote agent may read only its own checks');
    if (method === 'cron.ping' && ((params as ParamsOf<'cron.ping'>).remoteHost ?? remoteHost) !== remoteHost)
      throw denied('a remote agent may report a cron job only in its own name');
    // The policies of the anonymous token may name nodes and services.
    if (method === 'acl.self' && secretOn(true, (params as ParamsOf<'acl.self'>).secret) === noRightsSecret)
      throw denied('this request needs an ACL token');
  }
  const rule = remoteRules.get(method) ?? 'unlisted';
  if (rule === 'host') return;
  if (rule === 'ownToken') {
    if (remoteHost === undefined) return;
    const access = caller.access();
    if (access.isRemoteHost && access.allows('node:write', remoteHost)) return;
    throw denied(`a remote host can do this only for itself, with its own token. Otherwise, ${useServer}`);
  }
  if (!knownAccess(caller)?.isRemoteHost && (remoteHost === undefined || rule === 'apiClient')) return;
  throw denied(
    {
      apiClient: 'the tokens of a remote host are only for its own node, so this request needs another token',
      gossip: `a remote agent does not gossip, so it cannot call ${method}`,
      unlisted: `no token can manage the cluster from a remote host: ${useServer}`,
    }[rule],
  );
}

/** `node.claim` needs no token, and answers with the address of the host that has the claimed name or id. */
function requireOwnClaim(host: string, { claim }: ParamsOf<'node.claim'>, { context }: MethodRequest): void {
  // Each remote agent learns the id of its server in the handshake. It cannot guess the id of any other host.
  if (claim.node !== host || context.consensus()?.fsm.state.servers.has(claim.nodeId))
    throw denied('a remote agent may claim only its own node');
}
