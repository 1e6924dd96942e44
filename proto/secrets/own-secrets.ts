/**
 * Generates and recognizes rollcall's own secrets, such as a person's ACL token or the secret in a cron job's
 * URL. They have a recognizable form, so that every agent can hide them in output without knowing their
 * values.
 */

import { makeUuid } from '../parse/uuid.ts';
import type { Random } from '../runtime/host.ts';

/**
 * Prefix of every generated secret: the word "secret" spelled in hexadecimal digits. One in 16 million
 * ordinary UUIDs starts the same way, and is then mistaken for a secret and hidden in output.
 */
const prefix = '5ec2e7';

/**
 * Generates the secret of an ACL token or a cron job. It is a UUID, as in Consul and Healthchecks.io, with a
 * fixed prefix and 98 random bits.
 */
export function makeSecret(random: Random): string {
  return prefix + makeUuid(random).slice(prefix.length);
}

/** Whether `makeSecret` could have returned this text. */
export function hasSecretForm(text: string): boolean {
  return text.startsWith(prefix) && /^[\da-f-]{36}$/.test(text);
}

/** The forms of secrets, as regular expressions. A `label` comes before the secret, and is not hidden. */
const forms = [
  // A secret from `makeSecret`, as plain text and in base64.
  { start: prefix, rest: String.raw`[\da-f]{2}-[\da-f-]{1,27}` },
  { start: btoa(prefix), rest: String.raw`[\w+/-]{1,40}` },
  // A join token.
  { start: 'rollcall1-', rest: String.raw`[a-z]+-[\w-]{40,}` },
  // The query of the link that acknowledges an incident, with its signature.
  { label: String.raw`/v1/notify/ack\?`, rest: String.raw`[^\s"'<>]+` },
  // The lines of a private key in PEM format, such as that of the CA. Line breaks may be escaped.
  { label: '-----BEGIN [A-Z ]{0,10}PRIVATE KEY-----', rest: String.raw`(?:[\sA-Z\d+/=]|\\[nr/]){1,8192}` },
];

/**
 * Global regular expression that matches every secret that rollcall generates, even if its end is cut off.
 */
export const ownSecrets = new RegExp(
  forms.map(({ start, label, rest }) => (start ?? `(?<=${label})`) + rest).join('|'),
  'gi',
);

/** Matches every text in which `ownSecrets` has a match. It is much faster, because it never looks behind. */
export const ownSecretStarts = new RegExp(forms.map(({ start, label }) => start ?? label).join('|'), 'i');
