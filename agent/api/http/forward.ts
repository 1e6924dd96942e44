/** Serves the routes that the servers answer. See `proto/rpc/forwarded-routes.ts`. */
import { type ForwardedRoute, forwardedRoutes } from '../../../proto/rpc/forwarded-routes.ts';
import { json } from './response.ts';
import { defineRoutes, type Handler } from './route.ts';

const routes = Object.entries(forwardedRoutes).map(([route, declared]) => {
  const handler: Handler<unknown> = async ({ param, query }, { rpc }) =>
    json(await rpc.call(route as ForwardedRoute, { param, query: query.toString() }));
  return [route, { ...declared, handler }];
});

export const serverRoutes = defineRoutes(
  () => import('../../../proto/schema/api/index.ts'),
  Object.fromEntries(routes) as typeof forwardedRoutes & Record<ForwardedRoute, { handler: Handler }>,
);
