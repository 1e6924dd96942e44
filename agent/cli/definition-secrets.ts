/**
 * Finds and hides the secrets that are written out in fleet checks and targets, because output often ends up
 * in Git or in a CI log.
 */
import { isDeepStrictEqual } from 'node:util';
import { isRecord } from '../../proto/encoding/type-guards.ts';
import { redactor } from '../../proto/text/redact.ts';
import { credentialsIn, credentialsInArgs, credentialsInBody } from '../../proto/text/secrets.ts';
import type { ApiApplyResult } from '../api/http/fleet/apply-schemas.ts';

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
function secretHider(definitions: unknown): (value: unknown) => unknown {
  const secrets = secretsIn(definitions, '').filter((secret) => secret !== '' && secret !== masked);
  const redact = redactor(secrets);
  // `redact` alone would skip very short secrets.
  return (value) => mapTexts(value, (text) => (secrets.includes(text) ? '(hidden)' : redact(text)));
}

/**
 * Returns the function that hides the secrets of one change. The servers have already hidden those of
 * `notify`.
 */
export function changeHider({ Kind, Before, After }: ApiApplyResult['Changes'][number]) {
  return Kind === 'receivers' || Kind === 'notify' ? (value: unknown) => value : secretHider([Before, After]);
}

export function withHiddenSecrets(result: ApiApplyResult): ApiApplyResult {
  const Changes = result.Changes.map((change) => {
    const hide = changeHider(change);
    return { ...change, Before: hide(change.Before), After: hide(change.After) };
  });
  return { ...result, Changes };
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
