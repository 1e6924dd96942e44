/** The source text with a mutant, and how another process gets that text. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Mutant } from './mutant.ts';

/** The text of the file with the mutant. Throws when `from` does not occur exactly once. */
export async function mutated(root: string, { name, file, from, to }: Mutant): Promise<string> {
  const text = await readFile(join(root, file), 'utf8');
  const pieces = text.split(from);
  if (pieces.length !== 2)
    throw new Error(`${name}: the text to replace occurs ${pieces.length - 1} times in ${file}`);
  return pieces.join(to);
}

/** The environment variables for `load-mutant.js`. `root` is the repository. Throws like `mutated`. */
export async function mutantVariables(root: string, mutant: Mutant): Promise<Record<string, string>> {
  return {
    ROLLCALL_MUTANT_URL: pathToFileURL(join(root, mutant.file)).href,
    ROLLCALL_MUTANT_SOURCE: await mutated(root, mutant),
    ...(mutant.also && {
      ROLLCALL_MUTANT_ALSO_URL: pathToFileURL(join(root, mutant.also.file)).href,
      ROLLCALL_MUTANT_ALSO_SOURCE: await mutated(root, { ...mutant, ...mutant.also }),
    }),
  };
}
