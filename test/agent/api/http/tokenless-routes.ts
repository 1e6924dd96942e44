/** The HTTP requests that a caller without a token can send, derived from the route table. */
import { openApiRoutes } from '../../../../agent/api/http/openapi/routes.ts';
import type { Route } from '../../../../agent/api/http/route.ts';
import { allRoutes } from '../../../../agent/api/http/routes.ts';

/** Bodies and queries with which a route gets as far as asking the servers. */
const validInputs: Readonly<Record<string, { body?: object; query?: string }>> = {
  'POST /v1/acl/login': { body: { AuthMethod: 'x', BearerToken: 'x'.repeat(16_000) } },
  'POST /v1/acl/oidc/auth-url': { body: { ClientNonce: 'x'.repeat(256) } },
  'POST /v1/acl/oidc/callback': { body: { ClientNonce: 'x'.repeat(256), Query: 'x'.repeat(16_000) } },
  'GET /v1/notify/ack': { query: 'incident=x&signature=x' },
  'POST /v1/notify/ack': { query: 'incident=x&signature=x&by=x' },
  'PUT /v1/catalog/register': { body: { Node: 'x', Address: '192.0.2.1' } },
  'PUT /v1/catalog/deregister': { body: { Node: 'x' } },
  'PUT /v1/txn': { body: [{ KV: { Verb: 'set', Key: 'x' } }] },
};

/** The routes whose handler runs without a token. The others are refused before their body is read. */
export const tokenlessRoutes = Object.entries<Route>({ ...allRoutes, ...openApiRoutes })
  .filter(([, { access }]) => access === 'anyone' || typeof access === 'object')
  .map(([key, { streams = false }]) => {
    const [method = '', pattern = ''] = key.split(' ');
    const { body = {}, query = '' } = validInputs[key] ?? {};
    const hasBody = method !== 'GET' && method !== 'HEAD';
    const path = `${pattern.replace(/\{\w+\}/, 'any')}?${query}`;
    return { key, method, path, body: hasBody ? JSON.stringify(body) : null, streams };
  });
