/**
 * The parts of the declaration of an HTTP route, which the router, the OpenAPI document and the response
 * types are derived from.
 */
import * as z from 'zod';
import type { Permission } from '../../acl/permission.ts';
import { ExpectedError } from '../../errors.ts';
import type { QueryParameters } from '../../parse/query-parameters.ts';
import type * as fields from './fields.ts';

/**
 * The declaration of a route, without its handler. It refers to schemas by the names under which the module
 * `Schemas` exports them, because zod needs 12 MiB of memory and most agents never load it.
 */
export interface Operation<Schemas = Record<string, z.ZodType>> {
  readonly summary: string;
  readonly access: RouteAccess;
  /**
   * Says which permission is needed when, for a route whose permissions depend on the request. The text
   * continues "With access control, ", and replaces the sentence that is generated from `access`.
   */
  readonly rights?: string;
  /**
   * The query parameters and what they do. A forwarded route names an exported object of `Parameter`s
   * instead.
   */
  readonly query?: Readonly<Record<string, string>> | (keyof Schemas & `${string}Query`);
  /** Names of parameters that the route accepts, but that the OpenAPI document leaves out. */
  readonly undocumented?: readonly string[];
  readonly body?: SchemaName<Schemas> | ContentType;
  /** The response with status 200. Missing if that response is empty, or a stream of records. */
  readonly answer?: SchemaName<Schemas> | ContentType;
  /** Instead of `answer`: the schema of each record of a stream of JSON lines or server-sent events. */
  readonly streamOf?: SchemaName<Schemas>;
}

/**
 * The ACL permission that a route needs when ACLs are on (`acl:` in the configuration).
 * - a permission: checked before the handler runs, for the path parameter (`event`, `key`) or for this host
 *   (`agent`, `node`);
 * - `inHandler`: the handler checks the permission, because it depends on the body or on the catalog;
 * - `filtered`: the response contains only what the token may read;
 * - `anyone`: no permission is needed. If such a route changes something, it must check a secret of its own.
 */
export type RouteAccess =
  | Permission
  | { readonly inHandler: readonly Permission[] }
  | { readonly filtered: readonly Permission[] }
  | 'anyone';

/** The type of a body that is not JSON. */
export type ContentType = `${'text' | 'application'}/${string}`;

/**
 * The name of a schema in `Schemas` or in `fields.ts`, such as `silence`. `silence[]` stands for an array of
 * silences.
 */
export type SchemaName<Schemas> = `${(keyof Schemas & string) | keyof typeof fields}${'' | '[]'}`;

/** The type of the JSON that the schema with this name describes, or `never` if there is no such schema. */
export type JsonNamed<Schemas, Name> = Name extends `${infer Item}[]`
  ? readonly JsonNamed<Schemas, Item>[]
  : Name extends keyof Schemas
    ? JsonOf<Schemas[Name]>
    : JsonOf<(typeof fields)[Name & keyof typeof fields]>;

/** The type of the JSON that a schema describes. */
export type JsonOf<Schema> = DeepReadonly<z.output<Schema>>;

/** Makes a type recursively readonly. `unknown` and the recursive type of `z.json()` are left unchanged. */
type DeepReadonly<Value> = z.core.util.JSONType extends Value
  ? Value
  : { readonly [Key in keyof Value]: DeepReadonly<Value[Key]> };

/** A query parameter. `read` throws BAD_REQUEST for an invalid value. */
export interface Parameter<Value = unknown> {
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

/**
 * Defines a kind of parameter whose text `schema` validates. If `schema` is an array, the parameter can be
 * repeated.
 */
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
