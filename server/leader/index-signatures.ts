/**
 * Signs the indexes that the leader sends to agents, so that restored servers can tell an index that they
 * have issued from an invented one.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import type { SignedIndex } from '../../proto/schema/rpc/journal.ts';

/** 22 characters of base64 are 132 bits. */
const signatureLength = 22;

/**
 * `key` is the cluster's `linkKey`. The signed text differs from that of a link, so neither signature can
 * stand for the other.
 */
export function signIndex(key: string, index: number): SignedIndex {
  const signature = createHmac('sha256', key).update(`rollcall index\n${index}`).digest('base64url');
  return [index, signature.slice(0, signatureLength)];
}

export function isSignedIndex(key: string, [index, signature]: SignedIndex): boolean {
  const expected = Buffer.from(signIndex(key, index)[1]);
  const given = Buffer.from(signature);
  return key !== '' && given.length === expected.length && timingSafeEqual(given, expected);
}
