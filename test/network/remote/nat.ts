/**
 * A host behind a router with NAT. The namespace of the test stands for the internet:
 *
 *     host 192.168.1.2 ── router ── delay line ── the test ── bridge with servers and proxies
 */
import { execFileSync } from 'node:child_process';
import { DelayLine } from '../delay-line.ts';

let routers = 0;

export function runIn(namespace: string, command: string): string {
  return execFileSync('ip', ['netns', 'exec', namespace, 'sh', '-ec', command], { encoding: 'utf8' });
}

export class Nat {
  /** The namespace of the host. */
  readonly namespace: string;
  readonly #router: string;
  readonly #number = ++routers;
  readonly #line = new DelayLine('tun', `link${this.#number}`, `wan${this.#number}`);
  #lastByte = 2;

  private constructor(name: string) {
    this.namespace = name;
    this.#router = `router-${name}`;
  }

  static async create(name: string): Promise<Nat> {
    const nat = new Nat(name);
    await nat.setLink();
    const [link, wan, router] = [`link${nat.#number}`, `wan${nat.#number}`, nat.#router];
    execFileSync('ip', ['-batch', '-'], {
      input: `netns add ${name}
        netns add ${router}
        link set ${wan} netns ${router}
        address add 100.64.${nat.#number}.1/24 dev ${link}
        link set ${link} up txqueuelen 10000
        link add name lan netns ${router} type veth peer name eth0 netns ${name}\n`,
    });
    runIn(
      router,
      `ip address add 192.168.1.1/24 dev lan; ip link set lan up
      ip address add ${nat.#address}/24 dev ${wan}; ip link set ${wan} up txqueuelen 10000; ip route add default dev ${wan}
      echo 1 > /proc/sys/net/ipv4/ip_forward
      nft 'add table ip nat; add chain ip nat out { type nat hook postrouting priority 100; }; add rule ip nat out oif ${wan} masquerade'
      nft 'add table ip faults; add chain ip faults forward { type filter hook forward priority 0; }'`,
    );
    runIn(
      name,
      'ip link set lo up; ip address add 192.168.1.2/24 dev eth0; ip link set eth0 up; ip route add default via 192.168.1.1',
    );
    return nat;
  }

  get #address(): string {
    return `100.64.${this.#number}.${this.#lastByte}`;
  }

  /** A loss of 1 takes the link down. */
  setLink({ roundTripMs = 150, loss = 0 } = {}): Promise<void> {
    return this.#line.set(roundTripMs, loss);
  }

  changePublicAddress(): void {
    const [wan, old] = [`wan${this.#number}`, this.#address];
    this.#lastByte += 1;
    runIn(
      this.#router,
      `ip address del ${old}/24 dev ${wan}; ip address add ${this.#address}/24 dev ${wan}; ip route replace default dev ${wan}`,
    );
  }

  /** The host's connections to other hosts, each with its own port and the other end as `ADDRESS:PORT`. */
  connections(): { port: string; to: string }[] {
    const sockets = runIn(this.namespace, 'ss -Htn state established src 192.168.1.2');
    return [...sockets.matchAll(/:(\d+) +(\S+)/g)].map(([, port = '', to = '']) => ({ port, to }));
  }

  /** Lets the router silently drop the packets that match an expression of nftables. */
  drop(match: string): void {
    runIn(this.#router, `nft 'add rule ip faults forward ${match} drop'`);
  }

  dropNothing(): void {
    runIn(this.#router, 'nft flush chain ip faults forward');
  }

  /** Bytes that the network interface of the host has sent and received. */
  bytes(): number {
    const counters = runIn(this.namespace, 'cd /sys/class/net/eth0/statistics; cat rx_bytes tx_bytes');
    return counters.split('\n').reduce((sum, line) => sum + Number(line), 0);
  }
}
