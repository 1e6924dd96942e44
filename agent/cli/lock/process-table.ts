/**
 * Searches `/proc` for the processes that belong to the command of `rollcall lock`. On systems without
 * `/proc`, the search finds nothing.
 */
import { readFileSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';

export interface FoundProcess {
  readonly pid: number;
  /** The name of the program, at most 15 characters. */
  readonly name: string;
  readonly parentPid: number;
  readonly groupId: number;
  /**
   * When the process started. With `pid` it identifies the process, because the kernel reuses process ids.
   */
  readonly startTicks: number;
}

/**
 * Returns the running processes that have the variable `marker` in their environment or for which `isKnown`
 * is true, and all their descendants. Processes that started before `rollcall lock` itself are not examined.
 */
export async function findProcesses(
  marker: string,
  isKnown: (process: FoundProcess) => boolean,
): Promise<FoundProcess[]> {
  // Read the environment asynchronously, because the read blocks while the examined process waits for a file
  // system that hangs.
  const environOf = (pid: string) => readFile(`/proc/${pid}/environ`, 'latin1').catch(() => '');
  const ownStartTicks = readStat('self').startTicks;
  const found = new Set<FoundProcess>();
  const others: FoundProcess[] = [];
  const seen = new Set<string>();
  // Read the list of processes again until it shows no new process. A single read could miss a daemon, which
  // starts a child and exits at once. Stop after 10 rounds, because some hosts start processes all the time.
  for (let round = 0; round < 10; round++) {
    const names = await readdir('/proc').catch(() => []);
    const pids = names.filter((name) => /^\d+$/.test(name) && !seen.has(name));
    if (pids.length === 0) break;
    for (const pid of pids) {
      seen.add(pid);
      const { name, state, parentPid, groupId, startTicks } = readStat(pid);
      // Skip processes that have ended, including zombies, and processes that are older than `rollcall lock`.
      // In a container whose first process does not reap zombies, they stay in /proc for ever.
      if (['', 'Z', 'X'].includes(state) || startTicks < ownStartTicks) continue;
      const each = { pid: Number(pid), name, parentPid, groupId, startTicks };
      if (isKnown(each) || (await environOf(pid)).includes(`${marker}=`)) found.add(each);
      else others.push(each);
    }
  }
  // The loop also visits the processes that it adds, and so finds descendants at any depth.
  for (const { pid } of found) for (const each of others) if (each.parentPid === pid) found.add(each);
  return [...found];
}

/**
 * Says how this process relates to its controlling terminal. In the `foreground`, keys such as Ctrl-C send
 * their signal to the whole process group of this process. Without `/proc` the answer is `none`.
 */
export function terminalState(): 'none' | 'foreground' | 'background' {
  const { terminal, groupId, foregroundGroupId } = readStat('self');
  if (!terminal) return 'none';
  return groupId === foregroundGroupId ? 'foreground' : 'background';
}

/**
 * Whether a process has left the process group of this process, as `timeout` does. Without `/proc` the answer
 * is false.
 */
export function hasOtherGroup(pid: number): boolean {
  return !Object.is(readStat(`${pid}`).groupId, readStat('self').groupId);
}

/**
 * Reads /proc/PID/stat, see proc_pid_stat(5). If there is no such file, `state` is '' and the numbers are
 * NaN.
 */
export function readStat(pid: string) {
  let text = '';
  try {
    text = readFileSync(`/proc/${pid}/stat`, 'latin1');
  } catch {
    // The process has ended, or this system has no /proc.
  }
  // The name is in parentheses, and may itself contain parentheses.
  const [, name = '', rest = ''] = /\((.*)\) (.*)/s.exec(text) ?? [];
  const fields = rest.split(' ');
  return {
    name,
    state: fields[0]!,
    parentPid: Number(fields[1]),
    groupId: Number(fields[2]),
    terminal: Number(fields[4]),
    foregroundGroupId: Number(fields[5]),
    startTicks: Number(fields[19]),
  };
}
