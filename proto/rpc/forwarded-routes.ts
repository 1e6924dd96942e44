/**
 * The HTTP routes that the servers answer. An agent forwards the path parameter and the query to the RPC
 * method whose name is the route. These routes are declared in `proto/` because agents and servers both check
 * their `access`.
 */
import type { Permission } from '../acl/permission.ts';
import type * as schemas from '../schema/api/index.ts';
import type { Operation } from '../schema/api/operation.ts';

/** A server enforces only these two kinds of `access`, and receives no body. */
export interface ForwardedOperation extends Omit<Operation<typeof schemas>, 'body'> {
  readonly access: Permission | { readonly filtered: readonly Permission[] };
  readonly query?: keyof typeof schemas & `${string}Query`;
}
type Declarations = Record<string, ForwardedOperation>;

const nodes = { filtered: ['node:read'] } as const;
const catalog = { filtered: ['node:read', 'service:read'] } as const;

export const enrollmentRoutes = {
  'GET /v1/enrollment/services': {
    summary: 'Lists the enrolled client hosts and remote hosts, each with the services that it may register.',
    access: 'acl:read',
    answer: 'host[]',
  },
  'PUT /v1/enrollment/services/{node}': {
    summary:
      'Sets the services that an enrolled client host or remote host may register, and removes its other services from the catalog.',
    access: 'acl:write',
    query: 'allowedServicesQuery',
    answer: 'changedHost',
  },
  'GET /v1/enrollment/revoked-members': {
    summary: 'Lists the names of the gossip members whose certificates are revoked. Needs no leader.',
    access: nodes,
    answer: 'text[]',
  },
  'GET /v1/join-tokens': {
    summary:
      'Lists the join tokens, without their secrets. A new host needs a join token for `rollcall enroll`.',
    access: 'acl:read',
    answer: 'joinToken[]',
  },
  'DELETE /v1/join-tokens/{id}': {
    summary: 'Revokes a join token, so that no further host can enroll with it.',
    access: 'acl:write',
    query: 'revocationQuery',
    answer: 'revokedHosts',
  },
} as const satisfies Declarations;

export const listRoutes = {
  'GET /v1/lists/checks': {
    summary:
      'Returns one page of the list of checks, with the worst status first. The checks of a failed node have the status `failed`.',
    access: catalog,
    query: 'checkQuery',
    answer: 'checkPage',
  },
  'GET /v1/lists/instances': {
    summary: 'Returns one page of the list of service instances, with the worst status first.',
    access: catalog,
    query: 'listQuery',
    undocumented: ['check', 'named', 'recorded'],
    answer: 'instancePage',
  },
  'GET /v1/lists/nodes': {
    summary:
      'Returns one page of the list of nodes, with the worst status first. A node is a host, a target (a website or device without an agent), a cron job or a site. The list includes hosts that were shut down and are expected to rejoin.',
    access: catalog,
    query: 'nodeQuery',
    undocumented: ['check', 'named', 'recorded', 'output'],
    answer: 'nodePage',
  },
  'GET /v1/lists/services': {
    summary: 'Returns one page of the list of services, with the worst status first.',
    access: catalog,
    query: 'listQuery',
    undocumented: ['check', 'named', 'recorded', 'output'],
    answer: 'servicePage',
  },
  'GET /v1/lists/map': {
    summary:
      'Returns the name and the status of every host, in groups such as racks. The web page draws its map of the hosts from this list.',
    access: catalog,
    query: 'mapQuery',
    answer: 'fleetMap',
  },
  'GET /v1/lists/problems': {
    summary:
      'Returns one page of the list of current problems, such as failing checks and failed hosts, with the worst first. Problems that need no action right now, such as those of a host in maintenance mode, are called expected and come last. The request fails while the servers have no leader.',
    access: catalog,
    query: 'problemQuery',
    answer: 'problemPage',
  },
  'GET /v1/lists/locks': {
    summary:
      'Returns one page of the list of locks, each with its key and its session. The list includes keys that cannot be locked yet because of a lock delay.',
    access: { filtered: ['key:read', 'session:read'] },
    query: 'lockQuery',
    answer: 'lockPage',
  },
  'GET /v1/lists/names': {
    summary:
      'Lists the names of nodes, services or checks in the catalog, each name once. The command line uses this list to complete and suggest names.',
    access: catalog,
    query: 'nameQuery',
    answer: 'nameList',
  },
} as const satisfies Declarations;

export const notifyRoutes = {
  'GET /v1/notify/status': {
    summary:
      'Lists the receivers, which are the destinations of notifications such as a Slack channel, each with the state of its deliveries.',
    access: 'operator:read',
    query: 'notifyStatusQuery',
    undocumented: ['brief'],
    answer: 'notifyStatus',
  },
  'GET /v1/notify/failed': {
    summary: 'Lists the notifications that could not be delivered.',
    access: 'operator:read',
    answer: 'notification[]',
  },
  'GET /v1/notify/receivers': {
    summary:
      'Lists the names of the receivers, and says which are notified when a target or cron job fails. The token must be that of an editor, or have `operator:read`.',
    access: nodes,
    query: 'receiverChoiceQuery',
    answer: 'receiverChoice',
  },
  'GET /v1/notify/explain': {
    summary: 'Says who would be notified if a node or check failed, and when. Nothing is sent.',
    access: 'operator:read',
    query: 'explainQuery',
    answer: 'explanation',
  },
  'PUT /v1/notify/retry': {
    summary: 'Retries the notifications that could not be delivered.',
    access: 'operator:write',
    answer: 'retried',
  },
} as const satisfies Declarations;

export const appliedRoutes = {
  'GET /v1/targets': {
    summary:
      'Lists all targets, each with the results of the agents that check it. A target is a website or a device without an agent.',
    access: nodes,
    answer: 'target[]',
  },
  'GET /v1/targets/{target}': {
    summary:
      'Returns one target, with the results of the agents that check it. A target is a website or a device without an agent.',
    access: nodes,
    answer: 'target',
  },
  'GET /v1/cron-jobs': { summary: 'Lists all cron jobs.', access: nodes, query: 'jobQuery', answer: 'job[]' },
} as const satisfies Declarations;

export const forwardedRoutes = { ...enrollmentRoutes, ...listRoutes, ...notifyRoutes, ...appliedRoutes };
export type ForwardedRoute = keyof typeof forwardedRoutes;
