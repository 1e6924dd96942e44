/** Gatus replaces `$NAME` and `${NAME}` everywhere in its files, and `$$` with `$`. */

import { isRecord } from '../../../proto/encoding/type-guards.ts';
import { referencesIn } from '../../../proto/schema/applied-rights.ts';
import { Untranslatable } from './condition.ts';

/**
 * Matches `$$` or a variable. It also matches the shell's special variables such as `$1` and `$?`, which Go
 * replaces too.
 */
const variable = /\$(?:\$(?:\{(?:env|file):)?|\{([^}]*)\}|([A-Za-z_]\w*|[\d*#@!?-]))/g;

/** Whether a text that has gone through `withReferences` contains a variable. */
export function hasVariable(text: string | undefined): boolean {
  return referencesIn(text ?? '').length > 0;
}

/**
 * Rewrites Gatus variables as `${env:NAME}`, and removes keys whose value is null. A header without a value
 * stays, because Gatus sends it empty. Throws `Untranslatable` for any other use of `$`.
 */
export function withReferences(value: unknown, parentKey = ''): unknown {
  if (Array.isArray(value)) return value.map((item) => withReferences(item));
  if (isRecord(value)) {
    const given = Object.entries(value).filter(([, item]) => item !== null || parentKey === 'headers');
    return Object.fromEntries(given.map(([key, item]) => [key, withReferences(item ?? '', key)]));
  }
  if (typeof value !== 'string') return value;
  return value.replace(variable, (mark, inBraces?: string, bare?: string) => {
    if (mark === '$$') return '$';
    const name = inBraces ?? bare ?? '';
    if (/^[A-Za-z_]\w*$/.test(name)) return `\${env:${name}}`;
    // The error does not quote the value, because it may be part of a password.
    throw new Untranslatable('a $ in it begins neither a variable such as $NAME nor $$');
  });
}
