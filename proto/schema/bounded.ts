/** Schemas of values with a size limit, from which the rows of the catalog and the Raft commands are built. */
import { z } from 'zod';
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

/** Has the schemas whose limit is a function, so that a test can tell them from those without a limit. */
export const customLimits = z.registry();

export const boundedName = z.string().max(nameLengthMax);
export const boundedCheckId = z.string().max(checkIdLengthMax);
export const boundedTags = z.array(z.string().max(tagLengthMax)).max(tagsMax);
export const unixMs = z.number().min(0).max(unixMsMax);

/** A string that is shortened to `lengthMax` characters, and never refused for its length. */
export function shortenedTo(lengthMax: number) {
  return z
    .string()
    .overwrite((text) => cutToLength(text, lengthMax))
    .max(lengthMax);
}

/** An output, notes or another text for people. */
export const shortenedText = shortenedTo(textLengthMax);

/** A map whose keys a user chooses. The key `__proto__` is dropped. */
export function boundedMap<Value extends z.ZodType>(value: Value, keysMax = mapKeysMax, key = boundedName) {
  const map = z
    .record(key, value)
    .refine((given) => Object.keys(given).length <= keysMax, `must have at most ${keysMax} keys`);
  customLimits.add(map);
  return map;
}

/** Metadata, or the tagged addresses of a node. */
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

/** A schema for each key of a type, also for the optional ones. A key that is added to the type alone does not compile. */
export type ShapeOf<Type> = { readonly [Key in keyof Required<Type>]: z.ZodType<Type[Key]> };
