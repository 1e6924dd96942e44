/** Measures the server's CPU time from outside, and prints one line for each request. */

import { readFileSync, rmSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { isExpected } from '../../../proto/errors.ts';
import { hosts, pidOf } from '../floods/cluster.ts';
import { ports } from '../floods/flood.ts';
import type { Block } from '../support/block-meter.ts';
import { temporaryFolder, until } from '../support/program.ts';
import { withoutTypes } from '../support/without-types.ts';

/** Sends a request. It may resolve with an HTTP status. */
export type Send = () => Promise<unknown>;

/** The names of the requests that have missed their target. */
export const misses: string[] = [];
const folder = temporaryFolder();

export function listOf<Item>(length: number, itemOf: (at: number) => Item): Item[] {
  return Array.from({ length }, (_, at) => itemOf(at));
}

export function mapOf(size: number, value: unknown, prefix = 'key'): Record<string, unknown> {
  return Object.fromEntries(listOf(size, (at) => [`${prefix}${at}`, value]));
}

/** Makes the agents that start from now on measure their main thread. */
export function prepareMeter(): void {
  const preload = withoutTypes(new URL('../large-catalog/preload.ts', import.meta.url));
  process.env.BENCH_FOLDER = folder;
  process.env.NODE_OPTIONS = `${process.env.NODE_OPTIONS ?? ''} --import ${preload}`;
}

function outcomeOf(send: Send): Promise<string> {
  return send().then(
    (answer) => (typeof answer === 'number' ? String(answer) : 'ok'),
    (error: unknown) => (isExpected(error) ? error.code : Promise.reject(error)),
  );
}

function mainThreadMs(): number {
  return Number.parseInt(readFileSync(`/proc/${pidOf(hosts.server)}/schedstat`, 'utf8'), 10) / 1e6;
}

const column = (ms: number) => ms.toFixed(1).padStart(8);

/**
 * Prints the CPU time of the most expensive variant of a request: the median of nine, which leaves out the
 * server's other work. The second column is the first request, which may load code. A caller cannot repeat
 * that cost, so its target is 100 ms.
 */
export async function printCpu(name: string, variants: readonly Send[]): Promise<void> {
  let [usualMs, firstMs] = [0, 0];
  const outcomes = [];
  for (const send of variants) {
    const timesMs = [];
    let outcome = '';
    while (timesMs.length < 10) {
      const beforeMs = mainThreadMs();
      outcome = await outcomeOf(send);
      // The kernel updates the time when the thread sleeps.
      await pause(2);
      timesMs.push(mainThreadMs() - beforeMs);
    }
    outcomes.push(outcome);
    firstMs = Math.max(firstMs, timesMs.shift()!);
    usualMs = Math.max(usualMs, timesMs.sort((a, b) => a - b)[4]!);
  }
  if (usualMs > 10) misses.push(name);
  if (firstMs > 100) misses.push(`${name}, first request`);
  console.log(`${column(usualMs)}${column(firstMs)}  ${name}: ${outcomes.join(', ')}`);
}

/** Prints the longest block of the main thread during a request and shortly after it. */
export async function printBlock(name: string, send: Send): Promise<void> {
  const pid = pidOf(hosts.server);
  process.kill(pid, 'SIGUSR2');
  await pause(30);
  const outcome = await outcomeOf(send);
  await pause(200);
  process.kill(pid, 'SIGUSR2');
  const file = `${folder}/${pid}`;
  const { cpuMs } = await until('the result', async () => JSON.parse(readFileSync(file, 'utf8')) as Block);
  rmSync(file);
  if (cpuMs > 100) misses.push(name);
  console.log(`${column(cpuMs)}  ${name}: ${outcome}`);
}

/** Returns a request to the server's HTTP API. */
export function http(method: string, path: string, body: string | null = null, token = ''): Send {
  return async () => {
    const options = { method, body, headers: { 'X-Consul-Token': token }, redirect: 'manual' } as const;
    const response = await fetch(`http://${hosts.server.address}:${ports.http}${path}`, options);
    // A stream has no length, and may never end.
    await (response.headers.has('Content-Length') ? response.arrayBuffer() : response.body?.cancel());
    return response.status;
  };
}
