/** All remote agents: `node-0` and so on. The first ones are real processes, and the others are light agents in a few processes. */
import { getPriority, setPriority } from 'node:os';
import { cpuMs } from '../../support/figures.ts';
import { serviceNames } from '../changes.ts';
import type { CheckChange } from '../messages.ts';
import { agentConfig, outputOf } from './checks.ts';
import { Driver } from './driver.ts';
import type { EnrolledHost } from './enroll.ts';
import { Host, type HostOptions } from './host.ts';

export interface AgentsOptions extends HostOptions {
  readonly network: string;
  readonly count: number;
  /** How many of them are real. At most 250. */
  readonly real: number;
  /** What the HTTP checks of the real agents ask. */
  readonly serviceUrl: string;
}

/** An agent may have several attempts to connect open, and a process can open only 20,000 files. */
const agentsPerDriver = 5_000;
const enrollingMax = 40;

/** In production, a server does not wait for a core because agents are busy. */
const lowerPriority = (pid: number) => setPriority(pid, Math.min(19, getPriority() + 5));

export class Agents {
  /** Of the light agents, by node name. */
  enrolled: Record<string, EnrolledHost> = {};
  readonly #options: AgentsOptions;
  readonly #real: readonly Host[];
  readonly #drivers: readonly Driver[];

  constructor(options: AgentsOptions) {
    const { network, count, real, onLog } = options;
    this.#options = options;
    this.#real = Array.from(
      { length: real },
      (_, at) => new Host(`node-${at}`, `${network}.1.${at + 1}`, options),
    );
    this.#drivers = Array.from(
      { length: Math.ceil(count / agentsPerDriver) },
      () => new Driver(network, onLog),
    );
    for (const { pid } of this.#drivers) lowerPriority(pid);
  }

  async enroll(token: string): Promise<void> {
    for (const host of this.#real) await host.setUp('enroll', token);
    let next = this.#real.length;
    const enrollNext = async () => {
      for (let number = next++; number < this.#options.count; number = next++) {
        const node = `node-${number}`;
        this.enrolled[node] = await this.#driverOf(number).call('enroll', { node, token });
      }
    };
    await Promise.all(Array.from({ length: enrollingMax }, enrollNext));
  }

  start(number: number): void {
    const { count, serviceUrl } = this.#options;
    const services = serviceNames(number, count);
    const real = this.#real[number];
    if (real === undefined) {
      void this.#driverOf(number).call('start', { host: this.enrolled[`node-${number}`]!, services });
      return;
    }
    real.configure(agentConfig(services, serviceUrl + real.name));
    real.start();
    lowerPriority(real.pid!);
  }

  /** Gives a TTL check a result. */
  async change(number: number, change: CheckChange): Promise<void> {
    const real = this.#real[number];
    if (real === undefined) return this.#driverOf(number).call('change', change);
    const response = await fetch(`${real.url}/v1/agent/check/update/${change.check}`, {
      method: 'PUT',
      headers: real.headers('etc/admin.token'),
      body: JSON.stringify({ Status: change.status, Output: outputOf(change.status) }),
    });
    if (!response.ok) throw new Error(`${real.name}: ${await response.text()}`);
  }

  /** The numbers of light agents that have no connection, and that have not finished their sync with the catalog. */
  async waiting(): Promise<{ unconnected: number; unsynced: number }> {
    const counts = await Promise.all(this.#drivers.map((driver) => driver.call('count', null)));
    const light = this.#options.count - this.#real.length;
    return {
      unconnected: counts.reduce((left, { connected }) => left - connected, light),
      unsynced: counts.reduce((left, { inSync }) => left - inSync, light),
    };
  }

  /** Of all agents, since the start of the benchmark. */
  cpuMs(): number {
    const light = this.#drivers.reduce((sum, { pid }) => sum + cpuMs(pid), 0);
    return this.#real.reduce((sum, host) => sum + host.cpuMs(), light);
  }

  #driverOf(number: number): Driver {
    return this.#drivers[number % this.#drivers.length]!;
  }
}
