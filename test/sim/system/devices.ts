/**
 * Things without an agent, such as printers, in the simulation of the whole system. They record who connects
 * to them.
 */
import type { Clock } from '../../../proto/runtime/host.ts';

export interface Device {
  /** Also its host name. */
  readonly name: string;
  /** Oldest first; the first is at 0. */
  readonly changes: Array<{ readonly atMs: number; readonly isUp: boolean }>;
  /** When each host last tried to connect. */
  readonly triedMs: Map<object, number>;
}

export class Devices {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly all = new Map<string, Device>();
  /** Hosts that reach no device, as behind a wrong firewall rule. */
  readonly blocked = new Set<object>();
  /** Hosts that cannot even try to connect to a device, as without free file descriptors. */
  readonly unable = new Set<object>();
  /** Whether the network between a host and the device with this name works. */
  hasRoute = (_host: object, _name: string): boolean => true;

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
  }

  add(name: string): Device {
    const device = { name, changes: [{ atMs: 0, isUp: true }], triedMs: new Map() };
    this.all.set(name, device);
    return device;
  }

  isUp(name: string): boolean {
    return this.all.get(name)!.changes.at(-1)!.isUp;
  }

  set(name: string, isUp: boolean): void {
    if (this.isUp(name) !== isUp) this.all.get(name)!.changes.push({ atMs: this.#clock.nowMs(), isUp });
  }

  accepts(host: object, name: string): boolean {
    const device = this.all.get(name);
    device?.triedMs.set(host, this.#clock.nowMs());
    return device !== undefined && this.isUp(name) && !this.blocked.has(host) && this.hasRoute(host, name);
  }

  /** The hosts that have tried to connect within the last `withinMs`. */
  checkers<Host extends object>(name: string, hosts: readonly Host[], withinMs: number): Host[] {
    const { triedMs } = this.all.get(name)!;
    return hosts.filter(
      (host) => (triedMs.get(host) ?? Number.NEGATIVE_INFINITY) >= this.#clock.nowMs() - withinMs,
    );
  }
}
