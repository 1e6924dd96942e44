/**
 * The messages that stand for the opening of a connection: CONNECT, the outer TLS handshake, the WebSocket
 * upgrade and the inner TLS handshake. Each takes a round trip, as the real ones do, but nothing is encrypted
 * or verified.
 */
import { STATUS_CODES } from 'node:http';
import type { HttpAnswer } from '../../../proto/remote/failures.ts';
import type { Purpose } from '../../../proto/remote/upgrade.ts';
import type { PeerCertificate } from '../../../proto/rpc/byte-stream.ts';
import type { Socket } from './socket.ts';

export type Opening =
  | { readonly step: 'connect'; readonly target: string; readonly authorization: string | null }
  | { readonly step: 'hello' }
  | { readonly step: 'upgrade'; readonly purpose: Purpose }
  | ({ readonly step: 'response' } & HttpAnswer)
  | { readonly step: 'certificate'; readonly certificate: PeerCertificate | null };

/** About the size of each of the real messages. */
const messageBytes = 1_000;

export function send(socket: Socket, message: Opening): void {
  socket.write(Buffer.from(JSON.stringify(message).padEnd(messageBytes)));
}

export async function read<Step extends Opening['step']>(socket: Socket): Promise<Opening & { step: Step }> {
  return JSON.parse(Buffer.from(await socket.read()).toString());
}

export function respond(socket: Socket, statusCode: number, headers: HttpAnswer['headers'] = {}): void {
  send(socket, { step: 'response', statusCode, statusMessage: STATUS_CODES[statusCode], headers });
}

/** Answers the outer TLS handshake, if there is one, and resolves with the request for the upgrade. */
export async function readUpgrade(socket: Socket): Promise<Opening & { step: 'upgrade' }> {
  const message = await read<'hello' | 'upgrade'>(socket);
  if (message.step === 'upgrade') return message;
  send(socket, { step: 'hello' });
  return readUpgrade(socket);
}
