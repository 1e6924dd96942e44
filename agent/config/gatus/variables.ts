/** Gatus replaces `$NAME` and `${NAME}` everywhere in its files, and `$$` with `$`. */
import { referencesIn } from '../../../proto/schema/fleet-rights.ts';
import { isRecord } from '../../../proto/type-guards.ts';
import { Untranslatable } from './condition.ts';

/** With the special variables of a shell, which Go replaces too. */
const variable = /\$(?:\$(?:\{(?:env|file):)?|\{([^}]*)\}|([A-Za-z_]\w*|[\d*#@!?-]))/g;

/** For a result of `withReferences`. */
export function hasVariable(text: string | undefined): boolean {
  return referencesIn(text ?? '').length > 0;
}

/** Writes variables as `${env:NAME}`, and removes keys without a value. Throws `Untranslatable`. */
export function withReferences(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withReferences);
  if (isRecord(value)) {
    const given = Object.entries(value).filter(([, item]) => item !== null);
    return Object.fromEntries(given.map(([key, item]) => [key, withReferences(item)]));
  }
  if (typeof value !== 'string') return value;
  return value.replace(variable, (mark, inBraces?: string, bare?: string) => {
    if (mark === '$$') return '$';
    const name = inBraces ?? bare ?? '';
    if (/^[A-Za-z_]\w*$/.test(name)) return `\${env:${name}}`;
    // The text is not shown, since it may be part of a password.
    throw new Untranslatable('a $ in it begins neither a variable such as $NAME nor $$');
  });
}
