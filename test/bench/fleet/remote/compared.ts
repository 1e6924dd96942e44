/**
 * Reads the figures of commit 0efe64a1 from the output of its own `bench:fleet`. That commit has no remote
 * agents, so it runs 5,000 client agents without TLS and ACLs, and it has no burst: its figure for many
 * changes is that of a steady 500 a second. Takes about ten minutes.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { endWithBenchmark } from '../../support/program.ts';
import type { Figures } from './figures.ts';

const agents = 5_000;

interface Sample {
  readonly seconds: number;
  /** Of the three servers. */
  readonly cpuMs: number;
  /** Of the largest server. */
  readonly rssMiB: number;
  readonly changes: number;
  readonly longestDelayMs: number;
}

/** Returns the sample at the end of each phase. It ends the run after the phase `last`. */
async function run(checkout: string, options: string, last: string): Promise<(phase: string) => Sample> {
  const args = [`${checkout}/dist/test/bench/fleet/run.js`, '--sample', '3600', ...options.split(' ')];
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  endWithBenchmark(child);
  const ended = once(child, 'exit');
  const samples = new Map<string, Sample>();
  let beforeSeconds = 0;
  for await (const line of createInterface({ input: child.stdout })) {
    console.log(`  ${checkout}: ${line}`);
    const [, at, phase, rss, cpu] = /^(\d+) s, ([^:]+): RSS (\S+) MiB.* CPU (\S+) %, leader/.exec(line) ?? [];
    if (phase === undefined) continue;
    const [, changes, longestDelayMs] = /(\d+) changes \(.* max (\d+)\)/.exec(line) ?? [];
    const seconds = Number(at) - beforeSeconds;
    beforeSeconds = Number(at);
    samples.set(phase, {
      seconds,
      cpuMs: cpu!.split('/').reduce((sum, percent) => sum + Number(percent) * seconds * 10, 0),
      rssMiB: Math.max(...rss!.split('/').map(Number)),
      changes: Number(changes),
      longestDelayMs: Number(longestDelayMs),
    });
    if (phase === last) break;
  }
  // The benchmark ends its own processes after SIGTERM.
  child.kill('SIGTERM');
  await ended;
  if (!samples.has(last)) throw new Error(`the benchmark of ${checkout} has not reached the phase "${last}"`);
  return (phase) => samples.get(phase)!;
}

export async function figuresOf(checkout: string): Promise<Figures> {
  const empty = await run(checkout, '--agents 5 --idle 2', 'idle');
  const calm = await run(checkout, `--agents ${agents} --minutes 1 --changes 50`, 'lose the leader');
  const busy = await run(checkout, `--agents ${agents} --idle 5 --minutes 0.5 --changes 500`, 'change');
  const [idle, change] = [calm('idle'), calm('change')];
  const idleMsPerSecond = idle.cpuMs / idle.seconds;
  return {
    joinMs: (calm('join').cpuMs - empty('join').cpuMs) / agents,
    idleMicros: (1_000 * idleMsPerSecond) / agents,
    memoryKiB: (1_024 * (idle.rssMiB - empty('idle').rssMiB)) / agents,
    burstMs: busy('change').cpuMs / busy('change').changes,
    steadyMs: (change.cpuMs - idleMsPerSecond * change.seconds) / change.changes,
    failoverS: calm('lose the leader').longestDelayMs / 1_000,
  };
}
