/**
 * Prints one line about the time since the previous line. Values of the three servers are separated by
 * slashes.
 */
import { readdirSync, statSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { messageOf } from '../../../proto/errors.ts';
import { cpuMs, quantile, rssMiB } from '../support/figures.ts';
import type { AgentsProcess } from './agents-process.ts';
import type { Fleet } from './fleet.ts';
import type { Subscriber } from './subscriber.ts';

export class Sampler {
  /** The highest values of any server in any sample. */
  readonly peak = { rssMiB: 0, diskMiB: 0, term: 0 };
  readonly #fleet: Fleet;
  readonly #subscriber: Subscriber;
  /** By process id. */
  readonly #cpuMs = new Map<number, number>();
  #lastMs = performance.now();
  #delays = 0;

  constructor(fleet: Fleet, subscriber: Subscriber) {
    this.#fleet = fleet;
    this.#subscriber = subscriber;
  }

  print(phase: string): void {
    if (performance.now() - this.#lastMs < 1_500) return;
    try {
      console.log(`${Math.round(performance.now() / 1_000)} s, ${phase}: ${this.#figures().join(', ')}`);
    } catch (error) {
      console.log(`no sample: ${messageOf(error)}`);
    }
    this.#lastMs = performance.now();
  }

  #figures(): string[] {
    const { servers, clients, folder } = this.#fleet;
    const each = (read: (server: AgentsProcess) => number) =>
      servers.map((server) => (server.isRunning && server.usages.length > 0 ? Math.round(read(server)) : 0));
    const rss = each(({ pid }) => rssMiB(pid));
    const heap = each(({ usages }) => Math.min(...usages.map(({ heapMiB }) => heapMiB)));
    const disk = each(({ name }) => folderMiB(join(folder, name)));
    const cpu = each(({ pid }) => this.#cpuPercent(pid));
    const usages = servers.flatMap((server) => server.usages.splice(0));
    const highest = (key: 'term' | 'blockMs' | 'blockCpuMs') =>
      Math.round(Math.max(0, ...usages.map((usage) => usage[key])));
    const ofClients = (read: (pid: number) => number) =>
      Math.round(clients.reduce((sum, { isRunning, pid }) => sum + (isRunning ? read(pid) : 0), 0));
    const delaysMs = this.#subscriber.delaysMs.slice(this.#delays);
    this.#delays += delaysMs.length;
    this.peak.rssMiB = Math.max(this.peak.rssMiB, ...rss);
    this.peak.diskMiB = Math.max(this.peak.diskMiB, ...disk);
    this.peak.term = Math.max(this.peak.term, highest('term'));
    return [
      `RSS ${rss.join('/')} MiB`,
      `lowest heap ${heap.join('/')} MiB`,
      `disk ${disk.join('/')} MiB`,
      `CPU ${cpu.join('/')} %`,
      `leader ${servers.findIndex(({ isLeader }) => isLeader)} in term ${this.peak.term}`,
      `longest block ${highest('blockMs')} ms (CPU ${highest('blockCpuMs')})`,
      delaysText(delaysMs),
      `agents ${ofClients(rssMiB)} MiB and ${ofClients((pid) => this.#cpuPercent(pid))} %`,
      `load ${loadavg()[0]!.toFixed(1)}`,
    ];
  }

  #cpuPercent(pid: number): number {
    const before = this.#cpuMs.get(pid) ?? 0;
    this.#cpuMs.set(pid, cpuMs(pid));
    return (100 * (this.#cpuMs.get(pid)! - before)) / (performance.now() - this.#lastMs);
  }
}

export function delaysText(delaysMs: readonly number[]): string {
  if (delaysMs.length === 0) return 'no changes';
  const [p50, p99, max] = [0.5, 0.99, 1].map((part) => Math.round(quantile(delaysMs, part)));
  return `${delaysMs.length} changes (p50 ${p50} ms, p99 ${p99}, max ${max})`;
}

function folderMiB(folder: string): number {
  const blocksOf = (name: string) => statSync(join(folder, name), { throwIfNoEntry: false })?.blocks ?? 0;
  return (
    readdirSync(folder, { recursive: true, encoding: 'utf8' }).reduce(
      (sum, name) => sum + blocksOf(name),
      0,
    ) / 2_048
  );
}
