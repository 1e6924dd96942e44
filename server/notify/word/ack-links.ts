/**
 * Builds and verifies the signed links in notifications with which a person can acknowledge an incident
 * without an ACL token.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';

/**
 * Returns the signed link that acknowledges the incident without an ACL token, or '' if `pageUrl` or
 * `linkKey` is empty. `pageUrl` must not end with a slash. `receiver` only names who acknowledges, like the
 * name that a person types, and so is not signed.
 */
export function ackUrl(pageUrl: string, linkKey: string, incident: string, receiver = ''): string {
  if (pageUrl === '' || linkKey === '') return '';
  const query = new URLSearchParams({ incident, receiver, signature: signatureOf(linkKey, incident) });
  return `${pageUrl}/v1/notify/ack?${query}`;
}

export function isSigned(linkKey: string, incident: string, signature: string): boolean {
  const expected = Buffer.from(signatureOf(linkKey, incident));
  const given = Buffer.from(signature);
  return linkKey !== '' && given.length === expected.length && timingSafeEqual(given, expected);
}

function signatureOf(linkKey: string, incident: string): string {
  return createHmac('sha256', linkKey).update(`rollcall acknowledge\n${incident}`).digest('base64url');
}
