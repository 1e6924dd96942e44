/**
 * Lets the agent of an enrolled host prove to a `rollcall` command that the command is connected to the real
 * agent. Any local user can listen on a free port, so a command asks for this proof before it sends a token
 * that it has read from the host's files.
 * The command sends a random challenge. The agent answers with an HMAC of the challenge and of the addresses
 * and ports of both ends of the connection. The HMAC key is the recovery token, which only the agent and the
 * administrator of the host can read. An impostor that forwards the challenge to the real agent needs a
 * second connection with other ports, so the agent's answer is not valid for the command's connection.
 */
import { createHmac } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { AgentConfig } from '../../../config/agent-config.ts';

export const challengeHeader = 'x-rollcall-challenge';
export const proofHeader = 'x-rollcall-proof';
/** An agent that has started without an enrollment sends this header in place of a proof. */
export const enrolledHeader = 'x-rollcall-enrolled';

/**
 * Computes the proof for one connection, in hexadecimal. `side` says whether `socket` is the agent's or the
 * command's end.
 */
export function proofFor(key: string, challenge: string, socket: Socket, side: 'agent' | 'command'): string {
  const local = [plainAddress(socket.localAddress), socket.localPort];
  const remote = [plainAddress(socket.remoteAddress), socket.remotePort];
  const ends = side === 'agent' ? [local, remote] : [remote, local];
  return createHmac('sha256', key)
    .update(JSON.stringify(['rollcall agent proof', challenge, ends]))
    .digest('hex');
}

/** Removes the IPv4-mapped prefix, because a listener on `::` sees 127.0.0.1 as `::ffff:127.0.0.1`. */
function plainAddress(address = ''): string {
  return address.replace(/^::ffff:/, '');
}

/**
 * Adds the agent's proof of identity to the response if the request has a challenge header. The proof is a
 * header and not a route, so that `http_config.block_endpoints` cannot lock the administrator out. Only hosts
 * that were enrolled with a join token send a proof. On other hosts a person has chosen the recovery token,
 * which is the key of the proof, and an attacker could use a proof to test guesses of that token.
 */
export function answerChallenge(
  request: IncomingMessage,
  response: ServerResponse,
  config: () => Pick<AgentConfig, 'enrollment' | 'aclTokens'>,
): void {
  const challenge = request.headers[challengeHeader];
  if (typeof challenge !== 'string') return;
  const { enrollment, aclTokens } = config();
  if (!enrollment) response.setHeader(enrolledHeader, 'false');
  if (!enrollment || aclTokens.agentRecovery === '') return;
  response.setHeader(proofHeader, proofFor(aclTokens.agentRecovery, challenge, request.socket, 'agent'));
}
