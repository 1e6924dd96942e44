/** Finds and hides the secrets that are written out in fleet checks and targets. */
import { isDeepStrictEqual } from 'node:util';
import { isRecord } from '../encoding/type-guards.ts';
import { redactor } from './redact.ts';
import { hidden, references } from './secrecy.ts';
import { credentialsIn } from './secrets.ts';
import { hasSecret } from './shown.ts';

/**
 * Stands for a reference. It is what `redactor` puts in place of the password of a URL, so hiding does not
 * change it.
 */
const masked = '***';

/** Whether a definition has a secret that does not come from `${file:…}` or `${env:…}`. */
export function hasLiteralSecret(definition: unknown): boolean {
  const checks = Object.entries(Object(definition)).find(([key]) => /^checks$/i.test(key))?.[1] ?? definition;
  if ([checks].flat().filter(isRecord).some(hasSecret)) return true;
  // The other keys, such as notes and labels, can hold a credential too.
  const literal = mapTexts(definition, (text) => text.replaceAll(references, masked));
  return !isDeepStrictEqual(secretHider(literal)(literal), literal);
}

/** Returns a function that copies a JSON value, and hides the credentials of `definitions` in the copy. */
export function secretHider(definitions: unknown): (value: unknown) => unknown {
  const secrets = secretsIn(definitions, '').filter((secret) => secret !== '' && secret !== masked);
  const redact = redactor(secrets);
  // `redact` alone would skip very short secrets.
  return (value) => mapTexts(value, (text) => (secrets.includes(text) ? hidden : redact(text)));
}

function secretsIn(value: unknown, key: string): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => secretsIn(item, key));
  if (isRecord(value)) return Object.entries(value).flatMap(([name, item]) => secretsIn(item, name));
  return credentialsIn([[key, value]]);
}

function mapTexts(value: unknown, map: (text: string) => string): unknown {
  return JSON.parse(JSON.stringify(value), (_, item) => (typeof item === 'string' ? map(item) : item));
}
