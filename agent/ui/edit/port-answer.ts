/** The field for the `expect` of a port. People type a plain text, and the key holds a regular expression. */
import type { Compound } from './compounds.ts';

export const portAnswerLabel = 'Text that the port must answer';

/** `RegExp.escape` would also escape spaces and a first letter, which nobody could read in an export. */
const escaped = (text: string) => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
const betweenSlashes = /^\/(.+)\/$/s;

function expressionOf(text: string): string {
  return text.startsWith('^') ? text : (betweenSlashes.exec(text)?.[1] ?? escaped(text));
}

export const portAnswer: Compound = {
  split(value) {
    const expression = String(value ?? '');
    const texts = [expression.replace(/\\(.)/g, '$1'), expression];
    return {
      [portAnswerLabel]: texts.find((text) => expressionOf(text.trim()) === expression) ?? `/${expression}/`,
    };
  },
  join: ({ [portAnswerLabel]: text = '' }) => expressionOf(text.trim()) || undefined,
  mistakes: () => ({}),
};
