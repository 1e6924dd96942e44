/** Texts with placeholders `${name}`, as in the templates of checks. `$${` stands for a literal `${`. */
import { suggest } from '../wording/suggest.ts';

const marks = /\$?\$\{([^}\n]*)(\}?)/g;

/**
 * The allowed placeholder names. A name that ends with a dot, such as `labels.`, allows every name with that
 * prefix.
 */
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

/**
 * Replaces each placeholder with the value that `read` returns for its name. The text must have passed
 * `findInvalidPlaceholder`.
 */
export function replacePlaceholders(text: string, read: (name: string) => string): string {
  return text.replace(marks, (mark, name: string) => (mark.startsWith('$$') ? mark.slice(1) : read(name)));
}

/** Replaces placeholders like `replacePlaceholders`, and drops each line whose placeholders are all empty. */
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
