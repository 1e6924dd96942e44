/**
 * Schema of configuration files, with Consul's key names. It is used for validation, suggestions and the JSON
 * Schema for editors. Definitions of checks and services have their own schema in
 * `proto/schema/definitions.ts`.
 */
import * as z from 'zod';
import { allKeys } from './settings/index.ts';

/**
 * Schema with all keys of a configuration file. The contents of check and service definitions are validated
 * separately.
 */
export const fileKeys = blockSchema('');
export const fileSchema = fileKeys.partial();

/**
 * Builds the schema of one block. `prefix` is the block's path with a trailing dot, or '' for the top level.
 */
function blockSchema(prefix: string): z.ZodObject<Record<string, z.ZodType>, z.core.$strict> {
  const entries = allKeys
    .filter(({ key }) => key.startsWith(prefix) && !key.includes('.', prefix.length))
    .map(
      ({ key, description, schema = blockSchema(`${key}.`).partial() }) =>
        [key.slice(prefix.length), schema.describe(description)] as const,
    );
  return z.strictObject(Object.fromEntries(entries));
}

/**
 * Returns the valid keys of the map at `path`, or undefined if any key is allowed. If the map has several
 * variants, the keys of all variants are returned.
 */
export function keysAt(path: ReadonlyArray<string | number>): readonly string[] | undefined {
  let schema: unknown = fileKeys;
  for (const step of path) {
    if (schema instanceof z.ZodObject) schema = required(schema.shape[step]);
    else if (schema instanceof z.ZodArray && typeof step === 'number') schema = required(schema.element);
    else return undefined;
  }
  const variants = schema instanceof z.ZodDiscriminatedUnion ? schema.options : [schema];
  if (!variants.every((variant) => variant instanceof z.ZodObject)) return undefined;
  return [...new Set(variants.flatMap((variant) => Object.keys(variant.shape)))];
}

function required(schema: unknown): unknown {
  return schema instanceof z.ZodOptional ? schema.unwrap() : schema;
}
