/** Decides which objects the pattern of a check selects. */

import { starsMatcher } from '../../proto/parse/glob.ts';
import type { ItemPattern } from '../../proto/schema/definitions/pattern.ts';

/** Other kinds count only in a pattern of three parts, because `cluster/*` may mean a namespace. */
const kindPrefix = /^(?:node|deployment|statefulset|daemonset|cronjob|[^/]+(?=\/.*\/))\//;

export interface Selection {
  /** The only namespace that the pattern can match, if there is one. */
  readonly namespace: string | undefined;
  /** Takes the name of an item, such as `deployment/shop/web` or `node/worker-1`. */
  has(id: string): boolean;
}

export function selectionOf({ include, exclude }: ItemPattern): Selection {
  const isIncluded = matcherOf(include);
  const exclusions = exclude.map(matcherOf);
  return {
    namespace: /^([^*/]+)\//.exec(include.replace(kindPrefix, ''))?.[1],
    has: (id) => isIncluded(id) && !exclusions.some((isExcluded) => isExcluded(id)),
  };
}

/** The kind counts only if the pattern spells it out, or `d*` would select all Deployments. */
function matcherOf(pattern: string): (id: string) => boolean {
  const matches = starsMatcher(pattern);
  return kindPrefix.test(pattern) ? matches : (id) => matches(id.slice(id.indexOf('/') + 1));
}
