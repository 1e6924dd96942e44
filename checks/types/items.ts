/** Helpers for check types that take a pattern, such as `disk: "*"`, and return one result for each item. */

import { starsMatcher } from '../../proto/parse/glob.ts';
import type { ItemPattern } from '../../proto/schema/definitions/pattern.ts';
import { type CheckResult, critical, type ItemResult, passing, warning } from './check-type.ts';

/** Maximum number of failing items of one check that become checks of their own. */
export const failingItemsMax = 100;

/**
 * Returns a function that tells whether a pattern selects an item. Its `names` are all names by which a user
 * may refer to the item, such as `nginx.service` and `nginx`. One of them must match `include`, and none may
 * match `exclude`.
 */
export function selectorOf({ include, exclude }: ItemPattern): (...names: readonly string[]) => boolean {
  const isIncluded = starsMatcher(include);
  const exclusions = exclude.map(starsMatcher);
  return (...names) => names.some(isIncluded) && !exclusions.some((isExcluded) => names.some(isExcluded));
}

/**
 * Returns the result of a check with a pattern, given the results of the mounts, units or containers that it
 * found. The result passes even if items fail, because each failing item becomes a check of its own. At most
 * 100 such checks are created, so the result has the worst status of the items if more than 100 fail. `noun`
 * is the singular that the output uses, such as `unit`.
 */
export function foundItems(noun: string, items: readonly ItemResult[]): CheckResult {
  const failing = items.filter(({ status }) => status !== 'passing').length;
  if (failing > failingItemsMax) {
    return (items.some(({ status }) => status === 'critical') ? critical : warning)(
      `${failing} ${noun}s are failing, but only ${failingItemsMax} of them are reported one by one`,
      { items },
    );
  }
  return passing(`Watching ${items.length} ${noun}${items.length === 1 ? '' : 's'}`, { items });
}
