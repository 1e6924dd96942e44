/**
 * One simulated host: an address, a disk, a clock that may drift or be set, and at most one process. The
 * process can be killed or paused. The host can lose power, and then its disk loses unsynced writes.
 */
import { assert } from '../../../proto/assert.ts';
import type { Clock, Timer } from '../../../proto/runtime/host.ts';
import { type CrashKind, SimDisk } from './disk.ts';
import type { VirtualNetwork } from './network.ts';
import { VirtualProcess } from './process.ts';
import type { SeededRandom } from './random.ts';

export interface SimEnvironment {
  readonly clock: Clock;
  readonly network: VirtualNetwork;
  readonly random: SeededRandom;
}

export interface HostOptions {
  readonly name: string;
  /** Its IP address. */
  readonly site: string;
  /** Speed of its clocks; 1.01 is 1 % too fast. Default 1. */
  readonly clockRate?: number;
  /** Factor for the duration of disk operations. Default 1. */
  readonly diskFactor?: number;
}

export class SimHost {
  readonly name: string;
  readonly disk: SimDisk;
  #site: string;
  /** Number of processes that were started on this host. */
  starts = 0;
  /** Number of times that the host has booted after it was off. */
  boots = 0;
  /** When the power last came back, on the monotonic clock of this host. */
  bootedMs = 0;
  /** A disk error was injected while the current process runs. */
  hasDiskFault = false;
  readonly #environment: SimEnvironment;
  readonly #clock: HostClock;
  readonly #onEnd = new Set<() => void>();
  #process: VirtualProcess | null = null;
  #powered = true;

  constructor(environment: SimEnvironment, { name, site, clockRate = 1, diskFactor = 1 }: HostOptions) {
    this.name = name;
    this.#site = site;
    this.#environment = environment;
    this.#clock = new HostClock(environment.clock, clockRate);
    const clock: Clock = {
      nowMs: () => this.#clock.nowMs(),
      wallMs: () => this.#clock.wallMs(),
      // Disk operations finish in the process that started them: later while it is paused.
      after: (delayMs, run) => (this.#process ?? this.#clock).after(delayMs, run),
    };
    const latencyMs = {
      plain: [0.02 * diskFactor, 0.1 * diskFactor],
      durable: [0.2 * diskFactor, diskFactor],
    } as const;
    this.disk = new SimDisk({ random: environment.random.fork(`disk of ${name}`), clock, latencyMs });
  }

  get site(): string {
    return this.#site;
  }

  /** Whether a process exists; it may be paused. */
  get up(): boolean {
    return this.#process !== null;
  }

  get running(): boolean {
    return this.#process?.running ?? false;
  }

  get powered(): boolean {
    return this.#powered;
  }

  /** Starts a process, and the host if it has no power. */
  boot(): VirtualProcess {
    assert(this.#process === null, `${this.name} has a process already`);
    if (!this.#powered) {
      this.boots += 1;
      this.bootedMs = this.#clock.nowMs();
    }
    this.#powered = true;
    this.#environment.network.power(this.site, true);
    this.starts += 1;
    this.hasDiskFault = false;
    this.disk.injectedErrors.length = 0;
    this.#process = new VirtualProcess(this.#clock);
    return this.#process;
  }

  /**
   * Calls the listener once when the current process has ended. Returns the function that removes the
   * listener.
   */
  onEnd(listener: () => void): () => void {
    this.#onEnd.add(listener);
    return () => this.#onEnd.delete(listener);
  }

  /** SIGKILL: the host refuses connections, and all writes survive. */
  kill(): void {
    this.disk.killProcess();
    this.#end();
  }

  /** Power loss: the host does not answer, and the disk loses unsynced writes according to `kind`. */
  crash(kind: CrashKind): void {
    this.disk.crash(kind);
    this.#powered = false;
    this.#environment.network.power(this.site, false);
    this.#end();
  }

  /** Changes the address. Only while no process runs. */
  move(site: string): void {
    assert(this.#process === null, `${this.name} has a process`);
    this.#environment.network.power(this.#site, false);
    this.#site = site;
  }

  /** The next disk operation with this name (`sync`, `write` …) fails with this code. */
  failNextDiskOperation(name: string, code: string): void {
    if (!this.up) return;
    this.hasDiskFault = true;
    this.disk.injectedErrors.push({ name, code });
  }

  pause(): void {
    this.#process?.pause();
  }

  resume(): void {
    this.#process?.resume();
  }

  /** Multiplies the initial speed of the clocks. */
  setClockSpeed(factor: number): void {
    this.#clock.setSpeed(factor);
  }

  /** Timers that are set already keep their time. */
  advanceMonotonicClock(byMs: number): void {
    this.#clock.advance(byMs);
  }

  get hasWrongClock(): boolean {
    return this.#clock.wallOffsetMs !== 0;
  }

  shiftWallClock(byMs: number): void {
    this.#clock.wallOffsetMs += byMs;
  }

  #end(): void {
    const process = this.#process;
    if (process === null) return;
    process.stop();
    this.#process = null;
    const listeners = [...this.#onEnd];
    this.#onEnd.clear();
    for (const listener of listeners) listener();
  }
}

/** The clocks of one host, with their own speed and an adjustable wall clock. */
class HostClock implements Clock {
  wallOffsetMs = 0;
  readonly #clock: Clock;
  readonly #ownRate: number;
  #rate: number;
  /** Last change of the speed, in the time of the simulation and of this host. */
  #from = { simulationMs: 0, ownMs: 0 };

  constructor(clock: Clock, rate: number) {
    this.#clock = clock;
    this.#ownRate = rate;
    this.#rate = rate;
  }

  nowMs(): number {
    return this.#from.ownMs + (this.#clock.nowMs() - this.#from.simulationMs) * this.#rate;
  }

  advance(byMs: number): void {
    this.#from.ownMs += byMs;
  }

  /** Does not change timers that are set already. */
  setSpeed(factor: number): void {
    this.#from = { simulationMs: this.#clock.nowMs(), ownMs: this.nowMs() };
    this.#rate = this.#ownRate * factor;
  }

  wallMs(): number {
    return this.#clock.wallMs() + Math.floor(this.wallOffsetMs);
  }

  /**
   * At least a microsecond, so that code that waits for the remaining time makes progress in spite of
   * rounding.
   */
  after(delayMs: number, run: () => void): Timer {
    return this.#clock.after(delayMs === 0 ? 0 : Math.max(0.001, delayMs / this.#rate), run);
  }
}
