import { createHash } from 'node:crypto';
import type { ReceiverConfig } from '../../../../proto/schema/notify/receivers.ts';

const destinationKeys = ['type', 'url', 'urls', 'routing_key', 'channel', 'chat_id', 'to', 'args'];

/**
 * Returns a short hash of the receiver's destination, such as its URL or channel. The destination is hashed
 * because the result is stored in snapshots, and URLs can contain secrets.
 */
export function destinationOf(config: ReceiverConfig): string {
  return createHash('sha256').update(JSON.stringify(config, destinationKeys)).digest('hex').slice(0, 8);
}
