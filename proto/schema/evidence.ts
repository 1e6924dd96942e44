/**
 * Schema of the `Evidence` that an agent sends with an event. It may be any JSON, but its size and depth are
 * limited, because every server stores, compares and prints it.
 */

import * as z from 'zod';
import { isRecord } from '../encoding/type-guards.ts';
import { customLimits } from './bounded.ts';

/** Maximum nesting depth of the JSON. For example, `{ probes: [{ at: 1 }] }` has a depth of 3. */
const depthMax = 16;

type Json = z.core.util.JSONType;

/**
 * Returns a schema for any JSON value whose text has at most `lengthMax` characters and at most `depthMax`
 * levels.
 */
export function boundedJson(lengthMax: number) {
  const json = z.custom<Json>(
    (value) => isJson(value, depthMax) && JSON.stringify(value).length <= lengthMax,
    `must be JSON of at most ${lengthMax} characters and ${depthMax} levels`,
  );
  customLimits.add(json);
  return json;
}

export const evidence = boundedJson(64 * 1024);

/** Whether the value is JSON with at most this many levels of lists and maps. */
export function isJson(value: unknown, levelsLeft: number): boolean {
  if (value === null || typeof value === 'string' || typeof value === 'boolean') return true;
  if (typeof value === 'number') return Number.isFinite(value);
  const isContainer = Array.isArray(value) || (isRecord(value) && !(value instanceof Uint8Array));
  return isContainer && levelsLeft > 0 && Object.values(value).every((each) => isJson(each, levelsLeft - 1));
}
