/**
 * How a host without the gossip key and without a certificate of the CA enrolls on the RPC port. It sends `enrollmentByte` and
 * starts TLS, with a self-signed certificate that proves that it has its private key. Each message is one line of JSON:
 *
 *             ◀─ greeting
 *     request ─▶
 *             ◀─ answer
 *
 * The host first reads only the greeting, and compares the CA in it with the fingerprint in its token. Then
 * `node:tls` verifies further connections with that CA, and only such a connection gets the request with the secret.
 */
import { ExpectedError } from '../errors.ts';
import type { ByteStream } from '../rpc/byte-stream.ts';
import { tryParseJson } from '../text/try-parse-json.ts';

/** `E`. TLS begins with 0x16, and plain RPC with `R`. */
export const enrollmentByte = 0x45;

export interface Greeting {
  /** PEM */
  readonly ca: string;
  readonly datacenter: string;
  /** Unix milliseconds. */
  readonly nowMs: number;
}

export interface Grant {
  readonly outcome: 'granted';
  /** PEM */
  readonly certificate: string;
  /** PEM; only for a server. */
  readonly caKey: string | null;
  readonly certificateTtlMs: number;
  /** The primary key, in base64. */
  readonly gossipKey: string;
  /** Gossip addresses of the other servers, `HOST:PORT`. */
  readonly join: readonly string[];
}

export type Refusal =
  /** `isEnrolled`: this key is enrolled under this name, and only the token is unusable. */
  | { readonly outcome: 'refused'; readonly message: string; readonly isEnrolled: boolean }
  /** The token is valid, but the key is that of a removed node. */
  | { readonly outcome: 'keyRevoked' };

/** `unavailable`: the host may or may not be enrolled now, and should repeat the request. */
export type Answer = Grant | Refusal | { readonly outcome: 'unavailable'; readonly message: string };

const lineBytesMax = 16_384;

export function sendMessage(stream: ByteStream, message: object): void {
  stream.write(Buffer.from(`${JSON.stringify(message)}\n`));
}

/** The next message; undefined if it is not JSON. Rejects with CONNECTION_LOST, or with TOO_LARGE and then closes the stream. */
export function readMessage(stream: ByteStream): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const chunks: Uint8Array[] = [];
    let bytes = 0;
    stream.receive({
      onData(chunk) {
        bytes += chunk.length;
        if (bytes > lineBytesMax) {
          reject(new ExpectedError('TOO_LARGE', `the message has more than ${lineBytesMax} bytes`));
          return stream.destroy();
        }
        // The other side waits after each message. Only the first end of a line causes work.
        if (chunks.at(-1)?.includes(0x0a)) return;
        chunks.push(chunk);
        if (chunk.includes(0x0a)) resolve(tryParseJson(Buffer.concat(chunks)));
      },
      onDrain() {},
      onClose: (error) => reject(new ExpectedError('CONNECTION_LOST', error?.message ?? 'connection closed')),
    });
  });
}
