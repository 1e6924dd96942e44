/** Interfaces of checks to the host and the network. `checks/host/` implements them; tests pass their own. */

import type { Endpoint } from './host.ts';
import type { LightAbortSignal } from './light-abort.ts';
import type { StarttlsProtocol, TlsSettings } from './schema/definitions.ts';

/** An expected network failure. */
export class NetworkError extends Error {
  override readonly name = 'NetworkError';
  /**
   * Error code of Node.js: `ECONNREFUSED`, `ENOTFOUND`, `CERT_HAS_EXPIRED` …; `ETIMEDOUT` for the timeout of
   * the check.
   */
  readonly code: string;

  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }
}

/** The certificate in the server's chain that expires first. */
export interface CertificateFacts {
  readonly subject: string;
  /** Unix milliseconds. */
  readonly validToWallMs: number;
  /** True if it is an intermediate certificate, not the server's own. Default: false. */
  readonly isAuthority?: boolean;
}

export interface HttpRequest {
  readonly method: string;
  readonly url: string;
  readonly headers: ReadonlyArray<readonly [name: string, value: string]>;
  readonly body: string | Uint8Array;
  /** Timeout for everything: name resolution, connection, redirects and body. In milliseconds. */
  readonly timeoutMs: number;
  /** Maximum number of body bytes to keep. The rest is not read. */
  readonly bodyBytesMax: number;
  /** Maximum number of redirects to follow; with 0 the redirect is the result. */
  readonly redirectsMax: number;
  /** For https; by default the certificate must be valid for the host of the URL. */
  readonly tls?: TlsSettings;
  /** Whether the response must have `certificate`, which is expensive to read. It is verified in any case. Default: false. */
  readonly needsCertificate?: boolean;
  /** URL of the proxy, for redirects too; null: none. Default: that of the environment. */
  readonly proxy?: string | null | undefined;
  /** Name server for all host names of the request. Default: the sources of this host. */
  readonly nameServer?: Endpoint | undefined;
  /** Unix socket to connect to instead of the URL's host. */
  readonly socketPath?: string;
  readonly signal?: LightAbortSignal;
}

export interface HttpResponse {
  readonly status: number;
  /** Reason phrase from the server, or the standard one. */
  readonly statusText: string;
  /** Header names in lower case. Values of repeated headers are joined with `, `. */
  readonly headers: Readonly<Record<string, string>>;
  /** Decompressed if the Content-Encoding is gzip, deflate or br. */
  readonly body: Uint8Array;
  /**
   * Why the body is incomplete, for example because the connection was closed early; null or missing if it is
   * complete.
   */
  readonly bodyError?: NetworkError | null;
  /** Null without TLS, and without `needsCertificate`. */
  readonly certificate: CertificateFacts | null;
}

/** Sends one request. Expected failures reject with a NetworkError. */
export interface HttpClient {
  request(request: HttpRequest): Promise<HttpResponse>;
}

export interface DialRequest {
  readonly target: Endpoint;
  readonly timeoutMs: number;
  /** Null: no TLS. */
  readonly tls: TlsSettings | null;
  /** Protocol in which to ask for TLS before the handshake. Default: none. */
  readonly starttls?: StarttlsProtocol | undefined;
  readonly signal?: LightAbortSignal;
}

/** A UDP socket that is connected to one address. */
export interface DatagramSocket {
  send(datagram: Uint8Array): void;
  onDatagram(listener: (datagram: Uint8Array) => void): void;
  /** Aborts when the exchange has ended, for whatever reason. */
  readonly closed: LightAbortSignal;
}

export type DatagramExchange<Result> = (socket: DatagramSocket) => Promise<Result>;

/** Opens connections only to test them. Expected failures reject with a NetworkError. */
export interface Dialer {
  /** Connects, does the TLS handshake if `tls` is given, and closes. For `needsCertificate`, see `HttpRequest`. */
  tcp(
    request: DialRequest & Pick<HttpRequest, 'needsCertificate'>,
  ): Promise<{ readonly certificate: CertificateFacts | null }>;
  /** Sends a datagram and waits for a response; false if none arrives. */
  udp(request: Omit<DialRequest, 'tls'>): Promise<boolean>;
  /** Runs `exchange` with the addresses of the target, until it succeeds with one. A closed port and the timeout end it. */
  exchangeDatagrams<Result>(
    request: Omit<DialRequest, 'tls'>,
    exchange: DatagramExchange<Result>,
  ): Promise<Result>;
}

export interface Http2Request extends DialRequest {
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
  readonly bodyBytesMax: number;
}

export interface Http2Response {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly trailers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

/** HTTP/2 with prior knowledge, one connection per call. Expected failures reject with a NetworkError. */
export interface Http2Client {
  /** Round trip of a PING frame, in milliseconds. */
  ping(request: DialRequest): Promise<number>;
  /** Sends one POST request. */
  post(request: Http2Request): Promise<Http2Response>;
}

export type RecordType = 'A' | 'AAAA' | 'CNAME' | 'MX' | 'NS' | 'PTR' | 'SRV' | 'TXT';

/** DNS queries. Expected failures reject with a NetworkError. */
export interface Resolver {
  /**
   * Returns each record as text (`10 mail.example.test` for MX). `server` null: the name servers of the host.
   */
  resolve(
    name: string,
    type: RecordType,
    options: {
      readonly server: Endpoint | null;
      readonly timeoutMs: number;
      readonly signal?: LightAbortSignal;
    },
  ): Promise<readonly string[]>;
}

export interface FileFacts {
  /** Path with all symbolic links resolved. */
  readonly path: string;
  readonly mode: number;
  readonly uid: number;
  readonly isFile: boolean;
  readonly modifiedWallMs: number;
}

export interface ProcessFacts {
  readonly pid: number;
  /** Clock ticks from boot to its start. Together with the pid this identifies a process uniquely. */
  readonly startTicks: number;
  readonly parentPid: number;
  /** Program name, at most 15 bytes. */
  readonly name: string;
  /** Program and arguments; empty for kernel threads and zombies. */
  readonly argv: readonly string[];
}

export interface RunningProcess extends ProcessFacts {
  /** Path with all symbolic links resolved, even if the file was replaced since; null without permission. */
  readonly executable: string | null;
  /** Working directory; null without permission. */
  readonly folder: string | null;
}

/** Facts about this host. Failures reject with a Node.js error that has a `code`. */
export interface HostFacts {
  /** Space and inodes of the file system that holds the path. A second question waits for the first. */
  disk(path: string): Promise<{
    readonly totalBytes: number;
    readonly freeBytes: number;
    /** 0 if the file system does not report inodes. */
    readonly totalInodes: number;
    readonly freeInodes: number;
    /** Why the path is not on the expected file system, or why that one has become read-only; null: no problem. */
    readonly mountProblem: string | null;
  }>;
  memory(): Promise<{ readonly totalBytes: number; readonly availableBytes: number }>;
  load(): { readonly averages: readonly [one: number, five: number, fifteen: number]; readonly cpus: number };
  file(path: string): Promise<FileFacts>;
  /**
   * Processes of other users are missing if `/proc` is mounted with `hidepid`; then process 1 is missing too.
   */
  sha256(path: string): Promise<string>;
  /** Without the newline, at most 256 bytes. Rejects if the file cannot be read. */
  firstLine(path: string): Promise<string>;
  /** Null if the user or group does not exist. Numbers are returned unchanged. */
  processes(): Promise<readonly RunningProcess[]>;
  /** Null when there is no such user or group. Numbers are taken as they are. */
  user(name: string): Promise<{ readonly uid: number; readonly gid: number; readonly home: string } | null>;
  group(name: string): Promise<number | null>;
}

/** The agent's cgroup v2 control group. A process cannot leave it without rights that scripts do not have. */
export interface ControlGroup {
  /** Moves this process into the group; all processes that it starts afterwards are members. False when that is not possible. */
  enter(): Promise<boolean>;
  /** Process ids of the members except this process; before `enter`, those left from before a restart. */
  members(): Promise<ReadonlySet<number>>;
  /** Moves this process back and removes the group. */
  leave(): Promise<void>;
}

/** A process that was started by a run of a script. */
export interface ScriptProcess extends ProcessFacts {
  /** Value of the environment variable that names the run; null when the process has removed the variable. */
  readonly run: string | null;
}

export interface ScriptProcesses {
  /**
   * Processes whose environment has an entry (`NAME=value`) that starts with `prefix`, and those `members` of the agent's
   * control group that have none.
   */
  find(prefix: string, members: ReadonlySet<number>): Promise<readonly ScriptProcess[]>;
  /** Sends SIGKILL. False when the process has ended, or may not be killed by this user. */
  kill(process: ProcessFacts): boolean;
}
