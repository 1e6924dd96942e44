/**
 * Replaces `${name}` in a template. A value that consists only of `${name}` keeps the type of the parameter
 * (`port: ${port}` is a number). `$${` stands for a literal `${`. References such as `${env:TOKEN}` are
 * resolved in `env-and-file-refs.ts`.
 */
import { suggest } from '../../../proto/wording/suggest.ts';
import type { Problems } from '../problems.ts';
import {
  map,
  mapItems,
  type Path,
  type Place,
  type Scalar,
  type SourceNode,
  type SourceObject,
  scalar,
} from '../sources/source-tree.ts';

export type Values = ReadonlyMap<string, Scalar>;

const marks = /\$?\$\{([^}]*)\}/g;
const whole = /^\$\{([^}:]*)\}$/;

/** Returns the map with all parameters replaced, in keys too. An unknown parameter is an error. */
export function substituteMap(
  body: SourceObject,
  values: Values,
  path: Path,
  problems: Problems,
): SourceObject {
  function fill(text: string, at: Place, where: Path): Scalar {
    const only = whole.exec(text)?.[1];
    if (only !== undefined && values.has(only)) return values.get(only)!;
    return text.replaceAll(marks, (mark, name: string) => {
      if (mark.startsWith('$$')) return mark.slice(1);
      if (name.includes(':')) return mark;
      if (values.has(name)) return String(values.get(name));
      const message = `\${${name}} has no value here; a plain \${ is written $\${`;
      problems.error(at, where, message, suggest(name, values.keys()));
      return '';
    });
  }
  function visit(here: SourceNode, where: Path): SourceNode {
    if (here.kind === 'map') return visitMap(here, where);
    if (here.kind === 'list') {
      return mapItems(here, (item, index) => visit(item, [...where, index]));
    }
    return typeof here.value === 'string' ? scalar(fill(here.value, here.at, where), here.at) : here;
  }
  function visitMap(here: SourceObject, where: Path): SourceObject {
    const entries = [...here.entries].map(([key, entry]) => {
      const inner = [...where, key];
      const name = String(fill(key, entry.keyAt, inner));
      return [name, { ...entry, value: visit(entry.value, inner) }] as const;
    });
    return map(entries, here.at);
  }
  return visitMap(body, path);
}

/** Returns the names of all `${name}` parameters that a template uses. */
export function namesIn(located: SourceNode): Set<string> {
  const names = new Set<string>();
  function collect(text: string): void {
    for (const [mark, name] of text.matchAll(marks)) {
      if (!mark.startsWith('$$') && !name!.includes(':')) names.add(name!);
    }
  }
  function visit(here: SourceNode): void {
    if (here.kind === 'list') for (const item of here.items) visit(item);
    else if (here.kind === 'map') {
      for (const [key, entry] of here.entries) {
        collect(key);
        visit(entry.value);
      }
    } else if (typeof here.value === 'string') collect(here.value);
  }
  visit(located);
  return names;
}
