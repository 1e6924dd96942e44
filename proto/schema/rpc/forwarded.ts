/** Derives the RPC methods of the routes in `proto/rpc/forwarded-routes.ts`. */
import * as z from 'zod';
import { QueryParameters } from '../../parse/query-parameters.ts';
import type { ForwardedOperation } from '../../rpc/forwarded-routes.ts';
import * as schemas from '../api/index.ts';
import type { JsonNamed, Parameter, ValuesOf } from '../api/operation.ts';
import { boundedName } from '../bounded.ts';
import { call, type WireMethod } from './wire.ts';

/** What an agent sends: the decoded path parameter, and the query without its `?`. */
const forwarded = z.object({ param: boundedName, query: z.string().max(64 * 1024) });
type Forwarded = z.infer<typeof forwarded>;
type Schemas = typeof schemas;

/**
 * What the handler on a server receives: the path parameter as `param`, and each query parameter under its
 * key.
 */
export type ParsedRequest<Route> = { readonly param: string } & (Route extends { query: keyof Schemas }
  ? ValuesOf<Schemas[Route['query']]>
  : unknown);

export function rpcOfRoutes<Routes extends Record<string, ForwardedOperation>>(
  routes: Routes,
): { [Key in keyof Routes]: WireMethod<'calls', Forwarded, JsonNamed<Schemas, Routes[Key]['answer']>> } {
  const methods = Object.entries(routes).map(([route, declared]) => {
    // biome-ignore lint/performance/noDynamicNamespaceImportAccess: a server needs all of these schemas
    const parameters = Object.entries<Parameter>(declared.query ? schemas[declared.query] : {});
    const parse = ({ param, query }: Forwarded) => {
      const given = new QueryParameters(new URLSearchParams(query));
      const values = parameters.map(([key, { name, read }]) => [key, read(given, name)]);
      return { param, ...Object.fromEntries(values) };
    };
    return [route, { ...call(forwarded).returns(), parse }];
  });
  return Object.fromEntries(methods);
}
