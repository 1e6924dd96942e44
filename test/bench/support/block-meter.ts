/** Measures the longest time for which the main thread of this process runs no timer. */
import { openSync, readSync } from 'node:fs';

export interface Block {
  /** Includes waiting for a core or the disk. */
  readonly wallMs: number;
  readonly cpuMs: number;
}

const intervalMs = 20;
const file = openSync('/proc/thread-self/schedstat', 'r');
const buffer = Buffer.alloc(64);

function now(): Block {
  const text = buffer.toString('latin1', 0, readSync(file, buffer, 0, buffer.length, 0));
  return { wallMs: performance.now(), cpuMs: Number.parseInt(text, 10) / 1e6 };
}

/** Returns a function that ends the measurement. The result is up to 20 ms too high. */
export function measureBlocks(): () => Block {
  const longest = { wallMs: 0, cpuMs: 0 };
  let last = now();
  const sample = () => {
    const next = now();
    longest.wallMs = Math.max(longest.wallMs, next.wallMs - last.wallMs);
    longest.cpuMs = Math.max(longest.cpuMs, next.cpuMs - last.cpuMs);
    last = next;
  };
  const timer = setInterval(sample, intervalMs).unref();
  return () => {
    clearInterval(timer);
    sample();
    return longest;
  };
}
