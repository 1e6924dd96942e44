/**
 * The HTTP routes that an agent forwards to the servers without reading their parameters, each with the permission that
 * agents and servers both check. With `filtered`, the response contains only what the token may read.
 *
 * The list is separate from the declarations in `proto/schema/api/`, because an agent must decide about access without
 * loading zod or asking a server.
 */

const nodes = { filtered: ['node:read'] } as const;
const catalog = { filtered: ['node:read', 'service:read'] } as const;

export const forwardedRoutes = {
  'GET /v1/enrollment/services': 'acl:read',
  'PUT /v1/enrollment/services/{node}': 'acl:write',
  'GET /v1/enrollment/revoked-members': nodes,
  'GET /v1/join-tokens': 'acl:read',
  'DELETE /v1/join-tokens/{id}': 'acl:write',
  'GET /v1/lists/checks': catalog,
  'GET /v1/lists/instances': catalog,
  'GET /v1/lists/nodes': catalog,
  'GET /v1/lists/services': catalog,
  'GET /v1/lists/map': catalog,
  'GET /v1/lists/problems': catalog,
  'GET /v1/lists/locks': { filtered: ['key:read', 'session:read'] },
  'GET /v1/lists/names': catalog,
  'GET /v1/notify/status': 'operator:read',
  'GET /v1/notify/failed': 'operator:read',
  'GET /v1/notify/explain': 'operator:read',
  'PUT /v1/notify/retry': 'operator:write',
  'GET /v1/targets': nodes,
  'GET /v1/targets/{target}': nodes,
  'GET /v1/cron-jobs': nodes,
} as const;

export type ForwardedRoute = keyof typeof forwardedRoutes;
