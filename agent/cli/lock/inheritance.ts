/**
 * Lets the command of `rollcall lock` or `rollcall cron-jobs run` inherit ignored signals, limits, file descriptors and environment
 * variables from the caller, as it would under `flock`.
 *
 * This needs extra work, because Node.js at its start resets ignored signals, raises the limit of open files,
 * and marks inherited file descriptors so that child processes do not get them. The launcher script
 * (`agent/package/rollcall`) therefore describes the caller's state in the variable `ROLLCALL_CALLER` before
 * it starts Node.js. All of this needs `/proc`.
 */
import { lstatSync, readdirSync, readlinkSync } from 'node:fs';

export interface Inheritance {
  /** Numbers of the signals that the caller ignores, such as 1 (SIGHUP) under `nohup`. */
  readonly ignoredSignals: readonly number[];
  /** The caller's soft limit of open files, as `ulimit -Sn` prints it. Null if it is unknown. */
  readonly openFilesMax: string | null;
  /** The caller's file descriptors above 2, such as 3 after `3>log`. */
  readonly descriptors: readonly number[];
  readonly env: NodeJS.ProcessEnv;
  /**
   * The caller's environment variables, as `NAME=VALUE`, that were lost because the launcher script runs in
   * `/bin/sh`. Debian's dash removes variables whose names are not valid in a shell, such as `log.level` and
   * the exported functions of bash.
   */
  readonly removedVariables: readonly string[];
}

/**
 * Reads the ignored signals, limits, file descriptors and environment that the caller has passed to this
 * process. Call this function before the process opens files or connections, which would look inherited too.
 */
export function readInheritance({
  ROLLCALL_CALLER = '',
  ROLLCALL_CALLER_NODE_OPTIONS,
  ...env
}: NodeJS.ProcessEnv): Inheritance {
  if (ROLLCALL_CALLER_NODE_OPTIONS) env.NODE_OPTIONS = ROLLCALL_CALLER_NODE_OPTIONS;
  const [, openFilesMax = null, mask = '0', variables = ''] =
    /^(\w+)\nSigIgn:\s*([\da-f]+)\n?(.*)$/s.exec(ROLLCALL_CALLER) ?? [];
  // In the mask, the lowest bit stands for signal 1. The C library reserves the signals 32 and 33 for itself.
  const ignoredSignals = Array.from({ length: 64 }, (_, bit) => bit + 1).filter(
    (signal) => (BigInt(`0x${mask}`) >> BigInt(signal - 1)) & 1n && signal !== 32 && signal !== 33,
  );
  const removedVariables = Buffer.from(variables, 'base64')
    .toString()
    .split('\0')
    .filter((entry) => entry.indexOf('=') > 0 && env[entry.split('=', 1)[0]!] === undefined);
  return { ignoredSignals, openFilesMax, descriptors: inheritedDescriptors(), env, removedVariables };
}

/**
 * Returns the file descriptors above 2 that this process has inherited. Leaves out the descriptors that
 * Node.js has opened for its event loops: anonymous inodes such as epoll, and pipes of which this process
 * holds both ends.
 */
function inheritedDescriptors(): number[] {
  const open = orNone(() => readdirSync('/proc/self/fd')).flatMap((name) => {
    const link = `/proc/self/fd/${name}`;
    // The mode of the link says whether the descriptor is for reading or for writing.
    return orNone(() => [{ number: Number(name), target: readlinkSync(link), mode: lstatSync(link).mode }]);
  });
  const isOfEventLoop = ({ target, mode }: (typeof open)[number]) =>
    target.startsWith('anon_inode:') ||
    (target.startsWith('pipe:') && open.some((other) => other.target === target && other.mode !== mode));
  return open.filter((each) => each.number > 2 && !isOfEventLoop(each)).map(({ number }) => number);
}

/** Returns an empty list if `read` throws, as it does without `/proc` or for a descriptor that was just closed. */
function orNone<Item>(read: () => Item[]): Item[] {
  try {
    return read();
  } catch {
    return [];
  }
}

export interface Invocation {
  readonly argv: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly stdio: Array<number | 'ignore'>;
}

/**
 * Returns how to spawn `argv` so that it inherits the caller's state. Node.js cannot set signals or limits for a child
 * process, so a shell sets them and then replaces itself with the command.
 */
export function invocationOf(argv: readonly string[], inheritance: Inheritance): Invocation {
  const { ignoredSignals, openFilesMax, descriptors, env, removedVariables } = inheritance;
  const stdio = Array.from({ length: Math.max(2, ...descriptors) + 1 }, (_, number) =>
    number <= 2 || descriptors.includes(number) ? number : ('ignore' as const),
  );
  if (openFilesMax === null) return { argv, env, stdio };
  const traps = ignoredSignals.map((signal) => `trap '' ${signal}; `).join('');
  const shell = ['/bin/sh', '-c', `${traps}ulimit -Sn ${openFilesMax}; exec "$@"`, 'rollcall'];
  if (removedVariables.length === 0) return { argv: [...shell, ...argv], env, stdio };
  // Restore the variables that `/bin/sh` has removed. The shell that starts the command would remove them
  // again, so `env` sets them after that shell. `env -S` reads each entry from a temporary variable instead
  // of from its arguments, because the values may be secrets and every user can read the arguments of a
  // process.
  const temporary = removedVariables.map((entry, index) => [`ROLLCALL_CALLER_${index}`, entry] as const);
  const words = [
    ...temporary.map(([name]) => `-u ${name}`),
    '--',
    ...temporary.map(([name]) => `\${${name}}`),
  ];
  // If the path of the program contains `=`, `env` would mistake it for a variable. Start such a program
  // through `nice -n 0`, which changes nothing else.
  const command = argv[0]!.includes('=') ? ['nice', '-n', '0', ...argv] : argv;
  return {
    argv: [...shell, '/usr/bin/env', '-S', words.join(' '), ...command],
    env: { ...env, ...Object.fromEntries(temporary) },
    stdio,
  };
}
