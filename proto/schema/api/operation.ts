/**
 * Declares an endpoint of the HTTP API that the servers answer. The declaration is both the entry in the OpenAPI
 * document and the RPC method, whose name is the route. `proto/forwarded-routes.ts` lists these routes.
 */
import { z } from 'zod';
import { ExpectedError } from '../../errors.ts';
import { QueryParameters } from '../../text/query-parameters.ts';
import { boundedName } from '../bounded.ts';
import { call } from '../rpc/wire.ts';

/** The type of the JSON that a schema describes. */
export type JsonOf<Schema> = DeepReadonly<z.output<Schema>>;

/** Makes a type recursively readonly. `unknown` and the recursive type of `z.json()` are left unchanged. */
type DeepReadonly<Value> = z.core.util.JSONType extends Value
  ? Value
  : { readonly [Key in keyof Value]: DeepReadonly<Value[Key]> };

/** A query parameter. `read` throws BAD_REQUEST for an invalid value. */
interface Parameter<Value> {
  readonly name: string;
  readonly description: string;
  read(query: QueryParameters, name: string): Value;
}

/** The values of the parameters, as a handler receives them. */
export type ValuesOf<Query> = {
  readonly [Key in keyof Query]: Query[Key] extends Parameter<infer Value> ? Value : never;
};

/** Defines a kind of query parameter. The returned function declares one parameter of that kind. */
export function parameter<Value>(read: Parameter<Value>['read']) {
  return (name: string, description: string): Parameter<Value> => ({ name, description, read });
}

/** Defines a kind of parameter whose text `schema` validates. If `schema` is an array, the parameter can be repeated. */
export function validated<Value>(schema: z.ZodType<Value>) {
  return parameter((query, name): Readonly<Value> => {
    const parsed = schema.safeParse(schema instanceof z.ZodArray ? query.all(name) : query.get(name));
    if (parsed.success) return parsed.data;
    throw new ExpectedError('BAD_REQUEST', `Invalid ${name}: ${parsed.error.issues[0]!.message}`);
  });
}

export const queryText = z.string().max(1_024);
/** A text, which is '' if the parameter is missing. */
export const textParameter = validated(queryText);
export const flagParameter = parameter((query, name) => query.flag(name));

/** What an agent sends: the decoded path parameter, and the query without its `?`. */
const forwarded = z.object({ param: boundedName, query: z.string().max(64 * 1024) });

/** Declares an endpoint. Its handler receives the path parameter as `param`, and each parameter under its key in `query`. */
export function operation<
  Answer extends z.ZodType,
  Query extends Record<keyof Query, Parameter<unknown>> = object,
>(declared: {
  summary: string;
  query?: Query;
  /** Names of parameters that the endpoint accepts, but that the OpenAPI document leaves out. */
  undocumented?: readonly string[];
  answer: Answer;
}) {
  const parameters = Object.entries<Parameter<unknown>>(declared.query ?? {});
  const documented = parameters.filter(([, { name }]) => !declared.undocumented?.includes(name));
  return {
    ...declared,
    ...call(forwarded).returns<JsonOf<Answer>>(),
    query: Object.fromEntries(documented.map(([, { name, description }]) => [name, description])),
    parse({ param, query }: z.infer<typeof forwarded>): ValuesOf<Query> & { readonly param: string } {
      const given = new QueryParameters(new URLSearchParams(query));
      const values = parameters.map(([key, { name, read }]) => [key, read(given, name)]);
      return { param, ...Object.fromEntries(values) };
    },
  };
}
