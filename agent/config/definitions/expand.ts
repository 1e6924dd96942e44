/**
 * Expands `defaults`, `templates` (with `use` and `with`) and `for_each` into plain definitions before these
 * are validated. A definition that uses none of them is not changed, and `${…}` in it is plain text.
 */
import { intervalKeys } from '../../../proto/schema/definitions/unused-keys.ts';
import { normalizeKey, suggest } from '../../../proto/wording/suggest.ts';
import type { Problems } from '../problems.ts';
import {
  list,
  map,
  mapValues,
  type Path,
  pathInFile,
  type Scalar,
  type SourceEntry,
  type SourceNode,
  type SourceObject,
  scalar,
  valueAt,
} from '../sources/source-tree.ts';
import { namesIn, substituteMap, type Values } from './template-params.ts';

/** Maximum number of copies that `for_each` may make of one definition. */
const copiesMax = 1_000;
/** The same for all definitions together. It leaves room for the most websites and cron jobs of a cluster. */
const allCopiesMax = 50_000;

type Kind = 'check' | 'service' | 'target' | 'job';

/** Returns the tree with all lists of definitions expanded, also those of a file for `rollcall apply`. */
export function expandDefinitions(tree: SourceObject, problems: Problems): SourceObject {
  const expand = new Expansion(tree, problems);
  const entries = new Map(tree.entries);
  for (const [key, kind] of [
    ['checks', 'check'],
    ['services', 'service'],
    ['fleet_checks', 'check'],
    ['targets', 'target'],
    ['cron_jobs', 'job'],
  ] as const) {
    const found = entries.get(key);
    if (found) entries.set(key, { ...found, value: expand.list(found.value, kind, [key]) });
  }
  // The copies up to the limit are not validated, which would take long.
  return expand.copies > allCopiesMax
    ? mapValues(tree, (value, key) => (entries.get(key)?.value === value ? value : null))
    : map(entries, tree.at);
}

class Expansion {
  copies = 0;
  readonly #tree: SourceObject;
  readonly #problems: Problems;

  constructor(tree: SourceObject, problems: Problems) {
    this.#tree = tree;
    this.#problems = problems;
  }

  list(located: SourceNode, kind: Kind, path: Path): SourceNode {
    if (located.kind !== 'list') return located;
    const items = located.items.flatMap((item, index) =>
      item.kind === 'map' ? this.#item(item, kind, pathInFile(item, [...path, index])) : [item],
    );
    return list(items, located.at);
  }

  /** Expands one list item into a single definition, or into one copy for each value of `for_each`. */
  #item(item: SourceObject, kind: Kind, path: Path): SourceNode[] {
    const forEach = item.entries.get('for_each');
    if (forEach === undefined) return [this.#definition(item, kind, path)];
    const body = withoutKeys(item, ['for_each']);
    return this.#rounds(forEach, [...path, 'for_each']).map((values) =>
      this.#definition(substituteMap(body, values, path, this.#problems), kind, path),
    );
  }

  #rounds(forEach: SourceEntry, path: Path): Values[] {
    const { value } = forEach;
    if (value.kind === 'scalar') {
      this.#problems.error(value.at, path, 'must be a list of values, or a map of names to values');
      return [];
    }
    const size = value.kind === 'list' ? value.items.length : value.entries.size;
    if (size > copiesMax) {
      this.#problems.error(value.at, path, `makes ${size} definitions of one; the limit is ${copiesMax}`);
      return [];
    }
    if (this.copies > allCopiesMax) return [];
    this.copies += size;
    if (this.copies > allCopiesMax)
      this.#problems.error(
        value.at,
        path,
        `all for_each together make more than ${allCopiesMax} definitions`,
      );
    if (value.kind === 'list') {
      return value.items.map((item, index) => this.#round([['each', item]], [...path, index]));
    }
    return [...value.entries].map(([key, entry]) =>
      this.#round(
        [
          ['key', scalar(key, entry.keyAt)],
          ['value', entry.value],
        ],
        [...path, key],
      ),
    );
  }

  /**
   * Builds the parameters for one `for_each` value. If the value is a map, each of its keys becomes a
   * parameter, such as `${each.host}`.
   */
  #round(parts: ReadonlyArray<readonly [string, SourceNode]>, path: Path): Values {
    const values = new Map<string, Scalar>();
    for (const [name, located] of parts) {
      if (located.kind === 'scalar') values.set(name, located.value);
      else if (located.kind === 'map') {
        for (const [key, value] of this.#values(located, path)) values.set(`${name}.${key}`, value);
      } else this.#problems.error(located.at, path, 'must be a single value or a map of them');
    }
    return values;
  }

  /** Merges the definition with its template, if it uses one. The keys of the definition win. */
  #definition(item: SourceObject, kind: Kind, path: Path): SourceObject {
    const use = item.entries.get('use');
    let whole = item;
    if (use !== undefined) whole = this.#used(item, use, kind, path);
    else if (item.entries.has('with')) {
      const { keyAt } = item.entries.get('with')!;
      this.#problems.error(keyAt, [...path, 'with'], 'needs a template: `use: NAME`');
      whole = withoutKeys(item, ['with']);
    }
    return kind === 'check' ? this.#withDefaults(whole) : this.#withChecks(whole, path);
  }

  #used(own: SourceObject, use: SourceEntry, kind: Kind, path: Path): SourceObject {
    const rest = withoutKeys(own, ['use', 'with']);
    const name = use.value.kind === 'scalar' ? String(use.value.value) : '';
    const template = valueAt(this.#tree, ['templates', name]);
    const body = valueAt(this.#tree, ['templates', name, kind]);
    if (body?.kind !== 'map') {
      const known = valueAt(this.#tree, ['templates']);
      const names = known?.kind === 'map' ? known.entries.keys() : [];
      const message = template ? `the template "${name}" makes no ${kind}` : `there is no template "${name}"`;
      this.#problems.error(use.value.at, [...path, 'use'], message, template ? '' : suggest(name, names));
      return rest;
    }
    const defaultsPath = ['templates', name, 'parameters'];
    const defaults = this.#values(valueAt(this.#tree, defaultsPath), defaultsPath);
    const given = this.#values(own.entries.get('with')?.value, [...path, 'with']);
    const wanted = new Set([...namesIn(body), ...defaults.keys()]);
    for (const key of given.keys()) {
      if (wanted.has(key)) continue;
      const at = (valueAt(own, ['with', key]) ?? own).at;
      this.#problems.error(
        at,
        [...path, 'with', key],
        `the template "${name}" has no such parameter`,
        suggest(key, wanted),
      );
    }
    for (const key of namesIn(body)) {
      if (given.has(key) || defaults.has(key)) continue;
      this.#problems.error(
        use.value.at,
        [...path, 'with', key],
        `the template "${name}" needs a value for it`,
      );
      defaults.set(key, '');
    }
    const made = substituteMap(body, new Map([...defaults, ...given]), path, this.#problems);
    return map(new Map([...made.entries, ...rest.entries]), own.at);
  }

  #values(located: SourceNode | undefined, path: Path): Map<string, Scalar> {
    const values = new Map<string, Scalar>();
    if (located === undefined) return values;
    if (located.kind !== 'map') {
      this.#problems.error(located.at, path, 'must be a map of names to values');
      return values;
    }
    for (const [key, { value }] of located.entries) {
      if (value.kind === 'scalar') values.set(key, value.value);
      else this.#problems.error(value.at, [...path, key], 'must be a single value');
    }
    return values;
  }

  /** Adds the keys of `defaults.check` that the check does not set, in any spelling. */
  #withDefaults(check: SourceObject): SourceObject {
    const defaults = valueAt(this.#tree, ['defaults', 'check']);
    if (defaults?.kind !== 'map') return check;
    const own = new Set([...check.entries.keys()].map(normalizeKey));
    const skipped = new Set([...own, ...unusedDefaults(own).map(normalizeKey)]);
    const missing = [...defaults.entries].filter(([key]) => !skipped.has(normalizeKey(key)));
    const named = missing.map(([key, entry]) => {
      const at = { ...entry.value.at, path: ['defaults', 'check', key] };
      return [key, { ...entry, value: { ...entry.value, at } }] as const;
    });
    return map([...check.entries, ...named], check.at);
  }

  /**
   * Expands templates, defaults and `for_each` in the checks that are nested in a service or in a target (a
   * node without an agent).
   */
  #withChecks(service: SourceObject, path: Path): SourceObject {
    return mapValues(service, (value, key) => {
      if (normalizeKey(key) === 'checks') return this.list(value, 'check', [...path, key]);
      if (normalizeKey(key) !== 'check' || value.kind !== 'map') return value;
      return this.#definition(value, 'check', [...path, key]);
    });
  }
}

/**
 * Returns the keys of `defaults.check` that must not be applied to a check with the keys `own`, because they
 * would be errors there. For example, TTL, alias and cron checks have no interval.
 */
function unusedDefaults(own: ReadonlySet<string>): readonly string[] {
  const isLocalAlias = own.has('aliasservice') && !own.has('aliasnode');
  if (own.has('ttl') || isLocalAlias) return ['interval', 'stale_after', ...intervalKeys];
  if (own.has('cron')) return ['interval', ...intervalKeys];
  return own.has('aliasnode') ? ['interval'] : [];
}

function withoutKeys(located: SourceObject, keys: readonly string[]): SourceObject {
  return mapValues(located, (value, key) => (keys.includes(key) ? null : value));
}
