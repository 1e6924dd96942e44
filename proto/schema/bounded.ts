/**
 * Schemas of values with a size limit, from which the rows of the catalog and the Raft commands are built.
 */
import * as z from 'zod';
import { commentLengthMax } from '../text/comment.ts';
import {
  checkIdLengthMax,
  cutToLength,
  mapKeysMax,
  nameLengthMax,
  tagLengthMax,
  tagsMax,
  textLengthMax,
  unixMsMax,
} from './limits.ts';

/**
 * Registry of the schemas that enforce their size limit with a custom function. A test uses it to tell them
 * from schemas that have no limit.
 */
export const customLimits = z.registry();

export const boundedName = z.string().max(nameLengthMax);
export const boundedCheckId = z.string().max(checkIdLengthMax);
export const boundedTags = z.array(z.string().max(tagLengthMax)).max(tagsMax);
export const boundedComment = z.string().min(1).max(commentLengthMax);
export const unixMs = z.number().min(0).max(unixMsMax);

/** A string that is shortened to `lengthMax` characters, and never refused for its length. */
export function shortenedTo(lengthMax: number) {
  return z
    .string()
    .overwrite((text) => cutToLength(text, lengthMax))
    .max(lengthMax);
}

/** Free text for people, such as check output or notes. Text that is too long is shortened, not rejected. */
export const shortenedText = shortenedTo(textLengthMax);

/**
 * Returns the schema of a map with user-chosen keys, of which there may be at most `keysMax`. The key
 * `__proto__` is dropped.
 */
export function boundedMap<Value extends z.ZodType>(value: Value, keysMax = mapKeysMax, key = boundedName) {
  const map = z
    .record(key, value)
    .refine((given) => Object.keys(given).length <= keysMax, `must have at most ${keysMax} keys`);
  customLimits.add(map);
  return map;
}

/** A map of strings, such as metadata or the tagged addresses of a node. */
export const boundedTexts = boundedMap(z.string().max(tagLengthMax));

/** Bytes, at most `bytesMax` of them. */
export function boundedBytes(bytesMax: number) {
  const bytes = z.custom<Uint8Array>(
    (value) => value instanceof Uint8Array && value.length <= bytesMax,
    `must be at most ${bytesMax} bytes`,
  );
  customLimits.add(bytes);
  return bytes;
}

/**
 * Requires a schema for every key of `Type`, including optional keys. Adding a key to the type but not to its
 * schema is then a compile error.
 */
export type ShapeOf<Type> = { readonly [Key in keyof Required<Type>]: z.ZodType<Type[Key]> };
