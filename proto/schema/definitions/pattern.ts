/**
 * The settings of a check with a pattern, such as `disk: "*"`. Such a check finds its items (mounts, units or
 * containers) in each run, instead of checking one item by name.
 */
import * as z from 'zod';
import type { Refuse } from './fields.ts';

/** Selects items by name. `*` stands for any characters, including `/`, and case matters. */
export interface ItemPattern {
  readonly include: string;
  /** Names or patterns of items that are left out although they match `include`. */
  readonly exclude: readonly string[];
}

/** The key `exclude`, which every check type that takes a pattern adds to its keys. */
export const excludeKey = z
  // A port is written as a number.
  .array(
    z.union([z.string().min(1).max(1_024), z.int()], {
      error: 'must be a name or a pattern',
    }),
  )
  .max(256)
  .optional()
  .describe(
    'Names or patterns to skip when the check uses `*` to cover several file systems, systemd units, containers, workloads, listeners, or bonds and their links.',
  );

/**
 * Returns the `pattern` field for the spec of a check, or no field if `name` has no `*` and so names a single
 * item. `name` is the value of the key that selects the check type, such as `disk`. Refuses `exclude` without
 * a pattern.
 */
export function patternOf(
  name: string,
  exclude: readonly (string | number)[] | undefined,
  refuse: Refuse,
): { readonly pattern?: ItemPattern } {
  if (name.includes('*')) return { pattern: { include: name, exclude: exclude?.map(String) ?? [] } };
  if (exclude !== undefined) refuse('exclude', `needs a pattern, but "${name}" has no *`);
  return {};
}
