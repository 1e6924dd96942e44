/**
 * Builds the OpenAPI 3.1 document of the HTTP API. It runs during the build and not in an agent, because it
 * takes 0.3 s, and zod and the schemas need 12 MiB of memory.
 */
import * as z from 'zod';
import * as fields from '../../../../proto/schema/api/fields.ts';
import type { Operation, Parameter } from '../../../../proto/schema/api/operation.ts';
import { programVersion } from '../../../../proto/version.ts';
import { permissionsOf } from '../access/authorize.ts';
import { allRoutes } from '../routes.ts';

type Json = Readonly<Record<string, unknown>>;

/**
 * Builds the document. With `strict`, the schemas forbid additional keys in responses. That is only for
 * tests, because clients must accept keys that later versions add.
 */
export async function openApiDocument({ strict = false } = {}): Promise<Json> {
  const components: Record<string, unknown> = {};
  const schemaOf = (schema: z.ZodType, io: 'input' | 'output') => {
    const {
      $schema: _,
      $defs = {},
      ...rest
    } = hoisted(z.toJSONSchema(schema, { io, unrepresentable: 'any' }));
    Object.assign(components, $defs);
    return rest;
  };
  const contentOf = (name: string, schemas: Json, io: 'input' | 'output') => {
    if (name.includes('/')) return { [name]: { schema: name.startsWith('text/') ? { type: 'string' } : {} } };
    const schema = schemas[name.replace('[]', '')] as z.ZodType;
    return { 'application/json': { schema: schemaOf(name.endsWith('[]') ? z.array(schema) : schema, io) } };
  };
  const paths: Record<string, Record<string, unknown>> = {};
  for (const [key, route] of Object.entries(allRoutes)) {
    const [method = '', path = ''] = key.split(' ');
    const schemas = { ...fields, ...(await route.loadSchemas()) };
    const { body, answer, streamOf } = route;
    const answerIo = strict ? 'output' : 'input';
    const record = streamOf && contentOf(streamOf, schemas, answerIo)['application/json'];
    // Generators take the first type, which must be the one that a request without `Accept` gets.
    const content = record
      ? { 'text/event-stream': record, 'application/x-ndjson': record }
      : answer && contentOf(answer, schemas, answerIo);
    paths[path] ??= {};
    paths[path][method.toLowerCase()] = {
      operationId: operationIdOf(method, path),
      tags: [/^\/v1\/([\w-]+)/.exec(path)?.[1] ?? 'other'],
      summary: route.summary,
      description: accessText(route),
      parameters: parametersOf(path, route, schemas),
      ...(body === undefined ? {} : { requestBody: { content: contentOf(body, schemas, 'input') } }),
      responses: {
        200: {
          description: record ? 'The schema describes each record of the stream.' : 'OK',
          ...(content && { content }),
        },
        default: { description: 'The reason as plain text.', content: contentOf('text/plain', {}, 'output') },
      },
    };
  }
  return {
    openapi: '3.1.0',
    info: {
      title: 'rollcall',
      // Only the major version, because the document needs no token.
      version: programVersion.split('.')[0],
      description:
        "Consul's HTTP API, and the event log. Keys of request bodies may also have Consul's spelling: `ServiceID` for `service_id`.",
    },
    paths,
    components: {
      schemas: components,
      securitySchemes: { token: { type: 'apiKey', in: 'header', name: 'X-Consul-Token' } },
    },
    security: [{}, { token: [] }],
  };
}

/**
 * Returns the name that generated clients give an operation, such as `getHealthNodeByNode` for
 * `GET /v1/health/node/{node}`. Programs depend on these names, so neither this rule nor the name of a
 * parameter in a path may change.
 */
function operationIdOf(method: string, path: string): string {
  const words = path
    .replace('/v1/', '/')
    .replaceAll('{', 'by/')
    .match(/[a-z\d]+/gi) ?? ['root'];
  return method.toLowerCase() + words.map((word) => word[0]!.toUpperCase() + word.slice(1)).join('');
}

/**
 * Rewrites references from `#/$defs/` to `#/components/schemas/`, where OpenAPI keeps shared schemas. The
 * recursive schema of `z.json()`, which zod calls `__schema0`, becomes the empty schema. That means the same,
 * and generators write types for it that compile.
 */
function hoisted(schema: object): Json & { readonly $defs?: Json } {
  const text = JSON.stringify(schema, (key, value) =>
    key === '__schema0' || value === '#/$defs/__schema0' ? undefined : value,
  );
  return JSON.parse(text.replaceAll('"#/$defs/', '"#/components/schemas/'));
}

function parametersOf(path: string, { query = {}, undocumented }: Operation, schemas: Json): readonly Json[] {
  const schema = { type: 'string' };
  const names = [...path.matchAll(/\{(\w+)\}/g)].map(([, name]) => name);
  const parameters =
    typeof query === 'string'
      ? Object.values(schemas[query] as Record<string, Parameter>)
      : Object.entries(query).map(([name, description]) => ({ name, description }));
  return [
    ...names.map((name) => ({ name, in: 'path', required: true, schema })),
    ...parameters
      .filter(({ name }) => !undocumented?.includes(name))
      .map(({ name, description }) => ({ name, in: 'query', description, schema })),
  ];
}

function accessText({ access, rights }: Operation): string {
  if (rights !== undefined) return `With access control, ${rights}`;
  const permissions = permissionsOf(access).map((permission) => `\`${permission}\``);
  const list = new Intl.ListFormat('en').format(permissions);
  if (permissions.length === 0) return 'The request needs no ACL rights.';
  if (typeof access === 'object' && 'filtered' in access)
    return `With access control, the response contains only the entries for which the token has ${list}.`;
  return permissions.length === 1
    ? `With access control, the token needs ${list}.`
    : `With access control, the token needs one or more of ${list}, depending on the request.`;
}
