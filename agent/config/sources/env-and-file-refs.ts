/**
 * Resolves `${env:NAME}` and `${file:/path}`, which keep secrets out of configuration files. They are
 * resolved again on reload. The values are masked in `config explain` and in the output of checks.
 */
import { stat } from 'node:fs/promises';
import { isAbsolute } from 'node:path';
import type { Problems } from '../problems.ts';
import { type ReadText, readText, unreadableText } from './files.ts';
import {
  formatPlace,
  list,
  map,
  type Path,
  pathInFile,
  type SourceNode,
  type SourceObject,
  scalar,
  scalarsIn,
} from './source-tree.ts';

/** Matches each reference. The groups are its kind, and the name of its variable or file. */
export const referenceMarks = /\$\{(env|file):([^}]*)\}/g;
/** Maximum size of a file in `${file:…}`. A larger file is unlikely to be a secret. */
const referencedBytesMax = 65_536;

export interface ReferenceOptions {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Reads the file of a `${file:…}` reference. By default the file is read from disk. */
  readonly read?: ReadText | undefined;
  /** False if only some files are validated, perhaps on another host; a missing value is then a warning. */
  readonly complete: boolean;
  /** Whether a file that cannot be read is only a warning at this path. The value is then marked as `unreadable`. */
  readonly mayLackFile?: ((path: Path) => boolean) | undefined;
}

/** Resolves the references below the top-level keys for which `wanted` returns true. */
export async function resolveRefs(
  tree: SourceObject,
  wanted: (key: string) => boolean,
  options: ReferenceOptions,
  problems: Problems,
): Promise<SourceObject> {
  const entries = new Map(tree.entries);
  for (const [key, entry] of tree.entries) {
    if (!wanted(key)) continue;
    entries.set(key, { ...entry, value: await fill(entry.value, [key]) });
  }
  return map(entries, tree.at);

  async function fill(located: SourceNode, path: Path): Promise<SourceNode> {
    if (scalarsIn(located, ({ value }) => String(value).includes('${')).length === 0) return located;
    if (located.kind === 'scalar') return fillText(String(located.value), located, path);
    if (located.kind === 'list') {
      const items: SourceNode[] = [];
      for (const [index, item] of located.items.entries()) {
        items.push(await fill(item, pathInFile(item, [...path, index])));
      }
      return list(items, located.at);
    }
    const inner = new Map(located.entries);
    for (const [key, entry] of located.entries) {
      inner.set(key, { ...entry, value: await fill(entry.value, [...path, key]) });
    }
    return map(inner, located.at);
  }

  async function fillText(text: string, located: SourceNode, path: Path): Promise<SourceNode> {
    let filled = text;
    const secrets: string[] = [];
    const unreadable = [];
    for (const [mark, where, name] of text.matchAll(referenceMarks)) {
      const found =
        where === 'env' ? fromEnvironment(name!, options.env) : await fromFile(name!, options.read);
      if ('wrong' in found) {
        const isTolerated = found.isUnreadable && options.mayLackFile?.(path);
        if (isTolerated)
          unreadable.push({ file: name!, message: `${formatPlace(located.at)}: ${mark} ${found.wrong}` });
        problems[options.complete && !isTolerated ? 'error' : 'warning'](
          located.at,
          path,
          `${mark} ${found.wrong}`,
        );
        continue;
      }
      filled = filled.replace(mark, () => found.value);
      secrets.push(found.value);
    }
    if (unreadable.length > 0) return { ...scalar(text, located.at), unreadable };
    return secrets.length === 0 ? located : { ...scalar(filled, located.at), secrets };
  }
}

type Found = { readonly value: string } | { readonly wrong: string; readonly isUnreadable?: true };

function fromEnvironment(name: string, env: ReferenceOptions['env']): Found {
  const value = env[name];
  // A name such as `toString` finds an inherited function.
  return typeof value !== 'string'
    ? {
        wrong:
          "is not set in the agent's environment: for the systemd service, set it in /etc/default/rollcall and restart",
      }
    : { value };
}

/** Content of the file without the newline at its end. */
async function fromFile(path: string, read = readText): Promise<Found> {
  if (!isAbsolute(path)) return { wrong: 'must name a file by its absolute path' };
  try {
    // If `stat` fails, `read` reports why.
    if (((await stat(path).catch(() => null))?.size ?? 0) > referencedBytesMax)
      return { wrong: `names a file of more than ${referencedBytesMax} bytes` };
    return { value: (await read(path)).replace(/\r?\n$/, '') };
  } catch (error) {
    return { wrong: `cannot be read: ${unreadableText(error, path)}`, isUnreadable: true };
  }
}

/**
 * Whether the value still contains a reference that could not be resolved. The failure has already been
 * reported, and the real value is unknown.
 */
export function hasUnresolvedRef(located: SourceNode | undefined): boolean {
  return located?.kind === 'scalar' && String(located.value).search(referenceMarks) !== -1;
}

/**
 * Returns the values of all resolved `${env:…}` and `${file:…}` references in the tree, so that they can be
 * hidden in output.
 */
export function collectSecrets(located: SourceNode): readonly string[] {
  return scalarsIn(located, ({ secrets }) => secrets !== undefined).flatMap(({ secrets }) => secrets!);
}
