/** A bridge with one network namespace for each host, and firewall rules and delays between them. */
import { execFileSync } from 'node:child_process';
import { DelayLine } from './delay-line.ts';

export interface Filter {
  /** Expression of nftables, such as `tcp dport 8300`. Default: all packets. */
  readonly match?: string;
  /** Answer with a TCP reset or "port unreachable". Default: drop silently. */
  readonly reject?: boolean;
}

const emptyRules = `flush ruleset
add table ip faults
add chain ip faults input { type filter hook input priority 0; }`;

export class Network {
  /** Address of the test process on the bridge. Rules between hosts do not affect it. */
  readonly testAddress: string;
  readonly #subnet: number;
  readonly #hosts: readonly string[];

  /** `subnet` (0 to 255) separates several networks of one process. */
  constructor(subnet: number, hosts: readonly string[]) {
    this.#subnet = subnet;
    this.#hosts = hosts;
    this.testAddress = `10.99.${subnet}.254`;
    const bridge = `bridge${subnet}`;
    const batch = ['-batch', '-'];
    execFileSync('ip', batch, {
      input: `link add ${bridge} up type bridge\naddress add ${this.testAddress}/24 dev ${bridge}\n`,
    });
    for (const host of hosts) {
      const name = this.namespace(host);
      execFileSync('ip', batch, {
        input: `netns add ${name}\nlink add ${name} up master ${bridge} type veth peer name eth0 netns ${name}\n`,
      });
      this.#exec(
        host,
        ['ip', ...batch],
        `link set lo up\nlink set eth0 up\naddress add ${this.address(host)}/24 dev eth0`,
      );
    }
    this.repair();
  }

  namespace(host: string): string {
    return `net${this.#subnet}-${host}`;
  }

  address(host: string): string {
    return `10.99.${this.#subnet}.${this.#hosts.indexOf(host) + 1}`;
  }

  hostAt(address: string): string {
    return this.#hosts.find((host) => this.address(host) === address) ?? address;
  }

  /**
   * Filters at the destination: with a rule at the source, `send` would fail, which it does not on a broken
   * network.
   */
  block(from: readonly string[], to: readonly string[], { match = '', reject = false }: Filter = {}): void {
    const actions = reject
      ? ['tcp flags & rst == 0 reject with tcp reset', 'meta l4proto udp reject']
      : ['drop'];
    for (const host of to) {
      const sources = from.filter((other) => other !== host).map((other) => this.address(other));
      if (sources.length === 0) continue;
      for (const action of actions)
        this.#addRule(host, `ip saddr { ${sources.join(', ')} } ${match} ${action}`);
    }
  }

  /** Puts a delay line between the host and the bridge. Call it at most once for each host. */
  async addDelayLine(host: string): Promise<DelayLine> {
    const line = new DelayLine('tap', `near-${host}`, `far-${host}`);
    await line.set(0);
    execFileSync('ip', ['-batch', '-'], {
      input: `link add slow-${host} up type bridge
        link set near-${host} up master slow-${host}
        link set far-${host} up master bridge${this.#subnet}
        link set ${this.namespace(host)} master slow-${host}\n`,
    });
    return line;
  }

  /** The host cannot connect to this TCP port of the test process. */
  blockTestPort(host: string, port: number): void {
    this.#addRule(host, `ip saddr ${this.testAddress} tcp sport ${port} drop`);
  }

  repair(): void {
    for (const host of this.#hosts) this.#exec(host, ['nft', emptyRules]);
  }

  /** The servers to which the host has an RPC connection. */
  serversOf(host: string): string[] {
    const sockets = this.#exec(host, ['ss', '-Htn', 'state', 'established', 'dport = :8300']);
    return [...sockets.matchAll(/([\d.]+):8300/g)].map((match) => this.hostAt(match[1]!));
  }

  #addRule(host: string, rule: string): void {
    this.#exec(host, ['nft', `add rule ip faults input ${rule}`]);
  }

  #exec(host: string, command: readonly string[], input?: string): string {
    return execFileSync('nsenter', [`--net=/run/netns/${this.namespace(host)}`, ...command], {
      encoding: 'utf8',
      input: input === undefined ? '' : `${input}\n`,
    });
  }
}
