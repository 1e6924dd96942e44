/**
 * Converts the check key `script: COMMAND` from before Consul 1.0 to `args: [/bin/sh, -c, COMMAND]`. Only
 * configuration files may use the old key. The HTTP API rejects it, as Consul does.
 */
import type { Problems } from '../problems.ts';
import {
  list,
  map,
  mapItems,
  mapValues,
  type Path,
  pathInFile,
  type SourceNode,
  type SourceObject,
  scalar,
} from '../sources/source-tree.ts';

/**
 * Converts the old key `script` to `args` in all checks of a file, including the checks of its services. Adds
 * a warning for each converted check.
 */
export function withoutScriptKeys(file: SourceObject, problems: Problems): SourceObject {
  return mapValues(file, (value, key) =>
    key === 'checks' || key === 'services' ? convert(value, [key], key === 'checks') : value,
  );

  function convert(node: SourceNode, path: Path, isCheck: boolean): SourceNode {
    if (node.kind === 'scalar') return node;
    if (node.kind === 'list') {
      return mapItems(node, (item, index) => convert(item, pathInFile(item, [...path, index]), isCheck));
    }
    if (isCheck && !node.entries.keys().some((key) => /^script$/i.test(key))) return node;
    const find = (name: string) => [...node.entries].find(([key]) => key.toLowerCase() === name)?.[1].value;
    const entries = [...node.entries].map(([key, entry]) => {
      const inner = [...path, key];
      const { keyAt, value } = entry;
      if (!isCheck && /^checks?$/i.test(key)) {
        return [key, { keyAt, value: convert(value, inner, true) }] as const;
      }
      if (!isCheck || key.toLowerCase() !== 'script' || value.kind !== 'scalar' || find('args')) {
        return [key, entry] as const;
      }
      problems.warning(keyAt, inner, 'is deprecated: write args: [/bin/sh, -c, COMMAND]');
      // A docker check can name its own `shell`.
      const shell = find('shell') ?? scalar('/bin/sh', value.at);
      return ['args', { keyAt, value: list([shell, scalar('-c', value.at), value], value.at) }] as const;
    });
    return map(entries, node.at);
  }
}
