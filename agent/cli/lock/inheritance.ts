/**
 * Lets the command of `rollcall lock` inherit what it would inherit from its caller under `flock`. Node.js is in the
 * way: at its start it resets ignored signals, raises the limit of open files, and marks inherited file descriptors
 * so that child processes do not get them. The launcher script (`agent/package/rollcall`) therefore describes the
 * caller's state in the variable `ROLLCALL_CALLER` before it starts Node.js. All of this needs `/proc`.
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
   * Entries `NAME=VALUE` of the caller's environment that `/bin/sh` has removed. Debian's dash removes those whose
   * name is not valid in a shell, such as `log.level` and the exported functions of bash.
   */
  readonly removedVariables: readonly string[];
}

/** Finds what the caller has passed to this process. Call it before this process opens files or connections. */
export function readInheritance({ ROLLCALL_CALLER = '', ...env }: NodeJS.ProcessEnv): Inheritance {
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
 * Returns the open file descriptors above 2, without those of the event loops of Node.js. An event loop has anonymous
 * inodes, such as that of epoll, and pipes of which this process holds both ends.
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
  // The shell would remove these variables again, so `env` sets them after it. `env -S` reads each entry from a
  // temporary variable, because the values may be secrets and every user can read the arguments of a process.
  const temporary = removedVariables.map((entry, index) => [`ROLLCALL_CALLER_${index}`, entry] as const);
  const words = [
    ...temporary.map(([name]) => `-u ${name}`),
    '--',
    ...temporary.map(([name]) => `\${${name}}`),
  ];
  // `env` would take a program with `=` in its path for another variable. `nice -n 0` only starts the program.
  const command = argv[0]!.includes('=') ? ['nice', '-n', '0', ...argv] : argv;
  return {
    argv: [...shell, '/usr/bin/env', '-S', words.join(' '), ...command],
    env: { ...env, ...Object.fromEntries(temporary) },
    stdio,
  };
}
