/**
 * The interfaces through which checks reach the host and the network. `checks/host/` implements them, and
 * tests pass fakes.
 */

import type { IpVersion, StarttlsProtocol, TlsSettings } from '../schema/definitions.ts';
import type { HttpPhase } from '../schema/http-phases.ts';
import type { Endpoint } from './host.ts';
import type { LightAbortSignal } from './tasks/light-abort.ts';

/** An expected network failure. */
export class NetworkError extends Error {
  override readonly name = 'NetworkError';
  /**
   * The Node.js error code, such as `ECONNREFUSED`, `ENOTFOUND` or `CERT_HAS_EXPIRED`. It is `ETIMEDOUT` if
   * the check's timeout expired.
   */
  readonly code: string;
  /**
   * Whether this host could not even try to reach the other side, for example because it has no IPv6, no free
   * file descriptor or no readable CA file. Such an error says nothing about the health of the other side.
   */
  readonly isLocal: boolean;

  constructor(code: string, message: string, isLocal = false) {
    super(message);
    this.code = code;
    this.isLocal = isLocal;
  }
}

/** A file system has not responded by the time that the caller stopped waiting. */
export class FileSystemHangError extends Error {
  override readonly name = 'FileSystemHangError';
  readonly code = 'ETIMEDOUT';
  /** The mount point, if it is known. */
  readonly path: string | undefined;

  /** `mount` is the mount that hangs, if it is known. */
  constructor(mount?: Pick<HostMount, 'path' | 'source'>) {
    super(`the file system ${mount ? `at ${mount.path} (${mount.source}) ` : ''}did not respond`);
    this.path = mount?.path;
  }
}

/** Describes the certificate that expires first in the chain of the checked server. */
export interface CertificateFacts {
  readonly subject: string;
  /** When the certificate became valid, in Unix milliseconds. */
  readonly validFromWallMs: number;
  /** When the certificate expires, in Unix milliseconds. */
  readonly validToWallMs: number;
  /** True if it is an intermediate certificate, not the server's own. Default: false. */
  readonly isAuthority?: boolean;
  /** Host and port of the URL whose server presented the certificate. Only set if a redirect was followed. */
  readonly host?: string;
}

export interface Redirect {
  readonly url: string;
  /** The credentials of the first request that this URL does not get, such as `the header Cookie`. */
  readonly withheld: readonly string[];
  /** Set if `trustsRedirects` applies, so that Consul would withhold these credentials too. */
  readonly isTrusted: boolean;
}

export interface HttpRequest {
  readonly method: string;
  readonly url: string;
  readonly headers: ReadonlyArray<readonly [name: string, value: string]>;
  readonly body: string | Uint8Array;
  /** Timeout for everything: name resolution, connection, redirects and body. In milliseconds. */
  readonly timeoutMs: number;
  /** Maximum number of body bytes to keep. */
  readonly bodyBytesMax: number;
  /** How many bytes of the body, as sent, to read in order to see that it is complete. Default: only those to keep. */
  readonly awaitedBytesMax?: number | undefined;
  /** Maximum number of redirects to follow; with 0 the redirect is the result. */
  readonly redirectsMax: number;
  /** Whether a header is kept from another server after a redirect. Default: every header is. */
  readonly isSecretHeader?: (name: string) => boolean;
  /** Sends headers and body to another server as Consul does, but never from https to http. Default: false. */
  readonly trustsRedirects?: boolean | undefined;
  /** Follows only redirects within the site, at the address of `url`. Any other redirect is the result. */
  readonly staysOnSite?: boolean;
  /** Receives each redirect before it is followed. */
  readonly onRedirect?: (redirect: Redirect) => void;
  /** Receives the host and port of the proxy, or '', before each connection. */
  readonly onProxy?: (proxy: string) => void;
  /** Is called when a phase begins, and with null before work of this host that belongs to no phase. */
  readonly onPhase?: (phase: HttpPhase | null) => void;
  /** TLS settings for https URLs. By default the certificate must be valid for the host of the URL. */
  readonly tls?: TlsSettings;
  /**
   * Whether `certificate` in the response covers the whole chain, which is expensive, and not only the
   * server's own certificate. This does not affect the verification. Default: false.
   */
  readonly needsCertificate?: boolean;
  /**
   * URL of the proxy for the request and its redirects, or null for no proxy. Default: the proxy from the
   * environment variables.
   */
  readonly proxy?: string | null | undefined;
  /**
   * Name server that resolves all host names of the request. By default, names are resolved as configured on
   * this host.
   */
  readonly nameServer?: Endpoint | undefined;
  /** Connects only to addresses of this version, also after a redirect. Default: to any. */
  readonly ipVersion?: IpVersion | undefined;
  /** Unix socket to connect to instead of the URL's host. */
  readonly socketPath?: string;
  /**
   * Receives each part of an endless body as it arrives, and resolves with whether to read on. The response
   * then has an empty body. Only for HTTP/1 without compression. Default: the body is collected.
   */
  readonly onBodyPart?: (part: Uint8Array) => Promise<boolean>;
  readonly signal?: LightAbortSignal;
}

export interface HttpResponse {
  readonly status: number;
  /** Reason phrase from the server, or the standard one. */
  readonly statusText: string;
  /** Header names in lower case. Values of repeated headers are joined with `, `. */
  readonly headers: Readonly<Record<string, string>>;
  /** The response body, decompressed if the Content-Encoding is gzip, deflate or br. */
  readonly body: Uint8Array;
  /**
   * Why the body is incomplete, for example because the connection was closed early; null or missing if it is
   * complete.
   */
  readonly bodyError?: NetworkError | null;
  /**
   * The certificate that expires first, among the chains of all servers that the request and its redirects
   * reached. Null unless one of these connections used TLS.
   */
  readonly certificate: CertificateFacts | null;
  /** After redirects: for each connection with TLS, the certificate of its chain that expires first. */
  readonly certificates?: readonly CertificateFacts[];
}

/** Sends one request. Expected failures reject with a NetworkError. */
export interface HttpClient {
  request(request: HttpRequest): Promise<HttpResponse>;
}

export interface DialRequest {
  readonly target: Endpoint;
  readonly timeoutMs: number;
  /** TLS settings, or null to connect without TLS. */
  readonly tls: TlsSettings | null;
  /** Plain-text protocol in which to request TLS (STARTTLS) before the handshake. Default: none. */
  readonly starttls?: StarttlsProtocol | undefined;
  /** Connects only to addresses of this version. Default: to any. */
  readonly ipVersion?: IpVersion | undefined;
  readonly signal?: LightAbortSignal;
}

export interface TcpRequest extends DialRequest, Pick<HttpRequest, 'needsCertificate'> {
  /**
   * Called when a connection without TLS is open. Returns for how many milliseconds to wait for the greeting of
   * MySQL, in order to answer it. Default: 0.
   */
  readonly onConnect?: () => number;
}

/**
 * Resolves with the next piece of what the server has sent, or with null at its end. Rejects after the timeout
 * or an error of the connection. Do not call it again before the previous call has settled.
 */
export type NextPiece = () => Promise<Uint8Array | null>;

/** A UDP socket that sends to one address. */
export interface DatagramSocket {
  send(datagram: Uint8Array): void;
  /**
   * `isFromTarget` is false for a datagram from another address or port. It may be the response of a device
   * with several addresses, or have nothing to do with the request.
   */
  onDatagram(listener: (datagram: Uint8Array, isFromTarget: boolean) => void): void;
  /** Aborts when the exchange has ended, for whatever reason. */
  readonly closed: LightAbortSignal;
}

export type DatagramExchange<Result> = (socket: DatagramSocket) => Promise<Result>;

/** Opens connections only to test them. Expected failures reject with a NetworkError. */
export interface Dialer {
  /**
   * Connects, does the TLS handshake if `tls` is given, and closes. With `needsCertificate` it connects
   * twice, because a server can have both an RSA and an ECDSA certificate, and returns the certificate that
   * expires first.
   */
  tcp(
    request: TcpRequest,
  ): Promise<{ readonly certificate: CertificateFacts | null; readonly isMysql?: true }>;
  /**
   * Connects, sends `send` if there is one, lets `read` read the answer, and closes. `read` may return a text to
   * send before that.
   */
  talk(
    request: DialRequest & { readonly send?: Uint8Array | undefined },
    read: (next: NextPiece) => Promise<string | undefined>,
  ): Promise<void>;
  /** Sends a datagram, by default an empty one, and waits for a response; false if none arrives. */
  udp(request: Omit<DialRequest, 'tls'> & { readonly send?: Uint8Array | undefined }): Promise<boolean>;
  /**
   * Runs `exchange` on each IP address that the request's host resolves to, until one attempt succeeds. An
   * exchange is aborted if the port is closed or the timeout expires.
   */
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
  /** Sends a PING frame and returns the round-trip time in milliseconds. */
  ping(request: DialRequest): Promise<number>;
  /** Sends one POST request. */
  post(request: Http2Request): Promise<Http2Response>;
}

export type RecordType = 'A' | 'AAAA' | 'CNAME' | 'MX' | 'NS' | 'PTR' | 'SRV' | 'TXT';

/** DNS queries. Expected failures reject with a NetworkError. */
export interface Resolver {
  /**
   * Looks up `name` and returns each record as text (`10 mail.example.test` for MX). If `server` is null, the
   * host's name servers are asked.
   */
  resolve(
    name: string,
    type: RecordType,
    options: {
      readonly server: Endpoint | null;
      /** Asks only the name servers with an address of this version. Default: all. */
      readonly ipVersion?: IpVersion | undefined;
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
  /**
   * Start time of the process, in clock ticks since boot. Together with the pid, it identifies a process
   * uniquely.
   */
  readonly startTicks: number;
  readonly parentPid: number;
  /** Program name, at most 15 bytes. */
  readonly name: string;
  /**
   * Program and arguments; empty for kernel threads and zombies, and if they could never be read because the
   * process hangs.
   */
  readonly argv: readonly string[];
}

export interface RunningProcess extends ProcessFacts {
  /**
   * Path of the program file, with symbolic links resolved, even if the file was replaced after the start.
   * Null if the agent may not read the path.
   */
  readonly executable: string | null;
  /** Working directory of the process, or null if the agent may not read it. */
  readonly folder: string | null;
}

/** A TCP socket or a Unix socket that listens. */
export interface Listener {
  /** The port, such as `5432`, or the path of a Unix socket. Several sockets can have the same name. */
  readonly name: string;
  /** Tells the socket from all others. */
  readonly inode: string;
  /** The number of connections that the program has not accepted yet. */
  readonly waiting: number;
  /** The user who has opened a TCP socket. */
  readonly uid?: number;
}

/** A file system that is mounted on this host. */
export interface HostMount {
  /** The mount point, such as `/data`. */
  readonly path: string;
  /** The type of the file system, such as `ext4`, `nfs4` or `fuse.sshfs`. */
  readonly type: string;
  /** What is mounted, such as `/dev/sdb1` or `nas:/export`. */
  readonly source: string;
  /** Device number as `MAJOR:MINOR`. All mounts of one file system share it. */
  readonly device: string;
  /**
   * The folder of the file system that is mounted. It is `/`, except for bind mounts and Btrfs subvolumes.
   */
  readonly root: string;
  /** The options of the file system, as opposed to those of the mount. Examples: `ro`, `subvolid=256`. */
  readonly fileSystemOptions: readonly string[];
  /** Whether the type of the file system is always read-only, as for a snap or a DVD. */
  readonly isImage: boolean;
  /**
   * Whether the host cannot write to this mount. False if the mount is writable for the host, and only the
   * agent's systemd sandbox has made it read-only.
   */
  readonly isReadOnly: boolean;
  /**
   * Whether the file system is read-only although the mount is not. The kernel does that after a disk error.
   */
  readonly isReadOnlyAfterError: boolean;
}

/** The size of a file system, as `df` shows it. */
export interface DiskSpace {
  /** The measured path, with all symbolic links resolved. */
  readonly real: string;
  readonly totalBytes: number;
  readonly freeBytes: number;
  /** Total number of inodes, or 0 if the file system does not report inodes. */
  readonly totalInodes: number;
  readonly freeInodes: number;
}

/** A line of /etc/fstab. */
export interface FstabEntry {
  /** The mount point, without a slash at its end. */
  readonly path: string;
  readonly type: string;
  /** What is to be mounted, such as `UUID=…` or `nas:/export`. */
  readonly source: string;
  /** The mount options, such as `ro` and `noauto`. */
  readonly options: readonly string[];
}

/** What is mounted on this host, and what should be. */
export interface MountTable {
  /**
   * One entry for each mount point. A mount that is covered by another mount at the same path is left out.
   */
  readonly mounts: readonly HostMount[];
  /**
   * The lines of /etc/fstab that have a mount point, which excludes swap. Lines with `noauto` are included.
   */
  readonly fstab: readonly FstabEntry[];
  /** True if these are the mounts of the host at `host_root`. */
  readonly isOfHostRoot?: boolean;
  /** True in a system container. The arrays and pools that the kernel shows belong to its host. */
  readonly isOfContainer?: boolean;
}

export interface HostMemory {
  readonly totalBytes: number;
  readonly availableBytes: number;
  /** Why the memory of a system container cannot be seen. The numbers must not be judged then. */
  readonly unknownReason?: string;
  /** True if a system container shows no limit, so that the numbers are those of its host. */
  readonly isOfOuterHost?: boolean;
  /**
   * How many processes the kernel has killed for lack of memory since the boot. Missing in a container, which sees the
   * count of its host, and on a Kubernetes node, which kills pods at their limits as a matter of course.
   */
  readonly oomKills?: number;
}

/**
 * What a check remembers from its earlier runs. It survives restarts of the agent and changes of the
 * definition, and ends when the check is removed. The values must be JSON, and the code that adds keys must
 * limit their number.
 */
export type CheckMemory = Map<string, unknown>;

/**
 * Facts about this host. Failures reject with a Node.js error that has a `code`. The methods that take a path
 * wait for its file system until `signal` fires, and then reject with a `FileSystemHangError`.
 */
export interface HostFacts {
  /** Returns a text that differs in each boot, or '' if the system has none. */
  bootId(): Promise<string>;
  /**
   * Lists the mounts as the host sees them, even if the agent runs in the sandbox of a systemd service. It
   * does not access the mounted file systems, so it also returns while one of them hangs. Both lists are
   * empty on systems without /proc and /etc/fstab.
   */
  mounts(): Promise<MountTable>;
  /**
   * Returns the space and inodes of the file system that holds the path. Rejects if `stat` fails for the
   * path.
   */
  disk(path: string, signal?: LightAbortSignal): Promise<DiskSpace>;
  /** Reads a file below /proc or /sys. Returns '' if the file is missing or not readable. */
  kernelFile(path: string): Promise<string>;
  /**
   * Lists the folders and links in a folder below /proc or /sys. Empty if that folder is missing or not
   * readable.
   */
  kernelFolders(path: string): Promise<readonly string[]>;
  /** Lists the listening sockets of the host, without those in the networks of containers. */
  listeners(): Promise<readonly Listener[]>;
  /** Lists the sockets of the host that listen at this TCP port, at any address. */
  listenersAt(port: number): Promise<readonly Listener[]>;
  /** Returns, by port, a text for each TCP connection that is not accepted yet. Slow with many connections. */
  waitingClients(): Promise<ReadonlyMap<string, readonly string[]>>;
  memory(): Promise<HostMemory>;
  /**
   * Returns the load averages of the host and its number of CPUs, including those that the agent may not use.
   */
  load(): Promise<{
    readonly averages: readonly [one: number, five: number, fifteen: number];
    readonly cpus: number;
  }>;
  file(path: string, signal?: LightAbortSignal): Promise<FileFacts>;
  /** Returns the SHA-256 hash of a file's content. */
  sha256(path: string, signal?: LightAbortSignal): Promise<string>;
  /**
   * Returns the first line of a file, without the newline and cut to 256 bytes. Rejects if the file cannot be
   * read.
   */
  firstLine(path: string, signal?: LightAbortSignal): Promise<string>;
  /** False if the path, or a symbolic link in it, leads to a file system that may hang, such as NFS. */
  isDirectlyAccessible(path: string, signal?: LightAbortSignal): Promise<boolean>;
  /**
   * Lists the running processes. If `/proc` is mounted with `hidepid`, the processes of other users are
   * missing, including process 1.
   */
  processes(): Promise<readonly RunningProcess[]>;
  /**
   * Looks up a user; null if there is no such user. `group` does the same for groups. A numeric name is taken
   * as the id.
   */
  user(name: string): Promise<{
    readonly uid: number;
    readonly gid: number;
    readonly home: string;
    readonly groups?: readonly number[];
  } | null>;
  group(name: string): Promise<number | null>;
}

/**
 * The agent's control group (cgroup v2). Scripts cannot escape from it, because they lack the rights to do
 * so.
 */
export interface ControlGroup {
  /**
   * Moves this process into the control group, so that all processes that it starts afterwards belong to the
   * group too. Returns false if that is not possible.
   */
  enter(): Promise<boolean>;
  /**
   * Returns the pids of all processes in the control group, except this process. Before `enter`, these are
   * the processes left over from the agent's previous run.
   */
  members(): Promise<ReadonlySet<number>>;
  /** Moves this process back to its original control group and removes the group. */
  leave(): Promise<void>;
}

/** A process that was started by a run of a script. */
export interface ScriptProcess extends ProcessFacts {
  /**
   * Value of the environment variable that identifies the script run that started the process. Null if the
   * process has removed the variable.
   */
  readonly run: string | null;
}

export interface ScriptProcesses {
  /**
   * Finds the processes that have an environment entry (`NAME=value`) starting with `prefix`. Also returns
   * the processes in `members` (the pids in the agent's control group) that have no such entry.
   */
  find(prefix: string, members: ReadonlySet<number>): Promise<readonly ScriptProcess[]>;
  /** Sends SIGKILL. False when the process has ended, or may not be killed by this user. */
  kill(process: ProcessFacts): boolean;
}
