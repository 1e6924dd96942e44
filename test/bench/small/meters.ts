/** Counters of a running agent, and their growth in a day. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { Program } from '../../launcher/program.ts';
import { sumOverTree } from '../checks/process-tree.ts';
import { childrenCpuMs, cpuMs } from '../support/figures.ts';
import { temporaryFolder } from '../support/program.ts';

/** Measurements by their titles, which include the unit. */
export type Figures = Record<string, number>;

/** Includes all programs that the agent has started, whether they still run or not. */
export const wholeCpuMs = (pid: number) => sumOverTree(pid, (each) => cpuMs(each) + childrenCpuMs(each));

/** Leaves out the journal of the file system. */
export function writtenMB(pid: number): number {
  return Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))![1]) / 1e6;
}

/** Starts strace, and returns a function that counts the syncs, with the writes to files that have O_DSYNC. */
export function countSyncs(pid: number): () => number {
  const trace = join(temporaryFolder('/dev/shm'), 'trace');
  writeFileSync(trace, '');
  const calls = 'trace=openat,pwrite64,fsync,fdatasync';
  new Program('strace', ['-fqy', '-b', 'execve', '-e', calls, '-o', trace, '-p', `${pid}`]);
  return () => {
    const isDurable = new Map<string, boolean>();
    let count = 0;
    for (const line of readFileSync(trace, 'utf8').split('\n')) {
      const opened = /openat\(.*?"(.*?)"/.exec(line)?.[1];
      if (opened !== undefined) isDurable.set(opened, line.includes('O_DSYNC'));
      const written = /pwrite64\(\d+<(.*?)>/.exec(line)?.[1];
      // A file that was opened before strace began has the flag if it is a log.
      if (/ f(data)?sync\(/.test(line) || (written && (isDurable.get(written) ?? true))) count++;
    }
    return count;
  };
}

/** Waits for `minutes`, and returns by how much each counter would grow in a day, without the first five minutes. */
export async function ratesPerDay(minutes: number, counters: () => Figures): Promise<Figures> {
  await pause(5 * 60_000);
  const before = counters();
  await pause((minutes - 5) * 60_000);
  const rateOf = (title: string, count: number) => ((count - before[title]!) * 1_440) / (minutes - 5);
  return Object.fromEntries(
    Object.entries(counters()).map(([title, count]) => [title, rateOf(title, count)]),
  );
}

/** Throws if a check does not pass, because an agent whose checks cannot run would be cheaper. */
export function requirePassing(checks: ReadonlyArray<Record<string, string>>, countMin: number): void {
  const failing = checks.filter(({ Status }) => Status !== 'passing');
  if (failing.length > 0 || checks.length < countMin)
    throw new Error(
      `${failing.length} of ${checks.length} checks do not pass: ${JSON.stringify(failing[0])}`,
    );
}
