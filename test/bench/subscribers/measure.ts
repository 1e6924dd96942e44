/** One run of one row on one system. A run fails if a subscriber misses a change or gets one twice. */
import { setTimeout as pause } from 'node:timers/promises';
import { cpuMs, quantile } from '../support/figures.ts';
import { until } from '../support/program.ts';
import { inParallel } from './in-parallel.ts';
import { changeOf, type System, type Way } from './system.ts';

export interface Figures {
  readonly cpuMs: number;
  readonly medianMs: number;
  /** Left out where a run has only one time. */
  readonly p99Ms?: number;
}

export interface Audience {
  readonly subscribers: number;
  /** Whether each subscriber selects its own service. */
  readonly isFiltered: boolean;
}

const changesPerSecond = 100;
/** Long enough for the subscribers to be in place, and for the work that follows a change to be done. */
const settleMs = 1_000;

export class Driver {
  readonly system: System;
  #serial = 0;
  #old: { readonly after: number; readonly first: number } | undefined;

  constructor(system: System) {
    this.system = system;
  }

  /** Opens the first failures, and lets the runtimes compile their code and finish the work of the set-up. */
  async warmUp(): Promise<void> {
    await this.#burst(8_000);
    await pause(3 * settleMs);
    await this.live({ subscribers: 3, isFiltered: false }, 'ndjson', 20);
  }

  /** Returns the CPU time for one change, and the times from the start of a write to a subscriber. */
  async live({ subscribers, isFiltered }: Audience, way: Way, seconds: number): Promise<Figures> {
    const { system } = this;
    const startsMs = new Map<number, number>();
    const timesMs: number[] = [];
    const onChange = (serial: number): void => void timesMs.push(performance.now() - startsMs.get(serial)!);
    const stops: Array<() => unknown> = [];
    await inParallel(subscribers, async (number) => {
      const selection = isFiltered ? { service: number } : {};
      stops.push(await system.subscribe({ server: number % 3, ...selection, way, onChange }));
    });
    await pause(settleMs);
    const count = seconds * changesPerSecond;
    const writes: Promise<void>[] = [];
    const beforeMs = this.#cpuMs(way);
    const firstMs = performance.now();
    for (let number = 0; number < count; number++) {
      await pause(Math.max(0, firstMs + (number * 1_000) / changesPerSecond - performance.now()));
      const change = changeOf(this.#serial++);
      startsMs.set(change.serial, performance.now());
      writes.push(system.write(change));
    }
    await Promise.all(writes);
    const expected = isFiltered ? count : count * subscribers;
    await until(
      `${system.name} has delivered all changes`,
      async () => timesMs.length >= expected || undefined,
    );
    const usedMs = this.#cpuMs(way) - beforeMs;
    await inParallel(subscribers, async (number) => stops[number]!());
    if (timesMs.length > expected || timesMs.some(Number.isNaN))
      throw new Error(`${system.name} has delivered ${timesMs.length} changes instead of ${expected}`);
    await pause(settleMs);
    return { cpuMs: usedMs / count, medianMs: quantile(timesMs, 0.5), p99Ms: quantile(timesMs, 0.99) };
  }

  /** Writes the changes that `readOld` reads. */
  async writeOld(count: number): Promise<void> {
    this.#old = { after: await this.system.position(), first: this.#serial };
    await this.#burst(count);
    await pause(15 * settleMs);
  }

  /** Returns the CPU time and the time for all `count` changes. */
  async readOld(count: number, way: Way): Promise<Figures> {
    const { after, first } = this.#old!;
    const seen = new Uint8Array(count);
    const done = Promise.withResolvers<number>();
    let left = count;
    const onChange = (serial: number): void => {
      if (seen[serial - first] === 1) done.reject(new Error(`${this.system.name} has repeated a change`));
      seen[serial - first] = 1;
      if (--left === 0) done.resolve(performance.now());
    };
    const beforeMs = this.#cpuMs(way);
    const startMs = performance.now();
    const stop = await this.system.subscribe({ server: 0, after, way, onChange });
    const endMs = await done.promise;
    const usedMs = this.#cpuMs(way) - beforeMs;
    await stop();
    await pause(settleMs);
    return { cpuMs: usedMs, medianMs: endMs - startMs };
  }

  #burst(count: number): Promise<void> {
    return inParallel(count, () => this.system.write(changeOf(this.#serial++)));
  }

  #cpuMs(way: Way): number {
    return this.system.pids(way).reduce((sum, pid) => sum + cpuMs(pid), 0);
  }
}
