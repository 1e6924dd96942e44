/**
 * Three real servers, set up with `rollcall init` and `rollcall enroll`, so with TLS, ACLs and gossip among
 * them.
 */
import { readFile } from 'node:fs/promises';
import { joinTokenIn } from '../../../launcher/host.ts';
import { rssMiB } from '../../support/figures.ts';
import { until } from '../../support/program.ts';
import { type HostOptions, MeasuredHost } from './host.ts';
import { Inspector } from './inspector.ts';

export interface ServersOptions extends HostOptions {
  /** The first two bytes of the addresses, such as `127.25`. */
  readonly network: string;
  /** `http` leaves out the outer one of the two layers of TLS. */
  readonly scheme: string;
  readonly webhookUrl: string;
  readonly isInspected: boolean;
}

const waitMs = 120_000;

export class Servers {
  readonly hosts: readonly [MeasuredHost, MeasuredHost, MeasuredHost];
  readonly remoteUrls: readonly string[];
  readonly #options: ServersOptions;
  readonly #inspectors = new Map<MeasuredHost, Inspector>();

  constructor(options: ServersOptions) {
    this.#options = options;
    const host = (number: number) => {
      const address = `${options.network}.0.${number}`;
      return new MeasuredHost(
        `server-${number}`,
        address,
        options,
        options.isInspected ? [`--inspect=${address}:9229`] : [],
      );
    };
    this.hosts = [host(1), host(2), host(3)];
    this.remoteUrls = this.hosts.map(({ address }) => `${options.scheme}://${address}:8443`);
  }

  get headers(): Record<string, string> {
    return { 'X-Consul-Token': this.hosts[0].read('etc/operator.token') };
  }

  /** Resolves when all three vote. */
  async setUp(): Promise<void> {
    const [first, ...others] = this.hosts;
    const token = joinTokenIn(await first.setUp('init', '--bind', first.address), 'server');
    this.start(first);
    for (const host of others) {
      await host.setUp('enroll', token, '--wait', '60s', '--bind', host.address);
      this.start(host);
    }
    const allVote = async () => {
      const { Servers: all } = await this.api<{ Servers: { Voter: boolean }[] }>(
        '/v1/operator/raft/configuration',
      );
      return all.filter(({ Voter }) => Voter).length === this.hosts.length || undefined;
    };
    await until('all servers vote', allVote, waitMs);
  }

  start(host: MeasuredHost): void {
    const { webhookUrl } = this.#options;
    host.startWith({
      ports: { remote: 8_443 },
      addresses: { remote: host.address },
      remote: { advertise_url: this.remoteUrls[this.hosts.indexOf(host)] },
      event_log: { max_events: 100_000 },
      notify: { receivers: [{ name: 'counter', type: 'webhook', url: webhookUrl }] },
    });
  }

  async stop(host: MeasuredHost, signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    // Node.js does not exit while an inspector is connected.
    this.#inspectors.get(host)?.close();
    this.#inspectors.delete(host);
    await host.stop(signal);
  }

  async inspector(host: MeasuredHost): Promise<Inspector> {
    const open = () => Inspector.open(`${host.address}:9229`);
    if (!this.#inspectors.has(host))
      this.#inspectors.set(host, await until('the inspector listens', open, waitMs));
    return this.#inspectors.get(host)!;
  }

  /** Resolves when all servers that run are in the term of a leader. */
  leader(): Promise<{ host: MeasuredHost; term: number }> {
    const find = async () => {
      const running = this.hosts.filter(({ pid }) => pid !== null);
      type Self = { Stats: { raft: { state: string; term: string } } };
      const all = await Promise.all(
        running.map(async (host) => ({ host, ...(await this.api<Self>('/v1/agent/self', host)).Stats.raft })),
      );
      const leader = all.find(({ state }) => state === 'Leader');
      if (leader === undefined || all.some(({ term }) => term !== leader.term)) return undefined;
      return { host: leader.host, term: Number(leader.term) };
    };
    return until('there is a leader', find, waitMs);
  }

  /** Of all three, since the start of the benchmark. */
  cpuMs(): number {
    return this.hosts.reduce((sum, host) => sum + host.cpuMs(), 0);
  }

  /** The established connections to the remote port of each server, as the kernel counts them. */
  async connections(): Promise<number[]> {
    const table = await readFile('/proc/net/tcp', 'utf8');
    return this.hosts.map(({ address }) => {
      const host = Buffer.from(address.split('.').map(Number)).reverse().toString('hex');
      return table.match(new RegExp(`: ${host}:${(8_443).toString(16)} \\S+ 01 `, 'gi'))?.length ?? 0;
    });
  }

  rssMiB(): number[] {
    return this.hosts.map(({ pid }) => (pid === null ? 0 : Math.round(rssMiB(pid))));
  }

  /** Asks as the operator, with PUT if there is a body. */
  async api<T>(path: string, host = this.hosts[0], body?: object): Promise<T> {
    const write = body && { method: 'PUT', body: JSON.stringify(body) };
    return (await (await host.request(path, { headers: this.headers, ...write })).json()) as T;
  }
}
