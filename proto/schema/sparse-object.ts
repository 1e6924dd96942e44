/** A schema for objects that use a few of many keys, as a check uses 5 of over 100. */
import * as z from 'zod';
import { $constructor } from 'zod/v4/core';

// TypeScript calls an assertion such as `init` only through a name with a declared type.
const ZodObject: z.core.$constructor<z.ZodObject> = z.ZodObject;

const SparseObject = $constructor<z.ZodObject>('SparseObject', (schema, definition) => {
  ZodObject.init(schema, definition);
  const parseAllKeys = schema._zod.parse;
  const positions = z.util.cached(() => new Map(Object.keys(schema.shape).map((key, at) => [key, at])));
  schema._zod.parse = (payload, context) => {
    const { shape } = schema;
    const known = positions.value;
    const given = payload.value as Record<string, unknown>;
    const keys = z.util.isPlainObject(given) ? Object.keys(given) : null;
    // zod words the errors about a value that is no object, and about unknown keys.
    if (!keys?.every((key) => known.has(key))) return parseAllKeys(payload, context);
    const parsed: Record<string, unknown> = {};
    for (const key of keys.sort((a, b) => known.get(a)! - known.get(b)!)) {
      const { value, issues } = shape[key]._zod.run({ value: given[key], issues: [] }, context);
      parsed[key] = value;
      if (issues.length === 0) continue;
      payload.issues.push(...z.util.prefixIssues(key, issues));
      if (context.abortEarly) break;
    }
    payload.value = parsed;
    return payload;
  };
});

/**
 * Like `z.strictObject`, but it visits only the keys that a value has. So every key must be optional, without a
 * default. That also holds for the keys that `extend` adds.
 */
export function sparseObject<Shape extends Record<string, z.ZodOptional>>(
  shape: Shape,
): z.ZodObject<Shape, z.core.$strict> {
  return new SparseObject({ type: 'object', shape, catchall: z.never() }) as never;
}
