/** The servers name the keys of a file in their texts. A person who has filled in a form knows only its labels. */
import { fieldAt } from './draft.ts';
import type { Definition, Field } from './forms.ts';

/** A quoted value, a URL, or else a key such as `timeout`, `checks.0.interval` or `failures_before_critical`. */
const words = /"[^"]*"|“[^”]*”|`[^`]*`|\S+:\/\/\S+|(?<![\w.-])[a-z]\w*(?:\.\w+)*(?![\w-])/gi;

/** Replaces each key that has a field with the label of that field. `definition` is what the text is about. */
export function inFormWords(text: string, fields: readonly Field[], definition: Definition): string {
  // `fieldAt` also finds a field for what is inside its value, which would take `title.example` for a key.
  const hasField = (path: string) =>
    fields.some(({ keys }) => keys?.some((key) => `${key}.`.startsWith(`${path}.`)));
  const labelOf = (key: string) => {
    const path = key.startsWith('checks.0.') ? key : [key, `checks.0.${key}`].find(hasField);
    return path && fieldAt(fields, path.split('.'), definition)?.label;
  };
  const own = text
    .replace(/^(?:targets|cron_jobs) [^\s:]+: /, '')
    .replace(/[\w.]+, or in "([^"]+)" on the web page/, '“$1”');
  const reworded = own.replace(words, (word, at: number) => {
    // A plain word such as `timeout` is a key only if it is the heading of the text.
    if (!/^\w+[._][\w.]+$/.test(word) && (at > 0 || own[word.length] !== ':')) return word;
    const label = labelOf(word);
    if (label) return `“${label}”`;
    if (word.startsWith('checks.0.')) return `\`${word.replace('checks.0.', '')}\``;
    return word.includes('_') && /\b(?:use|set|add) $/.test(own.slice(0, at))
      ? `\`${word}\` in a file`
      : word;
  });
  // The field is the subject of such a sentence.
  return reworded.replace(/(?<=^(?:“[^”]+”|`[^`]+`)):(?= (?:is|has|looks|passes) )/, '');
}
