/**
 * The interface between RPC and the network: an ordered byte stream in both directions. Production uses TCP or TLS (`tcp.ts`,
 * `tls.ts`); tests and the simulator use memory.
 */
import type { Endpoint } from '../host.ts';
import type { BudgetedConnection } from '../listeners/connection-budget.ts';
import type { HandshakeError } from './handshake/handshake-error.ts';

export interface ByteStreamEvents {
  onData(chunk: Uint8Array): void;
  /** The buffered bytes were sent; more can be written. */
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
  /** Whether the certificate is verified and is one for servers. */
  readonly isServer: boolean;
  /** The node name in a certificate from enrollment; null in any other. */
  readonly enrolledAs: string | null;
}

export interface ByteStream {
  readonly remote: Endpoint;
  /** Of an accepted stream: its place in the budget of the listener, until the caller has authenticated. */
  readonly budgeted?: Pick<BudgetedConnection, 'release' | 'isEvicted'> | undefined;
  /** Written bytes that were not passed to the kernel yet. */
  readonly bufferedBytes: number;
  /** False if the current TLS settings require a server's certificate from servers, and the other side showed none. Default: true. */
  mayBeServer?(): boolean;
  /** Null or missing if the other side showed none. */
  certificate?(): PeerCertificate | null;
  /** True if each chunk of `onData` is a new buffer that only the receiver has. */
  readonly hasOwnChunks?: boolean;
  /** Starts the delivery of events. A later call replaces the receiver. */
  receive(events: ByteStreamEvents): void;
  /** Stops or continues the delivery of data, so that the other side has to wait. Default: the stream cannot pause. */
  setPaused?(isPaused: boolean): void;
  /** Never blocks. Does nothing after the stream was closed. */
  write(bytes: Uint8Array): void;
  /** Closes the stream after the written bytes were sent. */
  end(): void;
  /** Closes the stream at once; unsent bytes are lost. */
  destroy(): void;
}

export interface StreamServer {
  /** The actual address, also when port 0 was requested. */
  readonly address: Endpoint;
  /** Stops accepting, and closes the streams that have not authenticated. The others stay open. */
  close(): Promise<void>;
}

/** Called for connections that failed before they became a stream, and for those that the budget of the listener has closed. */
export type OnRejected = (remote: Endpoint, error: HandshakeError) => void;

export interface StreamNetwork {
  /** Rejects with CONNECTION_LOST when the connection fails; `signal` cancels it. */
  dial(to: Endpoint, signal?: AbortSignal): Promise<ByteStream>;
  /** Rejects with a Node.js error (`EADDRINUSE`, `EADDRNOTAVAIL` …). `onEnrollment` gets the streams of hosts that enroll, which are not verified. */
  listen(
    at: Endpoint,
    onStream: (stream: ByteStream) => void,
    onRejected?: OnRejected,
    onEnrollment?: (stream: ByteStream) => void,
  ): Promise<StreamServer>;
}
