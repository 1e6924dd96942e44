/** The time limit of a step in the handshake on the remote port. */
import type { Duplex } from 'node:stream';
import { remoteHandshakeTimeoutMs } from '../rpc/handshake/handshake.ts';

export interface Deadline {
  /** Gives the connection the full time again. */
  restart(): void;
  /** Also removes the listener, so that an open connection keeps nothing of its handshake in memory. */
  cancel(): void;
}

/** Destroys the socket after `remoteHandshakeTimeoutMs`. */
export function startDeadline(socket: Duplex): Deadline {
  const timer = setTimeout(() => socket.destroy(), remoteHandshakeTimeoutMs);
  const cancel = () => {
    clearTimeout(timer);
    socket.off('close', cancel);
  };
  socket.on('close', cancel);
  return { restart: () => void timer.refresh(), cancel };
}
