/**
 * Accesses the paths that check definitions name, without letting a file system that hangs stop the agent.
 *
 * A system call on a dead NFS server cannot be cancelled. In the agent's process it would occupy one of
 * Node's four file threads for good, and keep the process from exiting. So the agent itself accesses only
 * file systems in memory, and the two that it cannot run without anyway: the root file system and the file
 * system that holds Node.js. Every other path is accessed by a short-lived child process, such as `stat`,
 * which the agent can abandon.
 */
import { spawn } from 'node:child_process';
import fs, { type Stats } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { posix } from 'node:path';
import { getSystemErrorMap, promisify } from 'node:util';
import { FileSystemHangError } from '../../proto/runtime/check-host.ts';
import type { LightAbortSignal } from '../../proto/runtime/tasks/light-abort.ts';
import { sharePending } from '../../proto/runtime/tasks/share-pending.ts';
import { contains, innermost } from '../mount-points.ts';
import { defaultPath } from '../script/verify-program.ts';
import { type Mount, mountsBelow, ownMounts } from './mounts.ts';

/**
 * An operation on a file, such as reading it, in two versions: one for the agent's own process, and one for a
 * child process in case the file system may hang. Both versions receive the path with all symbolic links
 * resolved.
 */
export interface PathOperation<Result> {
  /**
   * Gets the result in the agent's process. `stats` was read while the path was resolved. `real` is the path
   * without the `root` of `accessPath`, as `parse` also receives it.
   */
  direct(path: string, stats: Stats, real: string): Promise<Result>;
  /**
   * The program and arguments that get the result in a child process. The path is added as the last argument.
   */
  readonly command: readonly string[];
  parse(output: Buffer, path: string): Result;
}

const memoryTypes = /^(?:tmpfs|ramfs|devtmpfs|proc|sysfs)$/;
/** Maximum number of symbolic links in one path, as in Linux. */
const linksMax = 40;
/** Maximum number of child processes on one mount, including those that hang and cannot be killed. */
const childrenPerMountMax = 8;
const outputBytesMax = 16 * 1024 * 1024;
const defaultWaitMs = 60_000;

// The functions of `node:fs` with callbacks take less CPU time than those of `node:fs/promises`.
const lstat = promisify(fs.lstat);
const readlink = promisify(fs.readlink);
const open = promisify(fs.open);
const read = promisify(fs.read);
const close = promisify(fs.close);

/** A file, folder or symbolic link. */
interface Entry {
  readonly stats: Stats;
  /** The target of a symbolic link; otherwise null. */
  readonly target: string | null;
}

/** Checks that start together share the calls for the folders that their paths have in common. */
const readEntry = sharePending(async (path): Promise<Entry> => {
  const stats = await lstat(path);
  return { stats, target: stats.isSymbolicLink() ? await readlink(path) : null };
});

/** What one check run has found out about the file systems. */
interface Seen {
  /** See `accessPath`. The paths in the other fields do not include it. */
  readonly root: string;
  readonly mounts: readonly Mount[];
  /** Keyed by absolute path. */
  readonly entries: Map<string, Entry>;
}

/**
 * Lets a check run read the list of mounts and each folder only once. A host can have thousands of mounts,
 * and the paths that a script needs pass through the same folders many times. The key is the abort signal,
 * which all calls of one run share. The next run has another signal, and reads everything again.
 */
const seenBySignal = new WeakMap<LightAbortSignal, Seen>();

async function seenBy(signal: LightAbortSignal | undefined, root: string): Promise<Seen> {
  const known = signal && seenBySignal.get(signal);
  if (known?.root === root) return known;
  const seen = { root, mounts: mountsBelow(root, await ownMounts()), entries: new Map() };
  if (signal) seenBySignal.set(signal, seen);
  return seen;
}

/**
 * Runs `operation` on `path`. Rejects with a Node.js error that has a `code`, or with a `FileSystemHangError`
 * if `signal` fires while a child process waits for the file system. Without a signal, it waits for a minute.
 * Calls with the same signal may not notice changes to the links and folders that an earlier call has read,
 * so use a signal for one run only.
 *
 * With a `root` such as `/host`, that folder counts as `/`: for `path`, for absolute links, and in errors.
 */
export async function accessPath<Result>(
  path: string,
  operation: PathOperation<Result>,
  signal?: LightAbortSignal,
  root = '',
): Promise<Result> {
  try {
    return await resolveAndRun(path, operation, await seenBy(signal, root), signal);
  } catch (error) {
    const { code, message, path: failed } = error as NodeJS.ErrnoException;
    if (root === '' || failed === undefined || !contains(root, failed)) throw error;
    const real = failed.slice(root.length) || '/';
    throw Object.assign(new Error(message.split(failed).join(real)), { code, path: real });
  }
}

async function resolveAndRun<Result>(
  path: string,
  operation: PathOperation<Result>,
  seen: Seen,
  signal: LightAbortSignal | undefined,
): Promise<Result> {
  let rest = path;
  for (let links = 0; links <= linksMax; links++) {
    const { resolved, unresolved } = await resolveDirectly(rest, seen);
    if (unresolved === null) {
      const { stats } = seen.entries.get(resolved) ?? (await readEntry(seen.root + resolved));
      return operation.direct(seen.root + resolved, stats, resolved);
    }
    const steps = unresolved.map((_, at) => posix.join(resolved, ...unresolved.slice(0, at + 1)));
    const { step, output } = await runChild(
      steps,
      operation.command,
      seen,
      signal ?? AbortSignal.timeout(defaultWaitMs),
    );
    // The child may have waited for many seconds. A script must not be verified with links and permissions
    // from before that wait.
    seen.entries.clear();
    if (step === steps.length) return operation.parse(output, steps.at(-1)!);
    rest = follow(steps[step]!, output.toString().replace(/\n$/, ''), unresolved.slice(step + 1));
  }
  throw tooManyLinks(path);
}

/**
 * Whether the agent's own process may access `path` without the risk of hanging. False if the path, or a
 * symbolic link in it, leads to a file system that may hang, such as NFS. See `accessPath` for `signal`.
 */
export async function isDirectlyAccessible(
  path: string,
  signal?: LightAbortSignal,
  root = '',
): Promise<boolean> {
  const seen = await seenBy(signal, root);
  // An error such as a missing file counts as accessible, because the file system has responded.
  const { unresolved } = await resolveDirectly(path, seen).catch(() => ({ unresolved: null }));
  return unresolved === null;
}

/** Reads a text file. See `accessPath` for the errors. */
export function readTextFile(path: string, signal?: LightAbortSignal, root = ''): Promise<string> {
  // Follow the links again. A run reads its certificates again after a redirect, and Kubernetes renews a
  // certificate by changing a link and deleting the old folder.
  if (signal) seenBySignal.get(signal)?.entries.clear();
  return accessPath(
    path,
    { direct: (real) => readFile(real, 'utf8'), command: ['cat'], parse: String },
    signal,
    root,
  );
}

/**
 * Number of bytes to read for the first line of a script. This covers the longest `#!` line that the kernel
 * accepts.
 */
const firstLineBytesMax = 256;

/** Reads the first line of a file, without the newline. */
export const firstLine = {
  direct: sharePending(async (path): Promise<string> => {
    const file = await open(path, 'r');
    try {
      const { buffer, bytesRead } = await read(
        file,
        Buffer.allocUnsafe(firstLineBytesMax),
        0,
        firstLineBytesMax,
        0,
      );
      return firstLine.parse(buffer.subarray(0, bytesRead));
    } finally {
      await close(file);
    }
  }),
  command: ['head', '-c', `${firstLineBytesMax}`],
  parse: (output: Buffer) => output.toString('latin1').split('\n', 1)[0]!,
} satisfies PathOperation<string>;

/**
 * Resolves the symbolic links of a path for as long as it stays on file systems that the agent may access
 * itself. `unresolved` has the remaining parts of the path, or is null if the whole path was resolved.
 */
async function resolveDirectly(
  path: string,
  seen: Seen,
  links = 0,
): Promise<{ resolved: string; unresolved: string[] | null }> {
  if (links > linksMax) throw tooManyLinks(path);
  const { mounts, entries } = seen;
  const mayHang = mountPointsThatMayHang(mounts);
  const parts = (posix.isAbsolute(path) ? path : `${process.cwd()}/${path}`).split('/').filter(Boolean);
  let resolved = '/';
  for (const [at, part] of parts.entries()) {
    const next = posix.join(resolved, part);
    const entry = mayHang.has(next) ? null : (entries.get(next) ?? (await readEntry(seen.root + next)));
    // Leave the rest of the path to a child process if the next part is on a file system that may hang, or is
    // a named pipe. Opening a named pipe blocks until another process writes to it.
    if (entry === null || (entry.stats.isFIFO() && mounts.length > 0))
      return { resolved, unresolved: parts.slice(at) };
    entries.set(next, entry);
    if (entry.target !== null)
      return resolveDirectly(follow(next, entry.target, parts.slice(at + 1)), seen, links + 1);
    resolved = next;
  }
  return { resolved, unresolved: null };
}

/** The results of `mountPointsThatMayHang`. `ownMounts` returns the same list until a mount changes. */
const mountPointsByList = new WeakMap<readonly Mount[], ReadonlySet<string>>();

/** Returns the mount points of the file systems that the agent must not access itself. */
function mountPointsThatMayHang(mounts: readonly Mount[]): ReadonlySet<string> {
  const known = mountPointsByList.get(mounts);
  if (known !== undefined) return known;
  const ownDevices = ['/', process.execPath].map((own) => innermost(mounts, own)?.device);
  const others = mounts.filter(({ type, device }) => !memoryTypes.test(type) && !ownDevices.includes(device));
  const paths = new Set(others.map(({ path }) => path));
  mountPointsByList.set(mounts, paths);
  return paths;
}

/**
 * Replaces a link with its target. The result is not normalized, because `..` after another link would change
 * its meaning.
 */
function follow(link: string, target: string, rest: readonly string[]): string {
  return [posix.isAbsolute(target) ? target : `${posix.dirname(link)}/${target}`, ...rest].join('/');
}

/**
 * The shell script with which a child process accesses a path that may hang. Its arguments are each folder on
 * the way to the path, the path itself, `--` and a command.
 *
 * The script prints a dot for each of these paths that is not a symbolic link, so that the agent can tell on
 * which mount the child hangs. Then it prints a colon, followed by the target of the first link or, if there
 * is no link, by the output of the command.
 *
 * As in the agent's own process, the access fails if the path does not answer `stat`. The command alone may
 * not notice that: XFS answers `statfs` normally after it has shut down.
 */
const childScript = `
while [ "$1" != -- ]; do
  if [ -L "$1" ]; then printf :; exec readlink "$1"; fi
  [ "$2" != -- ] || [ -e "$1" ] || stat "$1" >/dev/null || exit
  printf .; shift
done
shift; printf :; exec "$@"`;

interface Child {
  /**
   * The ids of the mounts on the way to the path. They change when an operator replaces a mount that hangs.
   */
  readonly mountIds: string;
  readonly command: string;
  isAbandoned: boolean;
  kill(): void;
}

/** All child processes that have not ended yet. */
const children = new Set<Child>();
/** Calls that wait for a child process to end before they may start their own. */
const waiting = new Set<() => void>();

process.once('exit', () => {
  for (const child of children) child.kill();
});

/**
 * Runs `childScript`. `step` in the result is the index of the first symbolic link in `steps`, or their
 * number if there is none.
 */
function runChild(
  steps: readonly string[],
  operation: readonly string[],
  { root, mounts }: Seen,
  signal: LightAbortSignal,
): Promise<{ step: number; output: Buffer }> {
  const path = steps.at(-1)!;
  const argv = [...operation, root + path];
  const command = argv.join(' ');
  const mountIds = mounts.flatMap((mount) => (contains(mount.path, path) ? mount.id : [])).join();
  return new Promise((resolve, reject) => {
    let child: Child | undefined;
    const chunks: Buffer[] = [];
    const stepsDone = () => /^\.*/.exec(Buffer.concat(chunks).toString('latin1', 0, steps.length))![0].length;
    const abandon = (error: Error) => {
      waiting.delete(tryToStart);
      child?.kill();
      reject(error);
    };
    const onAbort = () => {
      const mount = innermost(mounts, (child && steps[stepsDone()]) ?? path);
      abandon(new FileSystemHangError(mount));
    };
    const tryToStart = () => {
      const others = [...children].filter((other) => other.mountIds === mountIds);
      // Do not start another process while an earlier process with the same command still hangs. The new
      // process would hang too, and on some file systems a waiting process cannot be killed.
      const isStuck = others.some((other) => other.isAbandoned && other.command === command);
      if (isStuck || others.length >= childrenPerMountMax) return;
      waiting.delete(tryToStart);
      try {
        start();
      } catch (error) {
        reject(error);
      }
    };
    const start = () => {
      const paths = steps.map((step) => root + step);
      const shell = spawn('/bin/sh', ['-c', childScript, 'sh', ...paths, '--', ...argv], {
        cwd: '/',
        // The agent's own PATH comes last, because its folders may hang too.
        env: { PATH: `${defaultPath}:${process.env.PATH ?? ''}`, LC_ALL: 'C' },
        stdio: ['ignore', 'pipe', 'pipe'],
      });
      shell.on('error', reject);
      if (shell.pid === undefined) return;
      const started: Child = {
        mountIds,
        command,
        isAbandoned: false,
        kill() {
          started.isAbandoned = true;
          shell.kill('SIGKILL');
          // Let the agent exit even if this process never does.
          shell.unref();
          shell.stdout.destroy();
          shell.stderr.destroy();
        },
      };
      child = started;
      children.add(started);
      let bytes = 0;
      let errors = '';
      shell.stdout.on('data', (chunk: Buffer) => {
        chunks.push(chunk);
        bytes += chunk.length;
        if (bytes > outputBytesMax) abandon(systemError('file too large', path));
      });
      shell.stderr.on('data', (chunk: Buffer) => {
        errors += chunk;
      });
      shell.on('close', (exitCode, killedBy) => {
        signal.removeEventListener('abort', onAbort);
        children.delete(started);
        for (const retry of [...waiting]) retry();
        const step = stepsDone();
        if (exitCode === 0) resolve({ step, output: Buffer.concat(chunks).subarray(step + 1) });
        else
          reject(childError(errors.trim() || `${command} ended with ${killedBy ?? exitCode}`, root + path));
      });
    };
    if (signal.aborted) return onAbort();
    signal.addEventListener('abort', onAbort, { once: true });
    waiting.add(tryToStart);
    tryToStart();
  });
}

/**
 * Converts a message such as `stat: cannot statx '/a': No such file or directory` to the error that Node.js
 * would throw.
 */
function childError(message: string, path: string): Error {
  const error = systemError(message.split(': ').at(-1)!.toLowerCase(), path);
  return error.code === undefined ? Object.assign(new Error(message), { path }) : error;
}

function systemError(description: string, path: string): NodeJS.ErrnoException {
  const [code] = [...getSystemErrorMap().values()].find(([, text]) => text === description) ?? [];
  return Object.assign(new Error(`${code}: ${description}, '${path}'`), { code, path });
}

function tooManyLinks(path: string): Error {
  return systemError('too many symbolic links encountered', path);
}
