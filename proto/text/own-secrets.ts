/**
 * The secrets that rollcall makes itself can be recognized by their form. So every agent can hide them, also those that it does not
 * know, such as the URL of a cron job or the token of a person.
 */
import type { Random } from '../host.ts';
import { makeUuid } from './uuid.ts';

/** "secret" in hexadecimal digits. One of 16 million other UUIDs begins with it too, and is hidden needlessly. */
const prefix = '5ec2e7';

/** The secret of an ACL token or a cron job: a UUID, as in Consul and Healthchecks, with a fixed beginning and 98 random bits. */
export function makeSecret(random: Random): string {
  return prefix + makeUuid(random).slice(prefix.length);
}

/** Matches each such secret, also if its end is cut off. It has the flag `g`. */
export const ownSecrets = new RegExp(
  [
    // From `makeSecret`, and the same in base64.
    String.raw`${prefix}[\da-f]{2}-[\da-f-]{1,27}`,
    String.raw`${btoa(prefix)}[\w+/-]{1,40}`,
    // A join token.
    String.raw`rollcall1-(?:client|server)-[\w-]{40,}`,
    // The query of the link that acknowledges an incident, with its signature.
    String.raw`(?<=/v1/notify/ack\?)[^\s"'<>]+`,
    // The lines of a private key in PEM format, such as that of the CA. Line breaks may be escaped.
    String.raw`(?<=-----BEGIN [A-Z ]{0,10}PRIVATE KEY-----)(?:[\sA-Z\d+/=]|\\[nr/]){1,8192}`,
  ].join('|'),
  'gi',
);
