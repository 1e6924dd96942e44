/**
 * Interfaces to the operating system. All code that the simulator runs receives them through its
 * constructors. Production passes the real host (`agent/run/daemon/real-host.ts`). The simulator passes
 * virtual time, a seeded network, and a disk that loses unsynced writes.
 */
import type { LightAbortSignal } from './tasks/light-abort.ts';

/** A pending timer. Cancelling it twice, or after it fired, has no effect. */
export interface Timer {
  cancel(): void;
}

/**
 * Clocks and timers. Use `nowMs` for durations and timeouts, and `wallMs` only for times that people read.
 */
export interface Clock {
  /** Monotonic time in milliseconds, with fractions. */
  nowMs(): number;
  /** Unix time in milliseconds. It may jump, so it must not decide about order or timeouts. */
  wallMs(): number;
  /**
   * Runs the callback once, after `delayMs` (>= 0). The callback never runs synchronously within this call.
   */
  after(delayMs: number, run: () => void): Timer;
}

/** The only source of randomness, so that a seed reproduces a run. */
export interface Random {
  /** A float in [0, 1). */
  unit(): number;
  /** `length` random bytes (nonces, ids). */
  bytes(length: number): Uint8Array;
}

/** Address of the other side of a datagram or stream. IPv6 addresses have no brackets (`::1`). */
export interface Endpoint {
  /** IP address as text, as `node:net` prints it. */
  readonly host: string;
  readonly port: number;
}

/** Sends a datagram. Loss is not reported. */
export type Send = (to: Endpoint, packet: Uint8Array) => void;

/**
 * A file system. Paths are absolute or relative to the process and use `/`. Expected failures reject with a
 * Node.js error that has a `code` (`ENOSPC`, `EIO`, `EACCES` …).
 */
export interface Disk {
  /** Opens a file for reading and writing. With `create`, a missing file is created. */
  open(path: string, options?: OpenOptions): Promise<DiskFile>;
  /** Sorted names of the entries of a folder; `[]` if the folder does not exist. */
  list(folder: string): Promise<string[]>;
  /** Content of a file, or `undefined` if it does not exist. */
  readFile(path: string): Promise<Uint8Array | undefined>;
  /** Creates the folder and its parents. No error if it exists. */
  makeFolder(folder: string): Promise<void>;
  /**
   * Renames a file. This is atomic within a file system, but durable only after `syncFolder` of the parent
   * folder.
   */
  rename(from: string, to: string): Promise<void>;
  /** Removes a file. No error if it does not exist. Durable only after `syncFolder` of the parent. */
  remove(path: string): Promise<void>;
  /** Makes creations, renames and removals in this folder durable. */
  syncFolder(folder: string): Promise<void>;
  /**
   * Returns the free and total space of the file system that holds the folder. Optional: implementations
   * without a size limit leave this method out.
   */
  space?(folder: string): Promise<DiskSpace>;
  /**
   * Waits for the write `writing`, but resolves early if the disk hangs. The write then continues when the
   * disk responds again. Use this method only for data that the agent can afford to lose, and so never for
   * Raft. Disks that cannot hang need not implement it.
   */
  unlessHanging?(writing: Promise<void>): Promise<void>;
}

export interface DiskSpace {
  /** Free space in bytes, excluding the blocks that are reserved for root. */
  readonly freeBytes: number;
  readonly totalBytes: number;
}

export interface OpenOptions {
  readonly create?: boolean;
  /** Makes `create` fail with EEXIST if the file already exists. */
  readonly exclusive?: boolean;
  /** Permissions of a newly created file, regardless of the umask. Default: 0o600. */
  readonly mode?: number;
  /**
   * Makes each `write` durable by the time it resolves. This takes one device operation, whereas `write`
   * followed by `sync` takes two.
   */
  readonly durable?: boolean;
}

/** An open file. Reads and writes take an explicit position. */
export interface DiskFile {
  /** Current size in bytes. */
  size(): Promise<number>;
  /** Reads up to `length` bytes from `position`; fewer only at the end of the file. */
  read(position: number, length: number): Promise<Uint8Array>;
  /**
   * Writes all bytes or rejects. Durable after `sync`, or immediately if the file was opened as `durable`.
   */
  write(position: number, bytes: Uint8Array): Promise<void>;
  /** Truncates or extends the file (with zeros) to `length` bytes. */
  truncate(length: number): Promise<void>;
  /** Extends the file with allocated zeros, so that later writes change no metadata. */
  preallocate(length: number): Promise<void>;
  /**
   * Flushes the file to disk with fdatasync. Do not retry after a failure, because the kernel may have
   * dropped the data (docs/internals/raft.md, Durability).
   */
  sync(): Promise<void>;
  close(): Promise<void>;
}

/**
 * Result of running a child process. If the process was stopped for several reasons, the first reason is
 * reported.
 */
export interface SpawnResult {
  /** Exit code; null if a signal ended the process or it did not start. */
  readonly exitCode: number | null;
  readonly signal: string | null;
  /** Error code if the process could not be started (`ENOENT`, `EACCES` …). */
  readonly startError?: string;
  readonly timedOut: boolean;
  /** Run time in milliseconds. */
  readonly durationMs: number;
  /** stdout and stderr in order of arrival, truncated to the limit of the request. */
  readonly output: Uint8Array;
  /** With `separatesStreams`: stdout alone, truncated in the same way. */
  readonly stdout?: Uint8Array;
  /**
   * Total number of bytes that the process wrote; larger than `output.length` if the output was truncated.
   */
  readonly outputBytes: number;
  /** True if, when the process ended, one of its children was still running or kept its output open. */
  readonly leftProcesses?: boolean;
}

/** Resource limits of a process and its children; null: no limit. */
export interface SpawnLimits {
  /** Maximum size of the address space, in bytes. */
  readonly memoryBytes: number | null;
  readonly openFiles: number | null;
  /** Maximum size of a file that the process writes, in bytes. */
  readonly fileBytes: number | null;
  readonly cpuSeconds: number | null;
}

export interface SpawnRequest {
  readonly argv: readonly string[];
  readonly cwd?: string;
  readonly env: Readonly<Record<string, string>>;
  /** Text for standard input; default: none. */
  readonly input?: string;
  readonly timeoutMs: number;
  /** How long to wait after SIGTERM before sending SIGKILL, in milliseconds. */
  readonly killAfterMs: number;
  /** Maximum output to keep, in bytes. The start and the end are kept. */
  readonly outputBytesMax: number;
  /**
   * Gives stderr a pipe of its own, so that the result has `stdout`. What the program writes to both streams
   * at nearly the same time can then arrive in another order. Default: false.
   */
  readonly separatesStreams?: boolean;
  readonly uid?: number;
  readonly gid?: number;
  /** Supplementary groups, of which there is at least one. They need `uid`, `gid` and `setpriv`. */
  readonly groups?: readonly number[];
  readonly nice?: number;
  readonly limits?: SpawnLimits;
  /**
   * Whether rollcall itself has chosen the program, as with `systemctl` and `ping`, and not a user. Such a
   * program reads no `input` and starts no daemons, so it is run in a way that needs less memory. Default:
   * false.
   */
  readonly isSystemTool?: boolean;
  /**
   * Whether the program, its interpreter or `cwd` is on a file system that may hang, if the caller has just
   * examined these paths. By default the spawner examines them.
   */
  readonly mayHang?: boolean;
  /** Sends SIGINT to a system tool as soon as the output that is kept matches. Default: the tool runs to its end. */
  readonly stopAtOutput?: RegExp;
  /** AbortSignal that stops the process, in the same way as a timeout does. */
  readonly signal?: LightAbortSignal;
}

/** Runs a program in its own process group. The promise always resolves, whatever the program does. */
export interface Spawner {
  run(request: SpawnRequest): Promise<SpawnResult>;
  /** Ends the processes that the spawner keeps between runs. */
  stop?(): Promise<void>;
}

/** A folder whose files outlast the process, and need no sync. A boot may delete them. */
export interface RuntimeFolder {
  readonly disk: Disk;
  readonly path: string;
}

/** Handle for one value that `PersistedValues` keeps on disk. */
export interface StoredValue<T> {
  read(): T | undefined;
  /** Sets the value and writes it to disk in the background. */
  write(value: T): void;
  /** Writes the newest value at once. Resolves when it is on disk or could not be written. */
  saved(): Promise<void>;
}
