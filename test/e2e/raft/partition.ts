/**
 * A proxy that can partition a network of real processes on the loopback interface, without root. Each agent
 * binds to 127.0.1.n and advertises 127.0.2.n, which is an address of the proxy. In a partition, packets are
 * dropped, and connections stay open without data, as in a real one; they continue when it is healed.
 */
import { createSocket, type Socket as UdpSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { fileURLToPath } from 'node:url';
import type { Ports } from '../../launcher/host.ts';
import type { TestAgent } from '../agents.ts';

interface Host {
  readonly name: string;
  /** Address to which the agent binds. */
  readonly bind: string;
  /** Address of the proxy, which the agent advertises. */
  readonly advertised: string;
  readonly ports: Ports;
  readonly udp: UdpSocket;
  readonly listeners: Server[];
}

/** One connection through the proxy. */
interface Flow {
  readonly from: Host;
  readonly to: Host;
  readonly client: Socket;
  /** Null until both directions are open. */
  upstream: Socket | null;
  isOver: boolean;
}

export class Partition {
  readonly #hosts: Host[] = [];
  readonly #flows = new Set<Flow>();
  /** `from>to` */
  readonly #cuts = new Set<string>();

  /** Returns the options and the environment of an agent with these ports. */
  async add(name: string, ports: Ports): Promise<{ flags: string[]; env: Record<string, string> }> {
    const number = this.#hosts.length + 1;
    const host: Host = {
      name,
      bind: `127.0.1.${number}`,
      advertised: `127.0.2.${number}`,
      ports,
      udp: createSocket('udp4'),
      listeners: [],
    };
    this.#hosts.push(host);
    host.udp.bind(ports.serf, host.advertised);
    host.udp.on('message', (packet, { address }) => this.#forward(packet, address, host));
    // Sending fails while the agent is down.
    host.udp.on('error', () => {});
    await once(host.udp, 'listening');
    for (const port of [ports.serf, ports.server]) {
      const listener = createServer({ pauseOnConnect: true }, (socket) => this.#accept(socket, host, port));
      host.listeners.push(listener.listen(port, host.advertised));
      await once(listener, 'listening');
    }
    const preload = fileURLToPath(new URL('source-address.cjs', import.meta.url));
    return {
      flags: ['--bind', host.bind, '--advertise', host.advertised],
      env: { NODE_OPTIONS: `--require "${preload}"`, TEST_SOURCE_ADDRESS: host.bind },
    };
  }

  /** Address for `--join`. */
  addressOf(name: string): string {
    const { advertised, ports } = this.#host(name);
    return `${advertised}:${ports.serf}`;
  }

  /** Drops everything from one host to the other, but not in the opposite direction. */
  cut(from: TestAgent, to: TestAgent): void {
    this.#cuts.add(`${from.name}>${to.name}`);
    this.#apply();
  }

  /** Drops everything between members of different groups. */
  split(...groups: ReadonlyArray<readonly TestAgent[]>): void {
    for (const group of groups) {
      for (const other of groups) {
        if (other === group) continue;
        for (const from of group) for (const to of other) this.#cuts.add(`${from.name}>${to.name}`);
      }
    }
    this.#apply();
  }

  heal(): void {
    this.#cuts.clear();
    this.#apply();
  }

  close(): void {
    for (const { udp, listeners } of this.#hosts) {
      udp.close();
      for (const listener of listeners) listener.close();
    }
    for (const { client, upstream } of this.#flows) {
      client.destroy();
      upstream?.destroy();
    }
  }

  #host(name: string): Host {
    const host = this.#hosts.find((each) => each.name === name);
    if (host === undefined) throw new Error(`no host ${name}`);
    return host;
  }

  #isOpen(from: Host, to: Host): boolean {
    return !this.#cuts.has(`${from.name}>${to.name}`);
  }

  /** Sends from the proxy address of the sender, so that the receiver can respond. */
  #forward(packet: Buffer, address: string, to: Host): void {
    const from = this.#hosts.find(({ bind }) => bind === address);
    if (from !== undefined && this.#isOpen(from, to)) from.udp.send(packet, to.ports.serf, to.bind);
  }

  #accept(client: Socket, to: Host, port: number): void {
    client.on('error', () => {});
    const from = this.#hosts.find(({ bind }) => bind === client.remoteAddress);
    // A connection that is already closed has no remote address.
    if (from === undefined) {
      client.destroy();
      return;
    }
    const flow: Flow = { from, to, client, upstream: null, isOver: false };
    this.#flows.add(flow);
    client.on('data', (bytes) => flow.upstream?.write(bytes));
    client.once('close', () => this.#close(flow));
    this.#update(flow, port);
  }

  #apply(): void {
    for (const flow of this.#flows) this.#update(flow, flow.client.localPort ?? 0);
  }

  /** Pauses or resumes a connection according to the partition. */
  #update(flow: Flow, port: number): void {
    const { from, to, client } = flow;
    const [there, back] = [this.#isOpen(from, to), this.#isOpen(to, from)];
    if (flow.isOver) {
      if (there && back) this.#close(flow);
      return;
    }
    if (flow.upstream === null) {
      if (!there || !back) return;
      flow.upstream = connect(port, to.bind);
      flow.upstream.on('error', () => {});
      flow.upstream.on('data', (bytes) => client.write(bytes));
      flow.upstream.once('close', () => this.#close(flow));
    }
    if (there) client.resume();
    else client.pause();
    if (back) flow.upstream.resume();
    else flow.upstream.pause();
  }

  /** One side has closed the connection. The other side is closed when the partition is healed. */
  #close(flow: Flow): void {
    flow.isOver = true;
    if (!this.#isOpen(flow.from, flow.to) || !this.#isOpen(flow.to, flow.from)) return;
    this.#flows.delete(flow);
    flow.client.destroy();
    flow.upstream?.destroy();
  }
}
