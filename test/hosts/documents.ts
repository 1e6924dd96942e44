/** Takes commands and files from the documents, so that the hosts run exactly what a reader would copy. */
import { blocksOf, read, sectionOf } from '../docs/documents.ts';
import type { Host } from './host.ts';

/** Returns the first block in a language such as `yaml` under a heading. Throws if there is none. */
export function documentedBlock(document: string, heading: string, language: string): string {
  const block = blocksOf(sectionOf(read(document), heading)).find((each) => each.language === language);
  if (block === undefined) throw new Error(`${document} has no ${language} block under "${heading}"`);
  return block.text;
}

/**
 * Returns the command under a heading that matches the pattern: a line of a block, or code in a sentence.
 * Throws if there is none.
 */
export function documentedCommand(document: string, heading: string, pattern: RegExp): string {
  const pieces = sectionOf(read(document), heading).split(/[`\n]/);
  const command = pieces.find((piece) => pattern.test(piece));
  if (command === undefined) throw new Error(`${document} has no command ${pattern} under "${heading}"`);
  return command;
}

/**
 * Follows the section under a heading as the user `admin`: runs its `sh` blocks, and saves each block whose
 * first line is a comment with an absolute path. Rejects if a command fails, or if the section has nothing to
 * follow.
 */
export async function follow(host: Host, document: string, heading: string): Promise<void> {
  let hasFollowed = false;
  for (const { language, text } of blocksOf(sectionOf(read(document), heading))) {
    const path = /^# (\/\S+)\n/.exec(text)?.[1];
    if (path !== undefined) await host.write(path, text);
    else if (language === 'sh') await host.run(text, { user: 'admin' });
    else continue;
    hasFollowed = true;
  }
  if (!hasFollowed) throw new Error(`${document} has no commands under "${heading}"`);
}
