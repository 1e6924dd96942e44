/**
 * The label of a cluster (memberlist 0.3 and later) is an unencrypted prefix of packets and streams that
 * keeps clusters apart. An agent rejects packets that do not carry its own label. If gossip is encrypted, the
 * label is also authenticated, so it cannot be changed on the way.
 */
import { ExpectedError } from '../errors.ts';
import { DecodeError } from './decode-error.ts';
import { encodeText } from './lossless-text.ts';
import { messageType } from './memberlist-codec.ts';

export const labelBytesMax = 255;

export const noLabel = new Uint8Array(0);

/** Encodes a label name, where '' means no label. Throws BAD_REQUEST if the label is too long. */
export function labelOf(name: string): Uint8Array {
  const label = encodeText(name);
  if (label.length <= labelBytesMax) return label;
  throw new ExpectedError(
    'BAD_REQUEST',
    `the gossip label has ${label.length} bytes; the maximum is ${labelBytesMax}`,
  );
}

/** Size of the label header; 0 without a label. */
export function labelOverhead(label: Uint8Array): number {
  return label.length === 0 ? 0 : 2 + label.length;
}

export function withLabel(label: Uint8Array, message: Uint8Array): Uint8Array {
  if (label.length === 0) return message;
  const start = labelOverhead(label);
  const labelled = new Uint8Array(start + message.length);
  labelled[0] = messageType.hasLabel;
  labelled[1] = label.length;
  labelled.set(label, 2);
  labelled.set(message, start);
  return labelled;
}

/**
 * Verifies the label header and returns the position of the message after it, or -1 if the header is
 * incomplete. Throws `DecodeError` if the label does not match.
 */
export function skipLabel(bytes: Uint8Array, label: Uint8Array): number {
  if (bytes.length === 0) return -1;
  const hasLabel = bytes[0] === messageType.hasLabel;
  if (hasLabel !== label.length > 0) throw new DecodeError('bad-label');
  if (!hasLabel) return 0;
  const header = labelOverhead(label);
  for (let i = 1; i < Math.min(bytes.length, header); i++) {
    if (bytes[i] !== (i === 1 ? label.length : label[i - 2])) throw new DecodeError('bad-label');
  }
  return bytes.length < header ? -1 : header;
}
