/** Opens connections on which the other side has proved to be the agent of this host. `agent-proof.ts` explains the proof. */
import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import type { buildConnector } from 'undici';
import { challengeHeader, proofFor, proofHeader } from '../../http/access/agent-proof.ts';

const headerCharsMax = 64 * 1024;

/** Identifies the agent on this host for which a locally stored ACL token was made. */
export interface OwnAgent {
  /** The agent's configuration directory, in which the token was found. */
  readonly configDir: string;
  /** The agent's recovery token, which is the HMAC key of its proof. */
  readonly recoveryToken: string;
}

/** Thrown if the program on the agent's port answers without the correct proof. */
export class NoProofError extends Error {
  override readonly name = 'NoProof';
  readonly advice: string;

  constructor({ configDir }: OwnAgent) {
    super(
      `the listener did not prove that it is the agent of this host, so the token in ${configDir} was not sent`,
    );
    this.advice =
      'find out which program has the port (`ss -ltnp`). If it is the agent, restart it: its acl.tokens.agent_recovery must be the same as recovery.token there. For another agent, set --token-file or --token, which may be "anonymous"';
  }
}

/**
 * Wraps an undici connector, so that undici gets a connection only after the agent's proof has been verified. `signal`
 * and `timeoutMs` end the wait for the proof. A wrong or missing proof is a `NoProofError`.
 */
export function withProof(
  connect: buildConnector.connector,
  agent: OwnAgent,
  { signal, timeoutMs }: { readonly signal: AbortSignal | undefined; readonly timeoutMs: number },
): buildConnector.connector {
  return (options, callback) => {
    // Replace `localhost` with 127.0.0.1, the address for which the token was found. `localhost` may also resolve to
    // ::1, where any user could listen on the agent's port.
    const hostname = options.hostname === 'localhost' ? '127.0.0.1' : options.hostname;
    connect({ ...options, hostname }, (error, socket) => {
      if (error !== null) return callback(error, null);
      requireProof(socket, agent, signal, timeoutMs).then(
        () => callback(null, socket),
        (failure: Error) => {
          socket.destroy();
          callback(failure, null);
        },
      );
    });
  };
}

async function requireProof(
  socket: Socket,
  agent: OwnAgent,
  signal: AbortSignal | undefined,
  timeoutMs: number,
): Promise<void> {
  signal?.throwIfAborted();
  const challenge = randomBytes(16).toString('hex');
  const expected = proofFor(agent.recoveryToken, challenge, socket, 'command');
  // The response to this request has no body, so the connection is free for the next request after its headers.
  socket.write(`OPTIONS / HTTP/1.1\r\nHost: localhost\r\n${challengeHeader}: ${challenge}\r\n\r\n`);
  const lines = (await readHeaders(socket, signal, timeoutMs)).toLowerCase().split('\r\n');
  if (lines.includes(`${proofHeader}: ${expected}`)) return;
  // Even the real agent sends no proof with status 429 (too many connections), because it sends that response before it
  // reads the request.
  if (lines[0]!.startsWith('http/1.1 429 ')) throw failure('TOO_MANY_CONNECTIONS', 'too many connections');
  throw new NoProofError(agent);
}

/**
 * Reads the response headers from the socket. Its errors carry codes that `unreachable` in `http-api.ts` turns into
 * advice. It never uses the code UND_ERR_SOCKET, which would make undici reconnect forever.
 */
function readHeaders(socket: Socket, signal: AbortSignal | undefined, timeoutMs: number): Promise<string> {
  return new Promise((resolve, reject) => {
    let text = '';
    const onReadable = () => {
      text += socket.read()?.toString('latin1') ?? '';
      if (text.includes('\r\n\r\n') || text.length > headerCharsMax) finish();
    };
    const onClose = () => finish(failure('ECONNRESET', 'the connection was closed'));
    const onAbort = () => finish(signal!.reason);
    const timer = setTimeout(() => finish(failure('UND_ERR_HEADERS_TIMEOUT', 'timed out')), timeoutMs);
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

function failure(code: string, message: string): Error {
  return Object.assign(new Error(message), { code });
}
