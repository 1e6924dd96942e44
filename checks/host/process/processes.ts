/** Reads the processes of this host from `/proc`. */
import { readFileSync, readlinkSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import type {
  ProcessFacts,
  RunningProcess,
  ScriptProcess,
  ScriptProcesses,
} from '../../../proto/runtime/check-host.ts';
import { sharePending } from '../../../proto/runtime/tasks/share-pending.ts';
import { unlessOutOfFiles } from '../../open-file-limits.ts';
import { ProcFiles } from './proc-files.ts';

export interface HostProcesses extends ScriptProcesses {
  list(): Promise<readonly RunningProcess[]>;
}

/** Where the processes are listed, and how their files are read. */
interface Proc {
  readonly root: string;
  readonly files: ProcFiles;
}

/** Returns the functions that list, find and kill processes. Only `list` works with a foreign `proc`. */
export function hostProcesses(proc: Proc = { root: '/proc', files: new ProcFiles() }): HostProcesses {
  let listed: readonly RunningProcess[] = [];
  const list = sharePending(async () => {
    listed = await listProcesses(proc, listed);
    return listed;
  });
  const scans = new Map<string, ScriptProcessScan>();
  let last: Promise<unknown> = Promise.resolve();
  return {
    list: () => list(''),
    find: (prefix, members) => {
      const scan = scans.getOrInsertComputed(prefix, () => new ScriptProcessScan(proc, prefix));
      // A scan that runs out of file descriptors finds nothing. The next scan tries again.
      const found = last.then(() => scan.find(members)).catch(() => []);
      last = found;
      return found;
    },
    kill: killProcess,
  };
}

/**
 * Number of scans after which the environment of all processes is read again. The scans in between skip the
 * pids of processes that no script has started, but the kernel may have reused such a pid.
 */
const scansUntilFull = 10;

/**
 * Repeatedly scans for processes that scripts have started. Such a process has an environment variable whose
 * name begins with `prefix`, or is in the agent's cgroup. A process can only inherit the variable when it
 * starts, so most scans skip processes that were already seen without it. Children and grandchildren of
 * the agent without the variable are ignored: they are the agent's own helpers, such as a parent shell and its
 * watchdog, or scripts that end with their run.
 */
class ScriptProcessScan {
  readonly #proc: Proc;
  readonly #prefix: string;
  #unrelated = new Set<number>();
  #scans = 0;

  constructor(proc: Proc, prefix: string) {
    this.#proc = proc;
    this.#prefix = prefix;
  }

  async find(members: ReadonlySet<number>): Promise<readonly ScriptProcess[]> {
    const skipped = this.#scans++ % scansUntilFull === 0 ? new Set<number>() : this.#unrelated;
    this.#unrelated = new Set();
    const found: ScriptProcess[] = [];
    for (const pid of await processIds(this.#proc)) {
      if (pid === process.pid) continue;
      const isMember = members.has(pid);
      const environ = skipped.has(pid) && !isMember ? '' : await readProcFile(this.#proc, pid, 'environ');
      // Leave a process whose environment cannot be read now to a later scan, because its script may still be
      // running.
      if (environ === null) continue;
      const run = this.#runIn(environ);
      if (run === null && !isMember) {
        this.#unrelated.add(pid);
        continue;
      }
      const facts = await readFacts(this.#proc, pid);
      if (facts !== null) found.push({ ...facts, run });
    }
    const children = found.filter(({ parentPid }) => parentPid === process.pid);
    const ownPids = new Set([process.pid, ...children.map(({ pid }) => pid)]);
    return found.filter(({ run, parentPid }) => run !== null || !ownPids.has(parentPid));
  }

  /**
   * Returns the value of the environment entry that begins with the prefix, or null if there is no such
   * entry.
   */
  #runIn(environ: string): string | null {
    const start = `\0${environ}`.indexOf(`\0${this.#prefix}`);
    if (start === -1) return null;
    const entry = environ.slice(start).split('\0', 1)[0]!;
    return entry.slice(entry.indexOf('=') + 1);
  }
}

async function listProcesses(
  proc: Proc,
  earlier: readonly ProcessFacts[],
): Promise<readonly RunningProcess[]> {
  const found: RunningProcess[] = [];
  for (const pid of await processIds(proc)) {
    const facts = await readFacts(proc, pid, earlier);
    if (facts === null) continue;
    const executable = readProcLink(proc, pid, 'exe')?.replace(/ \(deleted\)$/, '') ?? null;
    found.push({ ...facts, executable, folder: readProcLink(proc, pid, 'cwd') });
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

async function processIds({ root }: Proc): Promise<number[]> {
  const names = await readdir(root).catch(unlessOutOfFiles([]));
  return names.filter((name) => /^\d+$/.test(name)).map(Number);
}

/**
 * Reads the name, parent, start time and arguments of a process. Returns null for zombies and for processes
 * that have ended. If a file of the process blocks, the facts come from `earlier`, the previous list of
 * processes, so that a script that waits for a file system still counts as running.
 */
async function readFacts(
  proc: Proc,
  pid: number,
  earlier: readonly ProcessFacts[] = [],
): Promise<ProcessFacts | null> {
  const known = () => earlier.find((each) => each.pid === pid) ?? null;
  const text = await readProcFile(proc, pid, 'stat');
  if (text === null) return known();
  if (text === '') return null;
  const { state, ...stat } = parseStat(text);
  if (state === 'Z' || state === 'X') return null;
  const cmdline = await readProcFile(proc, pid, 'cmdline');
  if (cmdline !== null) return { pid, ...stat, argv: cmdline.split('\0').slice(0, -1) };
  const before = known();
  return { pid, ...stat, argv: before?.startTicks === stat.startTicks ? before.argv : [] };
}

/**
 * Reads the executable or working directory of a process. Returns null for kernel threads, and if permission
 * is denied. The read is synchronous because, unlike the files in /proc, a link never blocks.
 */
function readProcLink({ root }: Proc, pid: number, link: 'exe' | 'cwd'): string | null {
  try {
    return readlinkSync(`${root}/${pid}/${link}`);
  } catch {
    return null;
  }
}

/**
 * Reads a file in /proc/PID. Returns '' if the process has ended or permission is denied, and null if the
 * read blocks.
 */
function readProcFile({ root, files }: Proc, pid: number, file: string): Promise<string | null> {
  return files.read(`${root}/${pid}/${file}`);
}

/**
 * Parses /proc/PID/stat, see proc_pid_stat(5). The process name is in parentheses and may itself contain
 * parentheses.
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
