/** Separate from the transport, because the main thread needs only this error. */
import { listenAdvice } from '../../startup-errors.ts';

/**
 * The gossip port could not be opened. `code` is the Node.js error code: EADDRINUSE, EADDRNOTAVAIL, EACCES …
 */
export class ListenError extends Error {
  override readonly name = 'ListenError';
  readonly code: string;

  constructor(code: string, address: string, what: 'UDP' | 'TCP') {
    super(`cannot listen for gossip on ${address} (${what}): ${listenAdvice[code] ?? code}`);
    this.code = code;
  }
}
