/**
 * Normalizes files that were written for Consul. Consul's HCL parser also reads JSON, so a block may be a
 * list with one item, keys may be capitalized, and null means "not set". Also turns `check` and `service`
 * into lists.
 */

import { withoutScriptKeys } from '../definitions/old-script-key.ts';
import type { Problems } from '../problems.ts';
import { withoutOldTlsKeys } from '../settings/old-tls-keys.ts';
import {
  list,
  map,
  mapItems,
  mapValues,
  type Place,
  type SourceEntry,
  type SourceNode,
  type SourceObject,
  withPath,
} from './source-tree.ts';

/**
 * Keys whose value is a block. In a Consul file such a block may be written as a list with one map, which is
 * treated as that map. The same applies to the keys directly inside `tagged_addresses`.
 */
const blocks = new Set([
  'acl',
  'addresses',
  'audit',
  'auto_config',
  'auto_encrypt',
  'check',
  'dns_config',
  'header',
  'http_config',
  'http_handler_config',
  'limits',
  'meta',
  'node_meta',
  'performance',
  'service_ttl',
  'soa',
  'ports',
  'response_headers',
  'service',
  'tls',
  'tagged_addresses',
  'taggedaddresses',
  'weights',
]);
const plurals: ReadonlyArray<readonly [singular: string, plural: string]> = [
  ['check', 'checks'],
  ['service', 'services'],
];

/**
 * Normalizes one file. `known` is the set of valid top-level keys. Unknown keys keep their spelling, so that
 * error messages quote them as written.
 */
export function normalized(file: SourceObject, known: ReadonlySet<string>, problems: Problems): SourceObject {
  const named = withoutOldTlsKeys(unwrapped(withoutNulls(lowered(file, known, problems))));
  return withoutScriptKeys(gathered(named), problems);
}

/** Converts known top-level keys to lower case, because Consul treats `Service` like `service`. */
function lowered(file: SourceObject, known: ReadonlySet<string>, problems: Problems): SourceObject {
  const entries = new Map<string, SourceEntry>();
  for (const [key, entry] of file.entries) {
    const name = known.has(key.toLowerCase()) ? key.toLowerCase() : key;
    const first = entries.get(name);
    if (first) problems.error(entry.keyAt, [key], `duplicate key, set before in line ${first.keyAt.line}`);
    else entries.set(name, entry);
  }
  return map(entries, file.at);
}

function withoutNulls(tree: SourceObject): SourceObject {
  return mapValues(tree, (value) => {
    if (value.kind === 'scalar' && value.value === null) return null;
    return value.kind === 'map' ? withoutNulls(value) : value;
  });
}

function unwrapped(file: SourceObject): SourceObject {
  function visitMap(tree: SourceObject, inBlock: boolean): SourceObject {
    return mapValues(tree, (value, key) => {
      const isBlock = inBlock || blocks.has(key.toLowerCase());
      return visit(isBlock ? single(value) : value, key);
    });
  }
  function visit(value: SourceNode, key: string): SourceNode {
    // Keys below `tagged_addresses`, such as `lan`, are blocks too.
    if (value.kind === 'map') return visitMap(value, /^tagged_?addresses$/i.test(key));
    if (value.kind !== 'list') return value;
    return mapItems(value, (item) => visit(item, key));
  }
  return visitMap(file, false);
}

function single(value: SourceNode): SourceNode {
  if (value.kind !== 'list' || value.items.length !== 1) return value;
  const [only] = value.items;
  return only!.kind === 'map' ? only! : value;
}

/**
 * Merges `check` into `checks` and `service` into `services`. Error messages still name the key as it is
 * written in the file.
 */
function gathered(file: SourceObject): SourceObject {
  const entries = new Map(file.entries);
  for (const [singular, plural] of plurals) {
    const one = entries.get(singular);
    const many = entries.get(plural);
    if (many?.value.kind === 'list') {
      entries.set(plural, { ...many, value: list(named(many.value.items, plural), many.value.at) });
    }
    if (!one) continue;
    entries.delete(singular);
    if (many && many.value.kind !== 'list') continue;
    const before = many?.value.kind === 'list' ? named(many.value.items, plural) : [];
    const added =
      one.value.kind === 'list' ? named(one.value.items, singular) : [withPath(one.value, [singular])];
    const at: Place = many?.value.at ?? one.value.at;
    entries.set(plural, { keyAt: many?.keyAt ?? one.keyAt, value: list([...before, ...added], at) });
  }
  return map(entries, file.at);
}

function named(items: readonly SourceNode[], key: string): readonly SourceNode[] {
  return items.map((item, index) => withPath(item, [key, index]));
}
