/** The regular expressions of checks, which have the syntax of RE2. */
import { ExpectedError } from '../../errors.ts';
import { compileRegex } from '../../filter/regex.ts';
import type { Refuse } from './fields.ts';
import type { Path } from './problem.ts';

/** Returns the expression, and refuses it unless it compiles. */
export function expressionField(key: string | Path, expression: string, refuse: Refuse): string {
  // An empty expression would match everything, and may come from a variable that is not set.
  if (expression === '') refuse(key, 'must not be empty');
  try {
    compileRegex(expression);
  } catch (error) {
    if (!(error instanceof ExpectedError)) throw error;
    refuse(key, `must be a regular expression in the syntax of RE2: ${error.message}`);
  }
  return expression;
}

/** What regular expressions have, and texts such as `Home | Shop`, `(failed)`, `[error]` or `C:\data` have not. */
const signsOfExpression: readonly RegExp[] = [
  /[^\s|]\|[^\s|]/,
  /(?<!\.)\.[*+]/,
  /\\[dswDSW](?![a-zA-Z]{2})|\\[.?+*()[\]]|^\\b|\\b$/,
  /\[\^|\[[^[\]]{0,20}(?:0-9|1-9|a-z|A-Z)[^[\]]{0,20}\]|\[\[:|\[(?:[A-Z][a-z]|[a-z][A-Z])\][a-z]/,
  /\(\?[imsU:]|[)\]][*+]|\w\{\d+,\d*\}/,
  /^\^.|[a-zA-Z)\]]\$$/,
];

/** Whether a text that is compared as it is was plainly written as a regular expression. */
export function looksLikeExpression(text: string): boolean {
  return signsOfExpression.some((sign) => sign.test(text));
}
