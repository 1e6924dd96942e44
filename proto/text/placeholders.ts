/** Texts with placeholders `${name}`, as in the templates of checks. `$${` stands for a literal `${`. */
import { suggest } from './suggest.ts';

const marks = /\$?\$\{([^}\n]*)(\}?)/g;

/** Known names; one that ends with `.` is a prefix, such as `labels.`. */
export type Names = readonly string[];

/** What is wrong with the first invalid placeholder, or null. */
export function findInvalidPlaceholder(text: string, names: Names): string | null {
  for (const { 0: mark, 1: name = '', 2: end, index } of text.matchAll(marks)) {
    if (mark.startsWith('$$')) continue;
    const before = text.slice(0, index).split('\n');
    const place = `line ${before.length}, column ${before.at(-1)!.length + 1} of the text`;
    if (end === '') return `\${${name.slice(0, 20)} has no closing } (${place})`;
    if (isKnown(name, names)) continue;
    const near = suggest(name, names);
    const hint = near === undefined ? `: use one of ${names.join(', ')}` : ` (did you mean "${near}"?)`;
    return `\${${name}} is unknown (${place})${hint}`;
  }
  return null;
}

function isKnown(name: string, names: Names): boolean {
  return names.some((known) =>
    known.endsWith('.') ? name.startsWith(known) && name !== known : name === known,
  );
}

/** The text must be valid. */
export function replacePlaceholders(text: string, read: (name: string) => string): string {
  return text.replace(marks, (mark, name: string) => (mark.startsWith('$$') ? mark.slice(1) : read(name)));
}

/** A line in which all placeholders are empty is left out. The text must be valid. */
export function fillPlaceholders(text: string, read: (name: string) => string): string {
  return text
    .split('\n')
    .flatMap((line) => {
      let [placeholders, filled] = [0, 0];
      const result = replacePlaceholders(line, (name) => {
        const value = read(name);
        placeholders++;
        if (value !== '') filled++;
        return value;
      });
      return placeholders > 0 && filled === 0 ? [] : [result];
    })
    .join('\n');
}
