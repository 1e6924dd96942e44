/**
 * Finds the instances of a service that no route can tell apart. Comparing each of 5,000 instances with 200 routes would
 * block the leader, so only one instance of each such group is compared.
 */
import type { RouteConfig } from '../../proto/schema/notify/settings.ts';
import { matchesLowerCase } from '../../proto/text/glob.ts';
import type { Subject } from './route-match.ts';

/** The patterns of all routes for one field, in lower case and without `!`. */
class FieldPatterns {
  readonly #names = new Set<string>();
  /** The patterns with a wildcard, by their first character, or by '' if that is a wildcard. */
  readonly #wildcards = new Map<string, Set<string>>();
  readonly #matched = new Map<string, string>();

  add(given: string): void {
    const pattern = given.replace(/^!/, '').toLowerCase();
    const first = /^[*?]/.test(pattern) ? '' : pattern.charAt(0);
    if (!/[*?]/.test(pattern)) this.#names.add(pattern);
    else this.#wildcards.set(first, (this.#wildcards.get(first) ?? new Set<string>()).add(pattern));
  }

  /** Returns a text that lists the patterns that `value` matches, or '' if there are none. */
  matchedBy(value: string): string {
    if (value === '') return '';
    let text = this.#matched.get(value);
    if (text === undefined) {
      const given = value.toLowerCase();
      const matched = this.#names.has(given) ? [given] : [];
      const test = (pattern: string) => matchesLowerCase(pattern, given) && matched.push(pattern);
      this.#wildcards.get('')?.forEach(test);
      this.#wildcards.get(given.charAt(0))?.forEach(test);
      text = matched.length === 0 ? '' : JSON.stringify(matched);
      this.#matched.set(value, text);
    }
    return text;
  }
}

/**
 * Returns a function that gives two instances of one service the same key only if they match the same routes. The
 * function remembers every value, so keep it only for one list of instances.
 */
export function instanceKeys(routes: readonly RouteConfig[]): (instance: Subject) => string {
  const tags = new FieldPatterns();
  const datacenters = new FieldPatterns();
  const entries = { labels: new Map<string, FieldPatterns>(), meta: new Map<string, FieldPatterns>() };
  const fields = ['labels', 'meta'] as const;
  for (const { match } of routes) {
    for (const pattern of match.tag ?? []) tags.add(pattern);
    for (const pattern of match.datacenter ?? []) datacenters.add(pattern);
    for (const field of fields)
      for (const [name, patterns] of Object.entries(match[field] ?? {})) {
        if (!entries[field].has(name)) entries[field].set(name, new FieldPatterns());
        for (const pattern of patterns) entries[field].get(name)!.add(pattern);
      }
  }
  return (instance) => {
    let key = `${datacenters.matchedBy(instance.datacenter)} `;
    for (const tag of instance.tags) key += tags.matchedBy(tag);
    for (const field of fields)
      for (const name in instance[field]) {
        const matched = entries[field].get(name)?.matchedBy(instance[field][name]!);
        if (matched) key += ` ${field}.${name}${matched}`;
      }
    return key;
  };
}
