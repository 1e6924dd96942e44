/**
 * How the agent of an enrolled host proves to a command that it is the program at the other end of a connection. Any local user can
 * listen on a free port, so a command asks for this proof before it sends a token that it has found by itself.
 *
 * The command sends a random challenge. The answer is an HMAC of the challenge and of the addresses and ports of both ends of the
 * connection. Its key is the recovery token, which only the agent and the administrator of the host can read. A program that passes the
 * challenge on to the real agent needs a second connection for that, so the answer that it gets is wrong for the first one.
 */
import { createHmac } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { AgentConfig } from '../../config/agent-config.ts';

export const challengeHeader = 'x-rollcall-challenge';
export const proofHeader = 'x-rollcall-proof';

/** The proof for one connection, in hexadecimal. `side` says which end `socket` is. */
export function proofFor(key: string, challenge: string, socket: Socket, side: 'agent' | 'command'): string {
  const local = [plainAddress(socket.localAddress), socket.localPort];
  const remote = [plainAddress(socket.remoteAddress), socket.remotePort];
  const ends = side === 'agent' ? [local, remote] : [remote, local];
  return createHmac('sha256', key)
    .update(JSON.stringify(['rollcall agent proof', challenge, ends]))
    .digest('hex');
}

/** A listener on `::` sees 127.0.0.1 as `::ffff:127.0.0.1`. */
function plainAddress(address = ''): string {
  return address.replace(/^::ffff:/, '');
}

/**
 * Adds the proof to the response if the request has a challenge. The proof is a header and not a route, so that
 * `http_config.block_endpoints` cannot lock the administrator out. Only enrolled hosts answer: elsewhere a person has chosen the recovery
 * token, and a proof would let others test guesses of it.
 */
export function answerChallenge(
  request: IncomingMessage,
  response: ServerResponse,
  config: () => Pick<AgentConfig, 'enrollment' | 'aclTokens'>,
): void {
  const challenge = request.headers[challengeHeader];
  if (typeof challenge !== 'string') return;
  const { enrollment, aclTokens } = config();
  if (!enrollment || aclTokens.agentRecovery === '') return;
  response.setHeader(proofHeader, proofFor(aclTokens.agentRecovery, challenge, request.socket, 'agent'));
}
