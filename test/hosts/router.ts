/**
 * The router of a scenario: a network namespace that connects the hosts with each other, and with nothing
 * else.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { HttpServer } from '../http/server.ts';
import { run } from './commands.ts';

/** Each network is a /24 in which the router has the address that ends in `.1`. */
const networks = {
  /** A private network in a data center. */
  lan: { prefix: '10.20.0', mtu: 1500 },
  /** Rented hosts, which have only a public address. */
  public: { prefix: '203.0.113', mtu: 1500 },
  /**
   * A tunnel such as WireGuard. Like a badly configured one, it silently drops larger packets, and all
   * fragments.
   */
  vpn: { prefix: '100.64.0', mtu: 1280 },
  /**
   * A branch office. Its hosts reach `internetAddress`, but no packet passes between it and the other
   * networks, except after `forwardPort`.
   */
  office: { prefix: '192.168.1', mtu: 1500 },
} as const;

/** The address of services that are not on a host, such as the webhook. Every host reaches it. */
export const internetAddress = '198.51.100.10';

/**
 * The IPv4 address of each interface of a host, as in `{ eth0: '10.20.0.11' }`. The address selects the
 * network.
 */
export type Interfaces = Readonly<Record<string, string>>;

// TCP is left alone: it agrees on a segment size that fits, and the kernel shows several segments to these
// rules as one packet.
const firewall = `
  table ip router {
    counter dropped {}
    counter large {}
    chain tunnel {
      ip frag-off & 0x3fff != 0 counter name dropped drop
      ip protocol != tcp ip length > ${networks.vpn.mtu} counter name dropped drop
      ip protocol udp ip length > 1000 counter name large
    }
    chain arriving {
      type filter hook prerouting priority raw
      ip daddr ${networks.vpn.prefix}.0/24 goto tunnel
      ip saddr ${networks.vpn.prefix}.0/24 goto tunnel
    }
    chain forwarded {
      type filter hook forward priority filter
      iifname office oifname != office drop
      oifname office iifname != office drop
    }
  }`;

export class Router {
  readonly #namespace: string;
  /** The router's ends of the cables of each host, by the namespace of the host. */
  readonly #ports = new Map<string, string[]>();
  #portCount = 0;

  /** `namespace` is the name for `ip netns`. */
  constructor(namespace: string) {
    this.#namespace = namespace;
  }

  async start(): Promise<void> {
    await run(['ip', 'netns', 'add', this.#namespace]);
    await ip(this.#namespace, [
      'link set lo up',
      `address add ${internetAddress}/32 dev lo`,
      ...Object.entries(networks).flatMap(([name, { prefix, mtu }], index) => [
        // Without an address of its own, a bridge changes its MAC address when a host is unplugged.
        `link add ${name} address 02:00:00:00:00:0${index} mtu ${mtu} up type bridge`,
        `address add ${prefix}.1/24 dev ${name}`,
      ]),
    ]);
    await run(this.inside(['sh', '-c', 'echo 1 >/proc/sys/net/ipv4/ip_forward']));
    await run(this.inside(['nft', '--file', '-']), { input: firewall });
  }

  /**
   * Returns a command that runs `command` on this machine, but in the network of the router, from where it
   * reaches all hosts.
   */
  inside(command: readonly string[]): string[] {
    return ['nsenter', `--net=/run/netns/${this.#namespace}`, ...command];
  }

  /**
   * Creates the interfaces in the namespace of a host. The first one gets the default route, and a tunnel the
   * routes to other hosts.
   */
  async connect(namespace: string, interfaces: Interfaces): Promise<void> {
    const ports: string[] = [];
    this.#ports.set(namespace, ports);
    for (const [name, address] of Object.entries(interfaces)) {
      const [network, { prefix, mtu }] = networkOf(address);
      const port = `port${++this.#portCount}`;
      ports.push(port);
      const peer = `name ${name} address ${macAddressOf(address)} mtu ${mtu} netns ${namespace}`;
      await ip(this.#namespace, [`link add ${port} mtu ${mtu} master ${network} up type veth peer ${peer}`]);
      const destinations = [
        ...(ports.length === 1 ? ['default'] : []),
        ...(network === 'vpn' ? [networks.lan, networks.public].map((other) => `${other.prefix}.0/24`) : []),
      ];
      await ip(namespace, [
        `address add ${address}/24 dev ${name}`,
        `link set ${name} up`,
        ...destinations.map((destination) => `route add ${destination} via ${prefix}.1`),
      ]);
    }
  }

  /** Removes the interfaces that `connect` has created. */
  async disconnect(namespace: string): Promise<void> {
    const ports = this.#ports.get(namespace) ?? [];
    this.#ports.delete(namespace);
    await ip(
      this.#namespace,
      ports.map((port) => `link delete ${port}`),
    );
  }

  /**
   * Silently drops all packets between these addresses and the other hosts of their network, until
   * `endSplit`. All still reach `internetAddress`.
   */
  async split(addresses: readonly string[]): Promise<void> {
    const side = `{ ${addresses.join(', ')} }`;
    const rules = `
      table bridge split {
        chain forwarded {
          type filter hook forward priority filter
          ip saddr ${side} ip daddr != ${side} drop
          ip daddr ${side} ip saddr != ${side} drop
        }
      }`;
    await run(this.inside(['nft', '--file', '-']), { input: rules });
  }

  async endSplit(): Promise<void> {
    await run(this.inside(['nft', 'delete', 'table', 'bridge', 'split']));
  }

  /**
   * Forwards a TCP port of `internetAddress` to the same port of a host, with NAT in both directions: that
   * host sees only the router's address, and still cannot connect to the office. A later call replaces the
   * earlier one.
   *
   * With NAT, the kernel reassembles fragments, so `tunnelPackets` no longer counts them as dropped.
   */
  async forwardPort(port: number, address: string): Promise<void> {
    const rules = `
      table ip forwarding
      delete table ip forwarding
      table ip forwarding {
        chain arriving {
          type nat hook prerouting priority dstnat
          ip daddr ${internetAddress} tcp dport ${port} dnat to ${address}
        }
        chain leaving {
          type nat hook postrouting priority srcnat
          ct status dnat masquerade
        }
      }
      insert rule ip router forwarded ct status dnat accept`;
    await run(this.inside(['nft', '--file', '-']), { input: rules });
  }

  /**
   * Counts the packets that the tunnel has dropped, and the UDP packets of more than 1,000 bytes that it has
   * carried.
   */
  async tunnelPackets(): Promise<{ dropped: number; large: number }> {
    const count = async (name: string) => {
      const text = await run(this.inside(['nft', 'list', 'counter', 'ip', 'router', name]));
      return Number(/packets (\d+)/.exec(text)![1]);
    };
    return { dropped: await count('dropped'), large: await count('large') };
  }

  /** Makes a server of this process listen on a port of `internetAddress`. */
  async listen({ listener }: HttpServer, port: number): Promise<void> {
    // Node.js cannot open a socket in another namespace, but it can use one that a child process has opened
    // there.
    const script = `const server = net.createServer().listen(${port}, '${internetAddress}', () =>
      process.send('', server, () => process.exit()))`;
    const [program, ...args] = this.inside([process.execPath, '--eval', script]);
    const child = spawn(program!, args, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
    const [[, socket]] = await Promise.all([once(child, 'message'), once(child, 'exit')]);
    await once(listener.listen(socket).unref(), 'listening');
  }
}

/** Runs commands of `ip` in a namespace. */
export async function ip(namespace: string, commands: readonly string[]): Promise<void> {
  await run(['ip', '-netns', namespace, '-batch', '-'], { input: commands.join('\n') });
}

function networkOf(address: string) {
  const found = Object.entries(networks).find(([, { prefix }]) => address.startsWith(`${prefix}.`));
  if (found === undefined) throw new Error(`${address} is in none of the networks of test/hosts/router.ts`);
  return found;
}

/**
 * A host keeps its MAC address across boots, or its neighbors would not reach it until their ARP entries
 * expire.
 */
function macAddressOf(address: string): string {
  const bytes = address.split('.').map((part) => Number(part).toString(16).padStart(2, '0'));
  return ['02', '01', ...bytes].join(':');
}
