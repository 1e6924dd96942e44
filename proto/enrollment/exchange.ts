/**
 * The protocol by which a new host, which has neither the gossip key nor a certificate from the CA, enrolls
 * on a server's RPC port. The host sends `enrollmentByte` and starts TLS with a self-signed certificate,
 * which proves that the host holds its private key. Each message is one line of JSON:
 *
 *             ◀─ greeting
 *     request ─▶
 *             ◀─ answer
 *
 * On its first connection the host only reads the greeting, and compares the CA in it with the fingerprint in
 * its join token. The host then connects again, with `node:tls` verifying the server against that CA. It
 * sends the request with the secret only over such a verified connection.
 *
 * An enrolled host uses the same exchange to rejoin the cluster, for example after it was off during a key
 * rotation. It then presents the certificate that the CA has signed, and sends a `RejoinRequest` instead of a
 * secret.
 *
 * Remote hosts use the exchange on the remote port, and only there. That port is open to the internet, so its
 * greeting has no datacenter, and its answers have no gossip key and no name or address of a server.
 */
import { ExpectedError } from '../errors.ts';
import { tryParseJson } from '../parse/try-parse-json.ts';
import type { ByteStream } from '../rpc/byte-stream.ts';

/**
 * First byte of an enrollment connection (`E`). It differs from the first byte of TLS (0x16) and of plain RPC
 * (`R`).
 */
export const enrollmentByte = 0x45;

/**
 * How far certificates are backdated when they are signed, so that hosts with a slow clock accept a renewed
 * certificate.
 */
export const backdateMs = 24 * 3_600_000;

export interface Greeting {
  /** The cluster's CA certificate, in PEM format. */
  readonly ca: string;
  /** '' on the remote port. */
  readonly datacenter: string;
  /** The server's current time, in Unix milliseconds. */
  readonly nowWallMs: number;
  /**
   * The IP address that this connection came from, as the server sees it. Behind NAT, this is not one of the
   * host's own addresses.
   */
  readonly seenAddress: string;
}

/** Where a server listens, each as `HOST:PORT`. */
export interface ServerAddresses {
  readonly gossip: string;
  readonly rpc: string;
}

/**
 * The gossip member that already has the node name of the requesting host. If that member runs on another
 * host, one of the two hosts is a clone of the other.
 */
export interface RunningMember {
  readonly nodeId: string;
  /** Gossip address, `HOST:PORT`. */
  readonly address: string;
}

export interface Grant {
  readonly outcome: 'granted';
  /** The host's new certificate, in PEM format. */
  readonly certificate: string;
  /** The private key of the CA, in PEM format. Null unless the host enrolls as a server. */
  readonly caKey: string | null;
  readonly certificateTtlMs: number;
  /** The primary gossip key, in base64. */
  readonly gossipKey: string;
  /** Addresses of the servers, excluding the enrolling host itself. */
  readonly servers: readonly ServerAddresses[];
  readonly member: RunningMember | null;
}

/** What a remote host gets instead of a `Grant`. */
export interface RemoteGrant {
  readonly outcome: 'grantedRemote';
  /** The host's new certificate, in PEM format. */
  readonly certificate: string;
  readonly datacenter: string;
}

export type Refusal =
  /**
   * The server refused the request. `isEnrolled` is true if the host's key is already enrolled under this
   * node name, and only the join token is unusable. `isTemporary` is set if the host may enroll as soon as
   * the earlier host of its name has stopped or failed.
   */
  | {
      readonly outcome: 'refused';
      readonly message: string;
      readonly isEnrolled: boolean;
      readonly isTemporary?: true;
    }
  /**
   * The join token is valid, but the host's key is already enrolled under another name, `node`. Usually the
   * host is a clone of that node.
   */
  | { readonly outcome: 'keyInUse'; readonly node: string }
  /**
   * The node that owns this key is running on another host, at this gossip address. One of the two hosts is a
   * clone of the other.
   */
  | { readonly outcome: 'runsElsewhere'; readonly address: string }
  /**
   * The join token is valid, but the host's key belongs to a node that was removed. `mayReturn` is set if its
   * agent may enroll with a new key without an operator.
   */
  | { readonly outcome: 'keyRevoked'; readonly mayReturn?: true };

/**
 * The server's answer to an enrollment request. After `unavailable`, the host may or may not be enrolled, and
 * should repeat the request.
 */
export type Answer =
  Grant | RemoteGrant | Refusal | { readonly outcome: 'unavailable'; readonly message: string };

export interface RejoinRequest {
  readonly rejoin: true;
  /** The cluster ID stored in the host's data directory, or '' if the host has never reached a server. */
  readonly clusterId: string;
  /**
   * The sender's own RPC address, if the sender is a server. The receiver may not know this address from
   * gossip, because the receiver itself may be the server whose gossip key is outdated.
   */
  readonly address?: string | undefined;
  /**
   * The hashes of the ACL tokens of a client agent or remote agent. Servers that were restored from a backup
   * older than the host's enrollment need them to enroll the host again.
   */
  readonly secretHashes?: Readonly<Record<'agent' | 'dns' | 'admin', string>> | undefined;
}

/** What a host needs to rejoin. */
export interface Admission {
  readonly outcome: 'admitted';
  /** Node name of the server that answers. */
  readonly server: string;
  /**
   * Whether the answering server knows a leader. If not, that server may itself have missed a key rotation.
   */
  readonly hasLeader: boolean;
  /** All gossip keys in base64, with the primary key first. */
  readonly gossipKeys: readonly string[];
  /** Version of `gossipKeys`. A higher version means newer keys. */
  readonly keyringVersion: number;
  /** Addresses of the servers, excluding the rejoining host itself. */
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

/**
 * The answer to a `RejoinRequest` on the remote port. After `enrolled`, the servers accept the host's
 * certificate and tokens.
 */
export type ReadmitAnswer = Exclude<RejoinAnswer, Admission> | { readonly outcome: 'enrolled' };

const lineBytesMax = 16_384;

export function sendMessage(stream: ByteStream, message: object): void {
  stream.write(Buffer.from(`${JSON.stringify(message)}\n`));
}

/**
 * Reads the next message, or returns undefined if it is not valid JSON. Rejects with CONNECTION_LOST if the
 * stream closes. If the message is too long, rejects with TOO_LARGE and closes the stream.
 */
export function readMessage(stream: ByteStream): Promise<unknown> {
  return new Promise((resolve, reject) => {
    // Collect the data in one buffer. If the sender sent one byte at a time, a list of chunks would take a
    // hundred times the memory.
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
        // Ignore data after the first newline. A correct sender waits for the reply before it sends more.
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
