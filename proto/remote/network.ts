/**
 * The interface between RPC and the connections of remote agents. Production carries mutual TLS inside a
 * WebSocket (`dialer.ts`, `port.ts`); the simulator uses memory.
 */
import { ExpectedError } from '../errors.ts';
import type { ByteStream, OnRejected, StreamServer } from '../rpc/byte-stream.ts';
import type { Endpoint } from '../runtime/host.ts';

export interface ServerStatus {
  /** Whether this server has caught up with a leader. Otherwise the health check for proxies fails. */
  hasLeader(): boolean;
  /**
   * Whether this server is still reading its snapshot and replaying its log. The port closes all new
   * connections in that time.
   */
  isLoading(): boolean;
}

export interface RemotePortEvents extends ServerStatus {
  /**
   * Called with each RPC connection whose certificate our CA has signed. The certificate may have expired.
   */
  onStream(stream: ByteStream): void;
  /** Called with each connection of a host that wants to enroll. Such a host needs no signed certificate. */
  onEnrollment(stream: ByteStream): void;
  readonly onRejected: OnRejected;
}

/** All streams of this network have `isRemote`. */
export interface RemoteNetwork {
  /**
   * Connects to the remote port at an `http://` or `https://` URL, through `remote.proxy` if that is set.
   * Rejects with a `RemoteDialError`, also when `signal` cancels the attempt: the error then names the step
   * that had no answer.
   */
  dial(url: string, signal?: AbortSignal): Promise<ByteStream>;
  /** Opens the remote port, or rejects with a Node.js error (`EADDRINUSE` …). */
  listen(at: Endpoint, events: RemotePortEvents): Promise<StreamServer>;
}

/** The steps of a connection in their order, each with its name in messages. */
export const dialSteps = {
  dns: 'the DNS lookup',
  tcp: 'the TCP connection',
  proxy: 'the CONNECT request',
  https: 'the HTTPS handshake',
  websocket: 'the WebSocket upgrade',
  tls: 'the TLS handshake inside the WebSocket',
  /** The other side is a remote port, but not one of this cluster. */
  cluster: 'the check of the cluster',
} as const;

export type DialStep = keyof typeof dialSteps;

export interface DialFailure {
  readonly step: DialStep;
  /** Who answered, such as `the proxy 10.0.0.1:3128`. Null if nobody did. */
  readonly answeredBy: string | null;
  /** The answer, such as `407 Proxy Authentication Required`, or what happened instead of an answer. */
  readonly detail: string;
  /** What to change. */
  readonly advice: string;
  /**
   * Whether a reverse proxy has chosen a server that is down, so that the next attempt may reach another.
   * Default: false.
   */
  readonly isRetryableAtOnce?: boolean;
  /** Whether this host could not even try the address, as without IPv6. Default: false. */
  readonly lacksRoute?: boolean;
}

/** A failed attempt to reach a remote port. The message has all fields, and never the password of a proxy. */
export class RemoteDialError extends ExpectedError implements DialFailure {
  readonly step: DialStep;
  readonly answeredBy: string | null;
  readonly detail: string;
  readonly advice: string;
  readonly isRetryableAtOnce: boolean;
  readonly lacksRoute: boolean;

  constructor(
    url: string,
    { step, answeredBy, detail, advice, isRetryableAtOnce = false, lacksRoute = false }: DialFailure,
  ) {
    const what = answeredBy === null ? detail : `${answeredBy} answered ${detail}`;
    super('CONNECTION_LOST', `cannot connect to ${url}: ${dialSteps[step]} failed: ${what}; ${advice}`);
    this.step = step;
    this.answeredBy = answeredBy;
    this.detail = detail;
    this.advice = advice;
    this.isRetryableAtOnce = isRetryableAtOnce;
    this.lacksRoute = lacksRoute;
  }
}
