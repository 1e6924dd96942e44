/**
 * Reads the processes of this host from `/proc`. Such a read can block while the kernel has locked the process. The
 * files are therefore read one at a time, so that at most one thread is blocked.
 */
import { readFileSync, readlinkSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import type {
  ProcessFacts,
  RunningProcess,
  ScriptProcess,
  ScriptProcesses,
} from '../../../proto/check-host.ts';
import { sharePending } from '../../../proto/share-pending.ts';
import { unlessOutOfFiles } from '../../open-file-limits.ts';

export interface HostProcesses extends ScriptProcesses {
  list(): Promise<readonly RunningProcess[]>;
}

export function hostProcesses(): HostProcesses {
  const list = sharePending(listProcesses);
  const scans = new Map<string, ScriptProcessScan>();
  let last: Promise<unknown> = Promise.resolve();
  return {
    list: () => list(''),
    find: (prefix, members) => {
      const scan = scans.get(prefix) ?? new ScriptProcessScan(prefix);
      scans.set(prefix, scan);
      // A scan that runs out of file descriptors finds nothing. The next scan tries again.
      const found = last.then(() => scan.find(members)).catch(() => []);
      last = found;
      return found;
    },
    kill: killProcess,
  };
}

/**
 * Number of scans after which the environment of all processes is read again. The scans in between skip the pids of
 * processes that no script has started, but the kernel may have reused such a pid.
 */
const scansUntilFull = 10;

/**
 * Repeatedly scans for processes that scripts have started. Such a process has an environment variable whose name
 * begins with `prefix`, or is in the agent's cgroup. A process can only inherit the variable when it starts, so most
 * scans skip processes that were already seen without it. Direct children of the agent without the variable are
 * ignored: they are the agent's own helpers, such as the configuration reader, or scripts that end with their run.
 */
class ScriptProcessScan {
  readonly #prefix: string;
  #unrelated = new Set<number>();
  #scans = 0;

  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  async find(members: ReadonlySet<number>): Promise<readonly ScriptProcess[]> {
    const skipped = this.#scans++ % scansUntilFull === 0 ? new Set<number>() : this.#unrelated;
    this.#unrelated = new Set();
    const found: ScriptProcess[] = [];
    for (const pid of await processIds()) {
      if (pid === process.pid) continue;
      const isMember = members.has(pid);
      const run = skipped.has(pid) && !isMember ? null : this.#runIn(await readProcFile(pid, 'environ'));
      if (run === null && !isMember) {
        this.#unrelated.add(pid);
        continue;
      }
      const facts = await readFacts(pid);
      if (facts === null || (run === null && facts.parentPid === process.pid)) continue;
      found.push({ ...facts, run });
    }
    return found;
  }

  /** Returns the value of the environment entry that begins with the prefix, or null if there is no such entry. */
  #runIn(environ: string): string | null {
    const start = `\0${environ}`.indexOf(`\0${this.#prefix}`);
    if (start === -1) return null;
    const entry = environ.slice(start).split('\0', 1)[0]!;
    return entry.slice(entry.indexOf('=') + 1);
  }
}

async function listProcesses(): Promise<readonly RunningProcess[]> {
  const found: RunningProcess[] = [];
  for (const pid of await processIds()) {
    const facts = await readFacts(pid);
    if (facts === null) continue;
    const executable = readProcLink(pid, 'exe')?.replace(/ \(deleted\)$/, '') ?? null;
    found.push({ ...facts, executable, folder: readProcLink(pid, 'cwd') });
  }
  return found;
}

function killProcess({ pid, startTicks }: ProcessFacts): boolean {
  try {
    // Compare the start time first, because the kernel may have reused the process id since the scan.
    const stat = parseStat(readFileSync(`/proc/${pid}/stat`, 'latin1'));
    return stat.startTicks === startTicks && process.kill(pid, 'SIGKILL');
  } catch {
    return false;
  }
}

async function processIds(): Promise<number[]> {
  const names = await readdir('/proc').catch(unlessOutOfFiles([]));
  return names.filter((name) => /^\d+$/.test(name)).map(Number);
}

/**
 * Reads the name, parent, start time and arguments of a process. Returns null for zombies and for processes that have
 * ended.
 */
async function readFacts(pid: number): Promise<ProcessFacts | null> {
  const text = await readProcFile(pid, 'stat');
  if (text === '') return null;
  const { state, ...stat } = parseStat(text);
  if (state === 'Z' || state === 'X') return null;
  const argv = (await readProcFile(pid, 'cmdline')).split('\0').slice(0, -1);
  return { pid, ...stat, argv };
}

/**
 * Reads the executable or working directory of a process. Returns null for kernel threads, and if permission is denied.
 * The read is synchronous because, unlike the files in /proc, a link never blocks.
 */
function readProcLink(pid: number, link: 'exe' | 'cwd'): string | null {
  try {
    return readlinkSync(`/proc/${pid}/${link}`);
  } catch {
    return null;
  }
}

/** Reads a file in /proc/PID. Returns '' if the process has ended or permission is denied. */
function readProcFile(pid: number, file: string): Promise<string> {
  return readFile(`/proc/${pid}/${file}`, 'latin1').catch(unlessOutOfFiles(''));
}

/**
 * Parses /proc/PID/stat, see proc_pid_stat(5). The process name is in parentheses and may itself contain parentheses.
 */
function parseStat(text: string): { name: string; state: string; parentPid: number; startTicks: number } {
  const nameEnd = text.lastIndexOf(')');
  const fields = text.slice(nameEnd + 2).split(' ');
  return {
    name: text.slice(text.indexOf('(') + 1, nameEnd),
    state: fields[0]!,
    parentPid: Number(fields[1]),
    startTicks: Number(fields[19]),
  };
}
