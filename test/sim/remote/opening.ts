/**
 * The messages that stand for the opening of a connection: the outer TLS handshake, the WebSocket upgrade and the inner TLS handshake.
 * Each takes a round trip, as the real ones do, but nothing is encrypted or verified.
 */
import type { PeerCertificate } from '../../../proto/rpc/byte-stream.ts';
import type { Socket } from './socket.ts';

export type Opening =
  | { readonly step: 'hello' | 'upgrade' }
  | { readonly step: 'response'; readonly status: number }
  | { readonly step: 'certificate'; readonly certificate: PeerCertificate | null };

/** About the size of each of the real messages. */
const messageBytes = 1_000;

export function send(socket: Socket, message: Opening): void {
  socket.write(Buffer.from(JSON.stringify(message).padEnd(messageBytes)));
}

export async function read<Step extends Opening['step']>(socket: Socket): Promise<Opening & { step: Step }> {
  return JSON.parse(Buffer.from(await socket.read()).toString());
}

/** Answers the outer TLS handshake, if there is one, and resolves when the request for the upgrade has arrived. */
export async function readUpgrade(socket: Socket): Promise<void> {
  while ((await read(socket)).step === 'hello') send(socket, { step: 'hello' });
}
