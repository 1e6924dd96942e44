/**
 * Builds and verifies the signed links in notifications with which a person can acknowledge an incident
 * without an ACL token.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';

/**
 * Returns the signed link that acknowledges the incident without an ACL token, or '' if `pageUrl` or
 * `linkKey` is empty. `pageUrl` must not end with a slash. Receivers can share the id of an incident, so a
 * limited link also signs its receiver. Its holder could otherwise put another name into it.
 */
export function ackUrl(
  pageUrl: string,
  linkKey: string,
  incident: string,
  receiver = '',
  isLimited = false,
): string {
  if (pageUrl === '' || linkKey === '') return '';
  const signature = signatureOf(linkKey, incident, isLimited ? receiver : undefined);
  return `${pageUrl}/v1/notify/ack?${new URLSearchParams({ incident, receiver, signature })}`;
}

/** `receiver` is that of a limited link. */
export function isSigned(linkKey: string, incident: string, signature: string, receiver?: string): boolean {
  const expected = Buffer.from(signatureOf(linkKey, incident, receiver));
  const given = Buffer.from(signature);
  return linkKey !== '' && given.length === expected.length && timingSafeEqual(given, expected);
}

function signatureOf(linkKey: string, incident: string, receiver: string | undefined): string {
  const scope = receiver === undefined ? '' : ` for ${receiver}`;
  return createHmac('sha256', linkKey)
    .update(`rollcall acknowledge${scope}\n${incident}`)
    .digest('base64url');
}
