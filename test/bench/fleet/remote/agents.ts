/**
 * All remote agents: `node-0` and so on. The first ones are real processes, and the others are light agents
 * in a few processes.
 */

import { getPriority, setPriority } from 'node:os';
import { cpuMs } from '../../support/figures.ts';
import { serviceNames } from '../changes.ts';
import type { CheckChange } from '../messages.ts';
import { callsText } from './call-counts.ts';
import { agentConfig, outputOf } from './checks.ts';
import { Driver } from './driver.ts';
import type { BulkEnrollment, EnrolledHost } from './enroll.ts';
import { type HostOptions, MeasuredHost } from './host.ts';
import type { RemoteSettings } from './light-agent.ts';

export interface AgentsOptions extends HostOptions {
  readonly network: string;
  readonly count: number;
  /** How many of them are real. At most 250. */
  readonly real: number;
  /** Of the light agents. */
  readonly settings: RemoteSettings;
  /** What the HTTP checks of the real agents ask. */
  readonly serviceUrl: string;
}

/** An agent may have several attempts to connect open, and a process can open only 20,000 files. */
const agentsPerDriver = 5_000;
/**
 * The first agents have a process of their own, and only their changes count for the delay after the leader
 * was killed. The other processes are then so busy with handshakes that each turn of their event loop takes
 * half a second, so their delays do not measure the servers.
 */
export const promptAgents = 500;
const enrollingMax = 40;
const sampleMax = 200;

/** In production, a server does not wait for a core because agents are busy. */
const lowerPriority = (pid: number) => setPriority(pid, Math.min(19, getPriority() + 5));

export class Agents {
  /** Of the light agents, by node name. */
  enrolled: Record<string, EnrolledHost> = {};
  readonly #options: AgentsOptions;
  readonly #real: readonly MeasuredHost[];
  readonly #drivers: readonly Driver[];

  constructor(options: AgentsOptions) {
    const { network, count, real, onLog } = options;
    this.#options = options;
    this.#real = Array.from(
      { length: real },
      (_, at) => new MeasuredHost(`node-${at}`, `${network}.1.${at + 1}`, options),
    );
    this.#drivers = Array.from(
      { length: 1 + Math.ceil(Math.max(0, count - promptAgents) / agentsPerDriver) },
      () => new Driver(network, onLog),
    );
    for (const { pid } of this.#drivers.slice(1)) lowerPriority(pid);
  }

  /** Enrolls the real agents and the first light ones as `rollcall enroll` does. Returns their number. */
  async enrollSample(token: string): Promise<number> {
    for (let at = 0; at < this.#real.length; at += 2)
      await Promise.all(this.#real.slice(at, at + 2).map((host) => host.setUp('enroll', token)));
    const end = Math.min(this.#options.count, this.#real.length + sampleMax);
    let next = this.#real.length;
    const enrollNext = async () => {
      for (let number = next++; number < end; number = next++) {
        const node = `node-${number}`;
        this.enrolled[node] = await this.#driverOf(number).call('enroll', { node, token });
      }
    };
    await Promise.all(Array.from({ length: enrollingMax }, enrollNext));
    return end;
  }

  /** Enrolls the agents from the number `first` on. */
  async enrollRest(first: number, bulk: Omit<BulkEnrollment, 'nodes'>): Promise<void> {
    const numbers = Array.from({ length: this.#options.count - first }, (_, at) => first + at);
    const enrollOwn = async (driver: Driver) => {
      const nodes = numbers
        .filter((number) => this.#driverOf(number) === driver)
        .map((number) => `node-${number}`);
      for (const host of await driver.call('enrollInBulk', { ...bulk, nodes }))
        this.enrolled[host.node] = host;
    };
    await Promise.all(this.#drivers.map(enrollOwn));
  }

  start(number: number): void {
    const { count, settings, serviceUrl } = this.#options;
    const services = serviceNames(number, count);
    const real = this.#real[number];
    if (real === undefined) {
      void this.#driverOf(number).call('start', {
        host: this.enrolled[`node-${number}`]!,
        settings,
        services,
      });
      return;
    }
    const remote = { failed_after: `${settings.failedAfterMs}ms` };
    real.startWith({ ...agentConfig(services, serviceUrl + real.name), remote });
    lowerPriority(real.pid!);
  }

  /** Describes the calls that the light agents have made since this method was last called. */
  async takeCalls(): Promise<string> {
    return callsText(
      await Promise.all(this.#drivers.map((driver) => driver.call('takeCallCounts', undefined))),
    );
  }

  /** Gives a TTL check a result. */
  async change(number: number, change: CheckChange): Promise<void> {
    const real = this.#real[number];
    if (real === undefined) return this.#driverOf(number).call('change', change);
    const response = await fetch(`${real.url}/v1/agent/check/update/${change.check}`, {
      method: 'PUT',
      headers: { 'X-Consul-Token': real.read('etc/admin.token') },
      body: JSON.stringify({ Status: change.status, Output: outputOf(change.status) }),
    });
    if (!response.ok) throw new Error(`${real.name}: ${await response.text()}`);
  }

  /** Whether the test is true for all light agents. */
  async all(test: 'isConnected' | 'isInSync'): Promise<boolean> {
    return (await Promise.all(this.#drivers.map((driver) => driver.call('all', test)))).every(Boolean);
  }

  /** Of all agents, since the start of the benchmark. */
  cpuMs(): number {
    const light = this.#drivers.reduce((sum, { pid }) => sum + cpuMs(pid), 0);
    return this.#real.reduce((sum, host) => sum + host.cpuMs(), light);
  }

  #driverOf(number: number): Driver {
    return this.#drivers[number < promptAgents ? 0 : 1 + (number % (this.#drivers.length - 1))]!;
  }
}
