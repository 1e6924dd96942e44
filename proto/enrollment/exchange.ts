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
 *
 * An enrolled host uses the same exchange to rejoin the cluster, for example after it was off during a key rotation. It then shows
 * the certificate that the CA has signed, and sends a `RejoinRequest` instead of a secret.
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
  readonly nowWallMs: number;
  /** The IP address from which the server has received this connection. Behind NAT it is not an address of the host. */
  readonly seenAddress: string;
}

/** Where a server listens, each as `HOST:PORT`. */
export interface ServerAddresses {
  readonly gossip: string;
  readonly rpc: string;
}

/** The agent that gossip has under the name of the asking host. If it runs elsewhere, one host is a copy of the other. */
export interface RunningMember {
  readonly nodeId: string;
  /** Gossip address, `HOST:PORT`. */
  readonly address: string;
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
  /** Without the enrolling host itself. */
  readonly servers: readonly ServerAddresses[];
  readonly member: RunningMember | null;
}

export type Refusal =
  /** `isEnrolled`: this key is enrolled under this name, and only the token is unusable. */
  | { readonly outcome: 'refused'; readonly message: string; readonly isEnrolled: boolean }
  /** The token is valid, but this key is enrolled under the name `node`. Usually the host is a copy of that node. */
  | { readonly outcome: 'keyInUse'; readonly node: string }
  /** The node of this key runs on another host, at this gossip address. So one host is a copy of the other. */
  | { readonly outcome: 'runsElsewhere'; readonly address: string }
  /** The token is valid, but the key is that of a removed node. */
  | { readonly outcome: 'keyRevoked' };

/** `unavailable`: the host may or may not be enrolled now, and should repeat the request. */
export type Answer = Grant | Refusal | { readonly outcome: 'unavailable'; readonly message: string };

export interface RejoinRequest {
  readonly rejoin: true;
  /** From the data directory of the host; '' if it has never reached a server. */
  readonly clusterId: string;
  /** From a server: its own RPC address. The server that it asks may be the one with the old key, and may not know that address. */
  readonly address?: string | undefined;
}

/** What a host needs to rejoin. */
export interface Admission {
  readonly outcome: 'admitted';
  /** Node name of the server that answers. */
  readonly server: string;
  /** Whether that server has a leader. Without one, the server itself may have missed a key rotation. */
  readonly hasLeader: boolean;
  /** In base64, the primary key first. */
  readonly gossipKeys: readonly string[];
  /** The higher of two versions belongs to the newer keys. */
  readonly keyringVersion: number;
  /** Without the asking host itself. */
  readonly servers: readonly ServerAddresses[];
  readonly member: RunningMember | null;
}

/**
 *     removed             the node was removed, so its certificate is revoked
 *     notEnrolled         the servers have no record of this key, for example after they were restored from an older backup
 *     invalidCertificate  by the clock of the server, the certificate has expired or is not valid yet; or another CA has signed it
 *     otherCluster        the server has the same CA, but belongs to another cluster than the data directory of the host
 */
export type RejoinRefusal = 'removed' | 'notEnrolled' | 'invalidCertificate' | 'otherCluster';

export type RejoinAnswer =
  | Admission
  | { readonly outcome: RejoinRefusal }
  | { readonly outcome: 'unavailable'; readonly message: string };

const lineBytesMax = 16_384;

export function sendMessage(stream: ByteStream, message: object): void {
  stream.write(Buffer.from(`${JSON.stringify(message)}\n`));
}

/** The next message; undefined if it is not JSON. Rejects with CONNECTION_LOST, or with TOO_LARGE and then closes the stream. */
export function readMessage(stream: ByteStream): Promise<unknown> {
  return new Promise((resolve, reject) => {
    // One buffer, because a list of chunks of one byte each would take a hundred times the memory.
    const line = Buffer.alloc(lineBytesMax);
    let bytes = 0;
    let isComplete = false;
    stream.receive({
      onData(chunk) {
        bytes += chunk.length;
        if (bytes > lineBytesMax) {
          reject(new ExpectedError('TOO_LARGE', `the message has more than ${lineBytesMax} bytes`));
          return stream.destroy();
        }
        // The other side waits after each message. Only the first end of a line causes work.
        if (isComplete) return;
        line.set(chunk, bytes - chunk.length);
        isComplete = chunk.includes(0x0a);
        if (isComplete) resolve(tryParseJson(line.subarray(0, bytes)));
      },
      onDrain() {},
      onClose: (error) => reject(new ExpectedError('CONNECTION_LOST', error?.message ?? 'connection closed')),
    });
  });
}
