/**
 * Hosts that are set up with `rollcall init` and `rollcall enroll`: real processes, each with its own
 * directories and ports.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { Role } from '../../proto/enrollment/join-token.ts';
import { rollcall } from '../agent/cli/harness.ts';
import { replaceFlags } from '../agent/cli/replace-flags.ts';
import { Host, joinTokenIn, type Ports } from '../launcher/host.ts';
import { freePorts } from './agents.ts';

export class EnrolledHost extends Host {
  /**
   * Like `run`, but inside the process of the test. Use it to set up a cluster, and to read or wait for its
   * state: each new process takes up to a second of CPU time away from the agents. Use `run` for the commands
   * that a test is about.
   */
  async runInProcess(...args: string[]): Promise<string> {
    const { code, out, error } = await rollcall(args, this.commandEnv);
    return `${code} ${`${out}${error}`.split('\n').filter(Boolean).join('\n')}`;
  }

  /**
   * Gives a stopped host other ports for gossip and RPC. For the other hosts, that is the same as a new IP
   * address.
   */
  async changePorts(): Promise<void> {
    const { serf, server } = await freePorts();
    const config = this.read('etc/enrollment.yaml')
      .replace(`serf_lan: ${this.ports.serf}`, `serf_lan: ${serf}`)
      .replace(`server: ${this.ports.server}`, `server: ${server}`);
    writeFileSync(join(this.home, 'etc/enrollment.yaml'), config);
    this.ports = { ...this.ports, serf, server };
  }

  async joinToken(role: Role = 'client'): Promise<string> {
    await expect.poll(() => this.runInProcess('operator', 'raft', 'list-peers')).toContain('leader');
    return joinTokenIn(await this.runInProcess('join-token', 'create', '--role', role));
  }

  /** With a new token from `server`. */
  async enroll(server: EnrolledHost, role: Role = 'client', ...more: string[]): Promise<string> {
    return this.runInProcess(
      'enroll',
      await server.joinToken(role),
      ...replaceFlags([...this.flags, '--wait', '60s'], more),
    );
  }
}

export class EnrolledHosts {
  readonly #folder = mkdtempSync(join(tmpdir(), 'rollcall-e2e-'));
  readonly #hosts: EnrolledHost[] = [];

  /** With `ports`, the host takes the addresses of an earlier one. */
  async add(name: string, ports?: Ports): Promise<EnrolledHost> {
    const home = join(this.#folder, `${this.#hosts.length}-${name}`);
    this.#hosts.push(
      new EnrolledHost(name, home, { bind: '127.0.0.1', ports: ports ?? (await freePorts()) }),
    );
    return this.#hosts.at(-1)!;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#hosts.map(({ agent }) => agent?.kill()));
    rmSync(this.#folder, { recursive: true });
  }
}
