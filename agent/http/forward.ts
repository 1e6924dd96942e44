/** Serves the routes that the servers answer. See `proto/forwarded-routes.ts`. */
import { type ForwardedRoute, forwardedRoutes } from '../../proto/forwarded-routes.ts';
import { json } from './response.ts';
import { defineRoutes, type Handler, type Route } from './route.ts';

const routes = Object.entries(forwardedRoutes).map(([route, access]) => {
  const handler: Handler<unknown> = async ({ param, query }, { rpc }) =>
    json(await rpc.call(route as ForwardedRoute, { param, query: query.toString() }));
  return [route, { access, handler }];
});

export const serverRoutes = defineRoutes(
  () => import('../../proto/schema/api/index.ts'),
  Object.fromEntries(routes) as Record<ForwardedRoute, Route<never>>,
);
