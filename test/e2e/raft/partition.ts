/**
 * A proxy that can partition a network of real processes on the loopback interface, without root. Each agent binds to 127.0.1.n and
 * advertises 127.0.2.n, which is an address of the proxy. In a partition, packets are dropped, and connections stay open without
 * data, as in a real one; they continue when it is healed.
 */
import { createSocket, type Socket as UdpSocket } from 'node:dgram';
import { once } from 'node:events';
import { readdir, readFile, readlink } from 'node:fs/promises';
import { connect, createServer, type Server, type Socket } from 'node:net';
import type { Ports, TestAgent } from '../agents.ts';

interface Host {
  readonly name: string;
  /** Address to which the agent binds. */
  readonly bind: string;
  /** Address of the proxy, which the agent advertises. */
  readonly advertised: string;
  readonly ports: Ports;
  readonly udp: UdpSocket;
  readonly listeners: Server[];
  agent: TestAgent | null;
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

  /** Returns the address options of an agent with these ports. */
  async add(name: string, ports: Ports): Promise<string[]> {
    const number = this.#hosts.length + 1;
    const host: Host = {
      name,
      bind: `127.0.1.${number}`,
      advertised: `127.0.2.${number}`,
      ports,
      udp: createSocket('udp4'),
      listeners: [],
      agent: null,
    };
    this.#hosts.push(host);
    host.udp.bind(ports.serf, host.advertised);
    host.udp.on('message', (packet, { address }) => this.#forward(packet, address, host));
    // Sending fails while the agent is down.
    host.udp.on('error', () => {});
    await once(host.udp, 'listening');
    for (const port of [ports.serf, ports.server]) {
      const listener = createServer(
        { pauseOnConnect: true },
        (socket) => void this.#accept(socket, host, port),
      );
      host.listeners.push(listener.listen(port, host.advertised));
      await once(listener, 'listening');
    }
    return ['--bind', host.bind, '--advertise', host.advertised];
  }

  /** Address for `--join`. */
  addressOf(name: string): string {
    const { advertised, ports } = this.#host(name);
    return `${advertised}:${ports.serf}`;
  }

  /** The process id is needed to find the agent to which a connection belongs. */
  watch(agent: TestAgent): void {
    this.#host(agent.name).agent = agent;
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

  async #accept(client: Socket, to: Host, port: number): Promise<void> {
    client.on('error', () => {});
    let from: Host | null = null;
    // While other connections open and close, a read of `/proc/net/tcp` can miss a line.
    for (let tries = 0; from === null && tries < 3; tries++) from = await this.#ownerOf(client);
    // No partition would cut a connection without an owner. The agent connects again.
    if (from === null) client.destroy();
    if (from === null || client.destroyed) return;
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

  /** Finds the host whose process opened the connection, in `/proc`. */
  async #ownerOf(client: Socket): Promise<Host | null> {
    const table = await readFile('/proc/net/tcp', 'utf8');
    // The kernel uses one source port for connections to several addresses, so the ports alone do not identify a connection.
    const ends = [
      procAddress(client.remoteAddress, client.remotePort),
      procAddress(client.localAddress, client.localPort),
    ].join(' ');
    const line = table.split('\n').find((each) => each.includes(ends));
    const inode = line?.trim().split(/\s+/)[9];
    if (inode === undefined) return null;
    for (const host of this.#hosts) {
      if (host.agent !== null && (await holds(host.agent.process.pid, `socket:[${inode}]`))) return host;
    }
    return null;
  }
}

/** An IPv4 address and a port as `/proc/net/tcp` has them on a little-endian machine. */
function procAddress(address = '', port = 0): string {
  const bytes = Buffer.from(address.split('.').map(Number).reverse());
  return `${bytes.toString('hex')}:${port.toString(16).padStart(4, '0')}`.toUpperCase();
}

async function holds(pid: number, target: string): Promise<boolean> {
  const folder = `/proc/${pid}/fd`;
  for (const fd of await readdir(folder).catch(() => [])) {
    if ((await readlink(`${folder}/${fd}`).catch(() => '')) === target) return true;
  }
  return false;
}
