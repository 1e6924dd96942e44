/**
 * A server or a real remote agent: the commands and the agent process of one host, with the Node.js flags of
 * the packages.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { serviceNotifications } from '../../../e2e/service-notifications.ts';
import { launcherFlagsOf, mallocEnvOfService } from '../../../launcher/service-flags.ts';
import { cpuMs } from '../../support/figures.ts';
import { endWithBenchmark } from '../../support/program.ts';

export interface HostOptions {
  /** A built checkout. */
  readonly checkout: string;
  /** Each host has a folder in it. */
  readonly folder: string;
  onLog(line: string): void;
}

export class Host {
  readonly name: string;
  readonly address: string;
  readonly url: string;
  /** Whether `systemctl start` would have returned. */
  isReady = () => false;
  readonly #options: HostOptions;
  readonly #home: string;
  readonly #program: string;
  #child: ChildProcess | null = null;
  #endedCpuMs = 0;

  constructor(name: string, address: string, options: HostOptions) {
    this.name = name;
    this.address = address;
    this.url = `http://${address}:8500`;
    this.#options = options;
    this.#program = `${options.checkout}/dist/agent/cli/main.js`;
    this.#home = `${options.folder}/${name}`;
  }

  /** Null while the agent does not run. */
  get pid(): number | null {
    return this.#child?.pid ?? null;
  }

  /** Of all runs of the agent so far. */
  cpuMs(): number {
    return this.#endedCpuMs + (this.pid === null ? 0 : cpuMs(this.pid));
  }

  /** Runs `rollcall init` or `rollcall enroll`, and resolves with the output. */
  async setUp(...args: string[]): Promise<string> {
    const home = this.#home;
    const flags = ['--config', `${home}/etc`, '--data-dir', `${home}/data`, '--node', this.name];
    const command = [this.#program, ...args, ...flags, '--client', this.address];
    return (await promisify(execFile)(process.execPath, command, { env: { HOME: home } })).stdout;
  }

  configure(config: object): void {
    writeFileSync(`${this.#home}/etc/bench.json`, JSON.stringify({ log_level: 'warn', ...config }));
  }

  /** The header with the token in this file of the host's folder. */
  headers(file: string): Record<string, string> {
    return { 'X-Consul-Token': readFileSync(`${this.#home}/${file}`, 'utf8').trim() };
  }

  start(nodeFlags: readonly string[] = []): void {
    const { checkout, onLog } = this.#options;
    const args = [
      ...launcherFlagsOf(this.name.startsWith('server-'), checkout),
      ...nodeFlags,
      this.#program,
      'agent',
      '--config',
      `${this.#home}/etc`,
    ];
    const { env, isReady } = serviceNotifications(`${this.#home}/systemd`);
    this.isReady = isReady;
    const child = spawn(process.execPath, args, {
      env: { HOME: this.#home, ...env, ...mallocEnvOfService(checkout) },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.#child = child;
    endWithBenchmark(child);
    for (const input of [child.stdout, child.stderr])
      createInterface({ input }).on('line', (line) => onLog(line.replace(/^\d\S+ /, '')));
    child.on('exit', (code, signal) => {
      if (this.#child === child) throw new Error(`${this.name} has ended: ${signal ?? code}`);
    });
  }

  async stop(signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    const child = this.#child!;
    this.#endedCpuMs = this.cpuMs();
    this.#child = null;
    child.kill(signal);
    await once(child, 'exit');
  }
}
