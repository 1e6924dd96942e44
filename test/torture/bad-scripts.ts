/**
 * Scripts that misbehave in different ways. `sleep` is a unique duration, by which their processes are found.
 */
import type { ResultStatus } from '../../checks/status-machine.ts';
import { inOwnSession } from '../checks/real-host.ts';

export interface BadScript {
  readonly name: string;
  readonly script: (sleep: string) => string;
  readonly status: ResultStatus;
  readonly output: RegExp;
  /** The script runs until its timeout. */
  readonly hangs?: true;
  /** Keys of the definition. */
  readonly keys?: object;
}

const timedOut = /^Timed out \(1s\) running check/;

export const badScripts: readonly BadScript[] = [
  {
    // Limited to 200 processes, because other programs use this machine. The limit does not apply to root.
    name: 'a fork bomb',
    script: (sleep) =>
      `ulimit -p 200 2>/dev/null || ulimit -u 200; bomb() { sleep ${sleep} & bomb | bomb & }; bomb; wait`,
    status: 'critical',
    output: timedOut,
    hangs: true,
    keys: process.getuid?.() === 0 ? { user: 'nobody' } : {},
  },
  {
    name: 'a daemon that it leaves behind',
    script: (sleep) => `(sh -c 'sleep ${sleep} & exit' &) ; sleep 0.05; echo done`,
    status: 'passing',
    output: /^done\n$/,
  },
  {
    name: 'a process that left the group with setsid',
    script: (sleep) => `${inOwnSession(`sleep ${sleep}`)}; echo done`,
    status: 'passing',
    output: /^done\n$/,
  },
  {
    name: 'a process that left the group and ignores signals',
    script: (sleep) =>
      `trap '' HUP INT TERM; ${inOwnSession(`sleep ${sleep} >/dev/null 2>&1 </dev/null`)}; exit 1`,
    status: 'critical',
    output: /^$/,
  },
  {
    name: 'endless output',
    script: () => 'yes the same line over and over',
    status: 'critical',
    output: /^Timed out[\s\S]+the same line[\s\S]+\.\.\. cut \d+ of \d+ bytes \.\.\.\n[\s\S]+the same line/,
    hangs: true,
  },
  {
    name: 'endless output without a newline',
    script: () => 'tr "\\0" z </dev/zero',
    status: 'critical',
    output: /^Timed out[\s\S]+z{100}\n\.\.\. cut \d+/,
    hangs: true,
  },
  {
    name: 'output that is not UTF-8',
    script: () => "printf 'caf\\351 \\377\\376\\000 end'; exit 2",
    status: 'critical',
    output: /^caf\ufffd \ufffd\ufffd\0 end$/,
  },
  {
    name: 'a trap that ignores SIGTERM',
    script: (sleep) => `trap '' TERM INT HUP; echo ignoring; while :; do sleep ${sleep}; done`,
    status: 'critical',
    output: /^Timed out \(1s\) running check\n\nignoring\n$/,
    hangs: true,
  },
  {
    name: 'a SIGSTOP to itself',
    script: () => 'kill -STOP $$; echo never',
    status: 'critical',
    output: timedOut,
    hangs: true,
  },
  {
    name: 'a stopped child process that has the output open',
    script: (sleep) => `sleep ${sleep} & kill -STOP $!; echo done`,
    status: 'passing',
    output: /^done\n$/,
  },
  {
    name: 'a closed output, which continues to run',
    script: (sleep) => `exec >&- 2>&-; sleep ${sleep}`,
    status: 'critical',
    output: timedOut,
    hangs: true,
  },
  {
    name: 'a deleted working directory',
    script: () => 'd=$(mktemp -d); cd "$d"; rmdir "$d"; pwd -P >/dev/null 2>&1; echo gone',
    status: 'passing',
    output: /gone\n$/,
  },
  {
    name: 'more memory than its limit',
    script: () => 'x=$(head -c 200000000 /dev/zero | tr "\\0" x); echo done',
    status: 'critical',
    output: /./,
    keys: { limits: { memory: '64MiB' } },
  },
  {
    name: 'more open files than its limit',
    script: () =>
      'i=3; while [ $i -lt 9 ]; do eval "exec $i</dev/null" || exit 2; i=$((i+1)); done; echo done',
    status: 'critical',
    output: /./,
    keys: { limits: { open_files: 6 } },
  },
  {
    name: 'a SIGKILL to its own group',
    script: () => 'kill -9 0',
    status: 'critical',
    output: /^Killed by SIGKILL$/,
  },
];
