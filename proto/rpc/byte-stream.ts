/**
 * The interface between RPC and the network: an ordered byte stream in both directions. Production uses TCP
 * or TLS (`tcp.ts`, `tls.ts`); tests and the simulator use memory.
 */
import type { Endpoint } from '../runtime/host.ts';
import type { BudgetedConnection } from '../runtime/listeners/connection-budget.ts';
import type { HandshakeError } from './handshake/handshake-error.ts';

export interface ByteStreamEvents {
  onData(chunk: Uint8Array): void;
  /** Called when the buffered bytes have been sent, so that more can be written. */
  onDrain(): void;
  /** Called exactly once. `error` is undefined when the other side closed the stream normally. */
  onClose(error?: Error): void;
}

/** The certificate of the other side, which has proved that it has the private key. */
export interface PeerCertificate {
  /** SubjectPublicKeyInfo in base64. */
  readonly publicKey: string;
  readonly isP256: boolean;
  /** Whether our CA has signed the certificate, and the certificate is valid at this time. */
  readonly isVerified: boolean;
  /**
   * When the certificate expires or has expired, in Unix milliseconds. Only the remote port sets this field,
   * and only if our CA has signed the certificate.
   */
  readonly validUntilWallMs?: number;
  /** Whether the certificate is verified and was issued for a server, not for a client agent. */
  readonly isServer: boolean;
  /** The node name, if the certificate was issued when a host enrolled. Null for any other certificate. */
  readonly enrolledAs: string | null;
  /**
   * Patterns for the services that the host could register when the certificate was issued. Default: any.
   * Only servers that have lost the host's enrollment use this list.
   */
  readonly services?: readonly string[];
  /**
   * Set if the certificate was issued for a remote agent. Like `enrolledAs`, it is only a claim unless the CA
   * has signed it.
   */
  readonly remote?: {
    /** The host's site, or '' if it has none. */
    readonly site: string;
    readonly issuedWallMs: number;
  };
}

export interface ByteStream {
  readonly remote: Endpoint;
  /**
   * True for a connection to the remote port, on both of its ends. `remote` may then be the address of a
   * proxy or of a NAT. Default: false.
   */
  readonly isRemote?: boolean;
  /**
   * During `onData`: for how many milliseconds the chunk has waited in this process, because the process is
   * busy. Default: 0.
   */
  readonly waitedMs?: number;
  /**
   * The stream's entry in the listener's `ConnectionBudget`, which limits unauthenticated connections. The
   * stream counts against that limit until the caller has authenticated. Only incoming streams have this
   * entry.
   */
  readonly budgeted?: Pick<BudgetedConnection, 'release' | 'isEvicted'> | undefined;
  /** Written bytes that were not passed to the kernel yet. */
  readonly bufferedBytes: number;
  /**
   * Whether the other side may act as a server. False if the current TLS settings require a server
   * certificate and the other side presented none. Default: true.
   */
  mayBeServer?(): boolean;
  /**
   * Returns the TLS certificate of the other side. If it presented none, this returns null or the method is
   * missing.
   */
  certificate?(): PeerCertificate | null;
  /** True if each chunk passed to `onData` is a new buffer that no other code references. */
  readonly hasOwnChunks?: boolean;
  /** Starts the delivery of events. A later call replaces the receiver. */
  receive(events: ByteStreamEvents): void;
  /** Queues bytes for sending, without blocking. Does nothing after the stream was closed. */
  write(bytes: Uint8Array): void;
  /** Closes the stream after the written bytes were sent. */
  end(): void;
  /** Closes the stream at once; unsent bytes are lost. */
  destroy(): void;
}

export interface StreamServer {
  /** The address that the server listens on. If port 0 was requested, this contains the assigned port. */
  readonly address: Endpoint;
  /** Stops accepting, and closes the streams that have not authenticated. The others stay open. */
  close(): Promise<void>;
}

/**
 * Called for each connection that failed before it became a stream, or that the listener closed to stay
 * within its limits for unauthenticated connections.
 */
export type OnRejected = (remote: Endpoint, error: HandshakeError) => void;

export interface StreamNetwork {
  /** Connects to `to`. Rejects with CONNECTION_LOST if that fails. `signal` cancels the attempt. */
  dial(to: Endpoint, signal?: AbortSignal): Promise<ByteStream>;
  /**
   * Starts listening, or rejects with a Node.js error (`EADDRINUSE`, `EADDRNOTAVAIL` …). Connections from
   * enrolling hosts go to `onEnrollment` instead of `onStream`, and need no verified certificate.
   */
  listen(
    at: Endpoint,
    onStream: (stream: ByteStream) => void,
    onRejected?: OnRejected,
    onEnrollment?: (stream: ByteStream) => void,
  ): Promise<StreamServer>;
}
