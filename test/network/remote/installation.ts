/**
 * An enrolled cluster whose remote hosts are behind NAT, with a subscriber and a webhook. It needs
 * `prepareNamespaces`.
 */
import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { until } from '../../bench/support/program.ts';
import { packagedCommand } from '../../launcher/command.ts';
import { Host, type HostOptions, joinTokenIn } from '../../launcher/host.ts';
import { Program } from '../../launcher/program.ts';
import { Network } from '../network.ts';
import { Receivers } from '../receivers.ts';
import { Report } from '../report.ts';
import { Nat, runIn } from './nat.ts';

export const publicName = 'agents.example.com';

export interface LoggedEvent {
  readonly Kind: string;
  readonly Node: string;
  readonly Check: string;
  readonly To: string;
  readonly Output: string;
  readonly ObservedAt: string;
  readonly Evidence: Readonly<Record<string, unknown>> | null;
}

export class Installation {
  readonly report = new Report();
  /** `edge` runs the reverse proxy, and `exit` the proxy of the remote hosts. */
  readonly network = new Network(0, ['s1', 's2', 's3', 'edge', 'exit']);
  readonly receivers = new Receivers(this.network, this.report);
  readonly events: LoggedEvent[] = [];
  readonly #logs: string;
  readonly #hosts = new Map<string, Host>();
  readonly #namespaces = new Map<string, string>();
  readonly #processes = new Map<string, Program>();

  constructor(logFolder: string) {
    this.#logs = logFolder;
    writeFileSync('/proc/sys/net/ipv4/ip_forward', '1');
    for (const host of ['s1', 's2', 's3', 'edge', 'exit']) {
      this.#add(host, this.network.namespace(host), {
        bind: this.network.address(host),
        client: '0.0.0.0',
        operator: 'self',
      });
      runIn(this.network.namespace(host), `ip route add default via ${this.network.testAddress}`);
    }
    this.resolveTo(null);
    execFileSync('mount', ['-n', '--bind', '/run/hosts', '/etc/hosts']);
  }

  /** Lets the public name lead to a host. With null, its lookup fails. */
  resolveTo(host: string | null): void {
    writeFileSync(
      '/run/hosts',
      `127.0.0.1 localhost\n${host ? `${this.network.address(host)} ${publicName}\n` : ''}`,
    );
  }

  /** Sets up the servers with `init` and `enroll`. Their remote port is 8443. */
  async startServers(count: 1 | 3, url: string): Promise<void> {
    const token = joinTokenIn(await this.#host('s1').setUp('init'), 'server');
    for (const host of ['s1', 's2', 's3'].slice(0, count)) {
      if (host !== 's1') await this.#host(host).setUp('enroll', token, '--wait', '60s');
      this.configure(host, {
        ports: { remote: 8443 },
        addresses: { remote: '0.0.0.0' },
        remote: { advertise_url: url },
        notify: this.receivers.config,
      });
      this.startAgent(host);
    }
    const voters = async () => (await this.#host('s1').voters()) === count || undefined;
    await until('all servers vote', voters, 120_000);
    const { url: api, headers } = this.#host('s1');
    get(`${api}/v1/events/stream?after=0`, { headers }, (input) =>
      createInterface({ input }).on('line', (line) => {
        const event: LoggedEvent | null = line.startsWith('data: ') ? JSON.parse(line.slice(6)) : null;
        if (!event?.Node) return;
        this.events.push(event);
        // The joins of a crowd would bury everything else.
        if (/joined|enrolled/.test(event.Kind) && event.Node.startsWith('host-')) return;
        this.report.log(
          `${event.Kind} ${event.Node} ${event.Check} ${event.To} ${event.Output.slice(0, 200)}`,
        );
      }),
    );
  }

  async joinToken(): Promise<string> {
    return (await this.api<{ Token: string }>('/v1/join-tokens', { role: 'remote', ttl: '1h' })).Token;
  }

  async addNat(host: string): Promise<Nat> {
    this.#add(host, host);
    return Nat.create(host);
  }

  /** Runs `rollcall enroll`, and rejects with its output if it fails. */
  async enroll(host: string, ...flags: string[]): Promise<string> {
    return this.#host(host).setUp('enroll', await this.joinToken(), ...flags);
  }

  /**
   * Starts the agent of an enrolled remote host with a TTL check `probe`, and waits until the servers have
   * that check.
   */
  async startRemote(host: string, failedAfter = '15s'): Promise<void> {
    const checks = [{ id: 'probe', name: 'probe', ttl: '1h', status: 'passing' }];
    this.configure(host, { remote: { failed_after: failedAfter }, checks });
    this.startAgent(host);
    await this.#untilProbeIs(host, 'passing', 90_000);
    // The agent accepts a token without a connection only if it has seen that token before.
    await this.setProbe(host, 'pass');
  }

  configure(host: string, config: object): void {
    this.#host(host).configure(config);
  }

  startAgent(host: string): void {
    this.#processes.set(host, this.#host(host).start());
  }

  /** Starts a program on a host. Its output is in the log `name`. */
  start(name: string, host: string, ...command: string[]): void {
    const args = ['netns', 'exec', this.#namespaces.get(host)!, ...command];
    this.#processes.set(
      name,
      new Program('ip', args, this.#env(host), { file: `${this.#logs}/${name}.log` }),
    );
  }

  signal(name: string, signal: NodeJS.Signals): void {
    this.#processes.get(name)!.signal(signal);
  }

  stop(name: string, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    return this.#processes.get(name)!.kill(signal);
  }

  log(name: string): string {
    return readFileSync(`${this.#logs}/${name}.log`, 'utf8');
  }

  /** Runs `rollcall` on a host. Resolves with its output, or rejects with it. */
  command(host: string, ...args: string[]): Promise<string> {
    return this.#host(host).outputOf(...args);
  }

  run(host: string, ...command: string[]): Promise<string> {
    return new Promise((resolve, reject) => {
      const args = ['netns', 'exec', this.#namespaces.get(host)!, ...command];
      execFile('ip', args, { env: this.#env(host) }, (error, stdout, stderr) =>
        error ? reject(new Error(stdout + stderr)) : resolve(stdout + stderr),
      );
    });
  }

  /** Asks the first server as the operator, with PUT if there is a body. */
  api<T>(path: string, body?: object): Promise<T> {
    return this.#host('s1').api(path, body);
  }

  /** Gives the check `probe` a result, through the API on the remote host. */
  async setProbe(host: string, action: 'pass' | 'warn'): Promise<void> {
    const header = `X-Consul-Token: ${this.#host(host).read('etc/admin.token')}`;
    await this.run(
      host,
      'curl',
      '-fsS',
      '-XPUT',
      '-H',
      header,
      `http://127.0.0.1:8500/v1/agent/check/${action}/probe`,
    );
  }

  /** Rejects unless a change on the host reaches the servers. */
  async expectConnected(host: string): Promise<void> {
    for (const [action, status] of [
      ['warn', 'warning'],
      ['pass', 'passing'],
    ] as const) {
      await this.setProbe(host, action);
      await this.#untilProbeIs(host, status, 60_000);
    }
  }

  /**
   * Causes a fault, waits, and rejects if the servers have logged anything about the host itself or if it is
   * not connected.
   */
  async expectNothing(host: string, what: string, fault: () => unknown, waitMs = 22_000): Promise<void> {
    this.report.log(`--- ${what}`);
    const from = this.events.length;
    await fault();
    await pause(waitMs);
    const logged = this.events.slice(from).filter(({ Node, Check }) => Node === host && Check !== 'probe');
    assert.equal(logged.map(({ Kind, Output }) => `${Kind} ${Output}`).join('\n'), '', what);
    await this.expectConnected(host);
  }

  /** Waits for an event that is logged from now on. */
  nextEvent(
    what: string,
    matches: (event: LoggedEvent) => boolean,
    timeoutMs = 60_000,
  ): Promise<LoggedEvent> {
    const from = this.events.length;
    return until(what, async () => this.events.slice(from).find(matches), timeoutMs);
  }

  #untilProbeIs(host: string, status: string, timeoutMs: number): Promise<unknown> {
    const probe = async () =>
      (await this.api<{ CheckID: string; Status: string }[]>(`/v1/health/node/${host}`)).find(
        ({ CheckID, Status }) => CheckID === 'probe' && Status === status,
      );
    return until(`the check of ${host} is ${status} on the servers`, probe, timeoutMs);
  }

  #add(name: string, namespace: string, options: HostOptions = {}): void {
    const [prefix, output] = [['ip', 'netns', 'exec', namespace], { file: `${this.#logs}/${name}.log` }];
    mkdirSync(`/run/${name}`);
    this.#namespaces.set(name, namespace);
    this.#hosts.set(
      name,
      new Host(name, `/run/${name}`, { prefix, output, command: packagedCommand(), ...options }),
    );
  }

  #host(name: string): Host {
    return this.#hosts.get(name)!;
  }

  /** Without the proxy variables of the machine. */
  #env(host: string): NodeJS.ProcessEnv {
    return { PATH: process.env.PATH, HOME: `/run/${host}`, NO_COLOR: '1' };
  }
}
