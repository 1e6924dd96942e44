/** The connection of an agent without a server of its own to the servers. The link reconnects by itself. */
import type { Rpc } from '../../../proto/rpc/rpc.ts';

export interface ServerLink extends Rpc {
  /** Calls `listener` after each new connection to a server. Returns a function that unsubscribes. */
  onConnected(listener: () => void): () => void;
  status(): LinkStatus;
}

export interface LinkedServer {
  /** The node name of the server; '' if only its address is known. */
  readonly name: string;
  /** Where this agent reaches the server, as text for people. */
  readonly address: string;
}

export interface LinkStatus {
  readonly known: readonly LinkedServer[];
  readonly used: LinkedServer | null;
  /** When the agent lost its connection, in Unix milliseconds; null while it is connected. */
  readonly disconnectedSinceWallMs: number | null;
  /** Error of the last failed connection attempt; '' while connected. */
  readonly lastFailure: string;
}
