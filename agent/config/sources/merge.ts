/**
 * Merges configuration layers as Consul does: later scalars win, lists are concatenated, blocks are merged
 * key by key.
 */
import { list, map, type SourceNode, type SourceObject } from './source-tree.ts';

/**
 * Merges the settings of several sources, such as files, into one tree. Later sources override earlier ones.
 */
export function mergeLayers(layers: readonly SourceObject[]): SourceObject {
  return layers.reduce(mergeMaps);
}

function mergeMaps(earlier: SourceObject, later: SourceObject): SourceObject {
  const entries = new Map(earlier.entries);
  for (const [key, entry] of later.entries) {
    const before = entries.get(key);
    entries.set(key, before ? { keyAt: entry.keyAt, value: mergeValues(before.value, entry.value) } : entry);
  }
  return map(entries, later.at);
}

function mergeValues(earlier: SourceNode, later: SourceNode): SourceNode {
  if (earlier.kind === 'map' && later.kind === 'map') return mergeMaps(earlier, later);
  if (earlier.kind === 'list' && later.kind === 'list') {
    return list([...earlier.items, ...later.items], later.at);
  }
  return later;
}
