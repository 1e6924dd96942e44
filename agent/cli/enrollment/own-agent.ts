/**
 * Verifies that the other side of a connection is the agent of this host. `agent-proof.ts` explains the
 * proof.
 */

import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import { quoted } from '../../../proto/text/shell-word.ts';
import { challengeHeader, enrolledHeader, proofFor, proofHeader } from '../../api/http/access/agent-proof.ts';
import { connectionError } from '../http-request.ts';
import { Exit, exitFailed } from '../terminal.ts';

const headerCharsMax = 64 * 1024;

/** Identifies the agent on this host for which a locally stored ACL token was made. */
export interface OwnAgent {
  /** The agent's configuration directory, in which the token was found. */
  readonly configDir: string;
  /** The agent's recovery token, which is the HMAC key of its proof. */
  readonly recoveryToken: string;
  /** The link in the user's configuration folder that leads to `configDir`; null for the systemd service. */
  readonly link: string | null;
}

/** Thrown if the program on the agent's port answers without the correct proof. */
export class NoProofError extends Error {
  override readonly name = 'NoProof';
  readonly advice: string;

  constructor(agent: OwnAgent | 'any') {
    super(
      agent === 'any'
        ? 'another program answers there, such as Consul'
        : `the listener did not prove that it is the agent of this host, so the token in ${agent.configDir} was not sent`,
    );
    this.advice =
      agent === 'any'
        ? 'start the agent. If it has another port, let all users read the file that sets ports.http'
        : 'find out which program has the port (`ss -ltnp`). If it is the agent, restart it: its acl.tokens.agent_recovery must be the same as recovery.token there. For another agent, set --token-file or --token, which may be "anonymous"';
  }
}

/**
 * Replaces `localhost` with 127.0.0.1, the address for which the token was found. `localhost` may also
 * resolve to ::1, where any user could listen on the agent's port.
 */
export function ownAgentHost(host: string): string {
  return host === 'localhost' ? '127.0.0.1' : host;
}

/**
 * Asks for the agent's proof on a new connection. `signal` and `timeoutMs` end the wait. Rejects with
 * `NoProofError` if the proof is wrong or missing. For `any`, every answer of an agent to the challenge is enough.
 */
export async function requireProof(
  socket: Socket,
  agent: OwnAgent | 'any',
  signal: AbortSignal | undefined,
  timeoutMs: number,
): Promise<void> {
  signal?.throwIfAborted();
  const challenge = randomBytes(16).toString('hex');
  const expected =
    agent === 'any'
      ? 'x-rollcall-'
      : `${proofHeader}: ${proofFor(agent.recoveryToken, challenge, socket, 'command')}`;
  // The response to this request has no body, so the connection is free for the next request after its
  // headers.
  socket.write(`OPTIONS / HTTP/1.1\r\nHost: localhost\r\n${challengeHeader}: ${challenge}\r\n\r\n`);
  const lines = (await readHeaders(socket, signal, timeoutMs)).toLowerCase().split('\r\n');
  if (lines.some((line) => line.startsWith(expected))) return;
  // Even the real agent sends no proof with status 429 (too many connections), because it sends that response
  // before it reads the request.
  if (lines[0]!.startsWith('http/1.1 429 '))
    throw connectionError('TOO_MANY_CONNECTIONS', 'too many connections');
  // Any program could send this header. That does no harm, because the token is not sent either way.
  if (agent !== 'any' && lines.includes(`${enrolledHeader}: false`)) {
    const [restart, other] =
      agent.link === null
        ? ['`sudo systemctl restart rollcall`', 'add --token anonymous']
        : [
            `restart it with --config ${agent.configDir}`,
            `remove the link to that folder: \`rm ${quoted(agent.link)}\``,
          ];
    throw new Exit(
      exitFailed,
      `The agent still runs without its enrollment: ${restart}. If it is another agent, such as \`rollcall agent --dev\`, ${other}`,
    );
  }
  throw new NoProofError(agent);
}

/**
 * Reads the response headers from the socket. Its errors carry codes that `unreachable` in `http-api.ts`
 * turns into advice.
 */
function readHeaders(socket: Socket, signal: AbortSignal | undefined, timeoutMs: number): Promise<string> {
  return new Promise((resolve, reject) => {
    let text = '';
    const onReadable = () => {
      text += socket.read()?.toString('latin1') ?? '';
      if (text.includes('\r\n\r\n') || text.length > headerCharsMax) finish();
    };
    const onClose = () => finish(connectionError('ECONNRESET', 'the connection was closed'));
    const onAbort = () => finish(signal!.reason);
    const timer = setTimeout(() => finish(connectionError('RESPONSE_TIMEOUT', 'timed out')), timeoutMs);
    const finish = (error?: Error) => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', onAbort);
      socket.off('readable', onReadable).off('close', onClose).off('error', finish);
      if (error === undefined) resolve(text);
      else reject(error);
    };
    signal?.addEventListener('abort', onAbort);
    socket.on('readable', onReadable).on('close', onClose).on('error', finish);
  });
}
