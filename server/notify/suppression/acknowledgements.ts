/** Acknowledgements: an acknowledged failure is not repeated or escalated. */
import { createHmac, timingSafeEqual } from 'node:crypto';

/** What was acknowledged: an incident, or a check of a node (the node itself if `check` is ''). */
export interface AckTarget {
  /** '' for a check or node. */
  readonly incident: string;
  readonly node: string;
  readonly check: string;
}

export interface Acknowledgement extends AckTarget {
  readonly by: string;
  /** Unix milliseconds. */
  readonly atMs: number;
  /** Last offset of the event log at that time. A later failure is a new one, and is notified. */
  readonly offset: number;
}

/** Key in `State.acknowledgements`. */
export function ackKey({ incident, node, check }: AckTarget): string {
  return incident === '' ? JSON.stringify([node, check]) : incident;
}

/** Address of the page that acknowledges the incident without a token. `pageUrl` has no slash at its end. */
export function ackUrl(pageUrl: string, linkKey: string, incident: string): string {
  if (pageUrl === '' || linkKey === '') return '';
  const query = new URLSearchParams({ incident, signature: signatureOf(linkKey, incident) });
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
