/** Reads the Markdown documents. Paths are relative to the root of the repository. */
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

export const root = fileURLToPath(new URL('../../', import.meta.url));

export const documents = [
  'README.md',
  'CONTRIBUTING.md',
  ...readdirSync(`${root}docs`, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .map((name) => `docs/${name}`),
];

export interface Block {
  /** All text after the opening fence. `yaml gatus` is not a configuration of rollcall. */
  readonly language: string;
  readonly text: string;
}

const fenced = /^```(.*)\n([\s\S]*?)^```$/gm;

export function read(document: string): string {
  return readFileSync(root + document, 'utf8');
}

/** The text under a heading, up to the next heading of level 2 or 3. */
export function sectionOf(markdown: string, heading: string): string {
  const section = markdown.split(/^#{2,3} /m).find((text) => text.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`there is no heading "${heading}"`);
  return section.slice(heading.length);
}

export function blocksOf(markdown: string): Block[] {
  return [...markdown.matchAll(fenced)].map(([, language = '', text = '']) => ({ language, text }));
}

export function proseOf(markdown: string): string {
  return markdown.replace(fenced, '');
}

export function codeSpansOf(markdown: string): string[] {
  return [...proseOf(markdown).matchAll(/`([^`]+)`/g)].map(([, text]) => text!.replaceAll('\n', ' '));
}
