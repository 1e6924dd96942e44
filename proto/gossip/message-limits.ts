/**
 * Size limits for received gossip messages, which the decoders enforce. A limit on the whole message also
 * limits each field, unknown fields and padding, so a decoded message is small enough to be stored, answered
 * or gossiped on.
 */
import { DecodeError } from './decode-error.ts';

/** Maximum number of characters in a member's name. A push/pull may have longer names, which are skipped. */
export const nameLengthMax = 255;
/**
 * Serf's hard limit for the name and payload of a user event, in bytes. A push/pull may have larger events,
 * which are skipped.
 */
export const eventBytesMax = 9_216;
/** Number of buckets into which two rollcall agents divide their member lists to compare them. */
export const bucketCount = 256;

/** The limit of all types that are not listed below. memberlist's whole packets have at most 1,400 bytes. */
const defaultBytesMax = 2_048;
/** Serf's limits for queries and responses are 1,024 bytes, but an operator can raise them. */
const withPayloadBytesMax = eventBytesMax + 1_024;

const bytesMaxByType: Readonly<Record<string, number>> = {
  'serf.userEvent': withPayloadBytesMax,
  'serf.query': withPayloadBytesMax,
  'serf.queryResponse': withPayloadBytesMax,
  'serf.keyResponse': withPayloadBytesMax,
  'serf.relay': withPayloadBytesMax,
  // Member lists are limited by `streamLimits`, and are never stored or gossiped on as a whole.
  'serf.pushPull': Number.POSITIVE_INFINITY,
  'rollcall.nodeStates': Number.POSITIVE_INFINITY,
};

/** Throws `DecodeError` if an encoded message of this type may not have so many bytes. */
export function checkMessageSize(type: string, bytes: number): void {
  if (bytes > (bytesMaxByType[type] ?? defaultBytesMax)) throw new DecodeError('too-large');
}
