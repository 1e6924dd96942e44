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

/**
 * Reads a file. With `PATH#ANCHOR`, returns only that section of level 2 with its subsections, and throws if
 * there is none.
 */
export function read(document: string): string {
  const [path, anchor] = document.split('#');
  const text = readFileSync(root + path, 'utf8');
  if (anchor === undefined) return text;
  const section = text.split(/^(?=## )/m).find((each) => anchorsOf(each)[0] === anchor);
  if (section === undefined) throw new Error(`there is no section ${document}`);
  return section;
}

/** The anchors of all headings, as GitHub derives them. */
export function anchorsOf(markdown: string): string[] {
  const headings = proseOf(markdown).match(/(?<=^#+ ).*/gm) ?? [];
  return headings.map((heading) =>
    heading
      .toLowerCase()
      .replace(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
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
