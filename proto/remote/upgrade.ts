/**
 * What both ends say in HTTP, before the WebSocket carries TLS.
 *
 * The caller asks for the subprotocol `rpc.HASH` or `enroll.HASH`, where HASH is derived from the cluster's
 * CA. Only somebody who has had a join token can compute it. The port refuses all other callers at once, so a
 * stranger sees no certificate of the cluster, and holds no connection of a reverse proxy. The hash grants
 * nothing else, and a proxy may read it: the TLS inside the WebSocket authenticates both ends.
 */
import { createHash } from 'node:crypto';

export type Purpose = 'rpc' | 'enroll';

/** `caFingerprint` is the result of `fingerprintOf`. */
export function subprotocolOf(purpose: Purpose, caFingerprint: string): string {
  return `${purpose}.${createHash('sha256').update(`remote port ${caFingerprint}`).digest('hex').slice(0, 32)}`;
}

/**
 * The header by which a caller tells a refusal of the remote port from that of a proxy. Its value is a
 * `Refusal`. Like everything that a stranger can see, it does not name the program.
 */
export const refusalHeader = 'x-upgrade-refused';

export type Refusal =
  'missing-upgrade' | 'missing-connection' | 'missing-subprotocol' | 'unknown-subprotocol';

/** The end of the path at which a reverse proxy checks whether a server has a leader. */
export const healthPath = '/health';
