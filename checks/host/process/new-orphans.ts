/**
 * Tells whether a script that has ended may have left a process behind, without reading all of /proc. Linux
 * assigns pids in ascending order, and makes an orphan the child of process 1 or of another ancestor of the
 * agent. So only the parents of the processes that are newer than the script need to be read.
 *
 * The reads are synchronous because `status`, unlike `stat`, needs no lock that a hanging process can hold.
 */
import { existsSync } from 'node:fs';
import { readKernelNumber } from '../read-kernel-file.ts';

/** Maximum number of pids to examine. Beyond it, a new shell takes less time. */
const pidsMax = 500;

/** Read only once, because a process never gets additional ancestors. */
let ancestors: readonly number[] | null = null;

/** The pid that the kernel has assigned last, or null if the system does not tell. */
export function lastPid(): number | null {
  return readKernelNumber('/proc/sys/kernel/ns_last_pid', /^(\d+)/);
}

/** Whether a process that started after `lastPid` returned `pidBefore` may be an orphan. True if in doubt. */
export function mayHaveOrphansAfter(pidBefore: number): boolean {
  ancestors ??= ancestorsFrom(process.ppid);
  if (ancestors === null) return true;
  let pid = pidBefore;
  // Repeat until there is no newer pid, because a daemon may fork and exit during the search.
  for (let last = lastPid(); last !== pid; last = lastPid()) {
    if (last === null || last < pid || last - pidBefore > pidsMax) return true;
    while (pid < last) {
      pid += 1;
      if (!existsSync(`/proc/${pid}`)) continue;
      const parent = parentOf(pid);
      // The read fails if the process has just ended.
      if (parent === null ? existsSync(`/proc/${pid}`) : ancestors.includes(parent)) return true;
    }
  }
  // The script itself had a pid, so a number that has not changed is wrong.
  return pid === pidBefore;
}

function ancestorsFrom(pid: number | null): number[] | null {
  if (pid === null) return null;
  return pid <= 1 ? [1] : (ancestorsFrom(parentOf(pid))?.concat(pid) ?? null);
}

function parentOf(pid: number): number | null {
  return readKernelNumber(`/proc/${pid}/status`, /^PPid:\s+(\d+)/m);
}
