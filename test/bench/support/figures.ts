/** Medians and facts about processes, for the output of benchmarks. */
import { readFileSync } from 'node:fs';

/** Length of a clock tick in /proc/PID/stat. It is 1/100 s on every Linux that Node supports. */
const tickMs = 10;

/** The value below which this part (0 to 1) of all values lies; NaN without values. */
export function quantile(values: readonly number[], part: number): number {
  const sorted = values.toSorted((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * part))] ?? Number.NaN;
}

export function median(values: readonly number[]): number {
  return quantile(values, 0.5);
}

/** `312 ms (290 to 345, 9 runs)` */
export function spread(values: readonly number[], unit: string, digits = 0): string {
  const [low, middle, high] = [0, 0.5, 1].map((part) => quantile(values, part).toFixed(digits));
  return `${middle} ${unit} (${low} to ${high}, ${values.length} runs)`;
}

/** CPU time of a process and its threads since its start. */
export function cpuMs(pid: number): number {
  return userAndSystemMs(pid, 11);
}

/** CPU time of the child processes that have ended. */
export function childrenCpuMs(pid: number): number {
  return userAndSystemMs(pid, 13);
}

/** `field` counts from the one after the name of the program in /proc/PID/stat. */
function userAndSystemMs(pid: number, field: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[field]) + Number(fields[field + 1])) * tickMs;
}

export function rssMiB(pid: number): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  return Number(/VmRSS:\s+(\d+)/.exec(status)?.[1]) / 1024;
}

/** The part of `rssMiB` that a process shares with no other. */
export function privateMiB(pid: number): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  return Number(/RssAnon:\s+(\d+)/.exec(status)?.[1]) / 1024;
}

/** Load of the machine. On a busy one, only ratios are meaningful. */
export function machineLine(): string {
  const [load] = readFileSync('/proc/loadavg', 'utf8').split(' ');
  return `load of the machine ${load}, node ${process.version}`;
}
