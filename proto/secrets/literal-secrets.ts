/** Finds and hides the secrets that are written out in fleet checks and targets. */
import { isDeepStrictEqual } from 'node:util';
import { isRecord } from '../encoding/type-guards.ts';
import { redactor } from './redact.ts';
import { credentialsIn, credentialsInArgs, credentialsInBody } from './secrets.ts';

/**
 * Stands for a reference. It is what `redactor` puts in place of the password of a URL, so hiding does not
 * change it.
 */
const masked = '***';

/** Whether a definition has a secret that does not come from `${file:…}` or `${env:…}`. */
export function hasLiteralSecret(definition: unknown): boolean {
  const literal = mapTexts(definition, (text) => text.replaceAll(/\$\{(?:env|file):[^}]*\}/g, masked));
  return !isDeepStrictEqual(secretHider(literal)(literal), literal);
}

/** Returns a function that copies a JSON value, and hides the secrets of `definitions` in the copy. */
export function secretHider(definitions: unknown): (value: unknown) => unknown {
  const secrets = secretsIn(definitions, '').filter((secret) => secret !== '' && secret !== masked);
  const redact = redactor(secrets);
  // `redact` alone would skip very short secrets.
  return (value) => mapTexts(value, (text) => (secrets.includes(text) ? '(hidden)' : redact(text)));
}

function secretsIn(value: unknown, key: string): string[] {
  if (Array.isArray(value))
    return key === 'args'
      ? credentialsInArgs(value.map(String))
      : value.flatMap((item) => secretsIn(item, key));
  if (isRecord(value)) return Object.entries(value).flatMap(([name, item]) => secretsIn(item, name));
  return key === 'body' ? credentialsInBody(value) : credentialsIn([[key, value]]);
}

function mapTexts(value: unknown, map: (text: string) => string): unknown {
  return JSON.parse(JSON.stringify(value), (_, item) => (typeof item === 'string' ? map(item) : item));
}
