/**
 * Random faults of the network, of disks and of the way to the receivers. Each lasts until it is repaired.
 */
import type { FirewallRule } from '../machine/firewall.ts';
import type { SeededRandom } from '../machine/random.ts';
import type { WholeSystem } from './cluster.ts';
import type { SystemHost } from './host.ts';
import { receiverNames } from './receivers.ts';

export interface LastingFault {
  readonly text: string;
  /** The hosts that it affects most. */
  readonly hosts: readonly SystemHost[];
  repair(): void;
}

/** Relative frequency of each kind. */
export const lastingShares = {
  split: 4,
  repeatedSplit: 1,
  oneWayCut: 2,
  partialCut: 3,
  loss: 1,
  reject: 2,
  blockUdp: 1,
  blockGossip: 1,
  sizeLimit: 1,
  fullDisk: 1,
  blockReceivers: 1,
  wrongClock: 1,
  slowDisks: 1,
} as const;
export type LastingFaultKind = keyof typeof lastingShares;

type Sides = readonly [readonly SystemHost[], readonly SystemHost[]];

export class LastingFaults {
  readonly #system: WholeSystem;
  readonly #random: SeededRandom;

  constructor(system: WholeSystem, random: SeededRandom) {
    this.#system = system;
    this.#random = random;
  }

  split(): LastingFault {
    return this.#cut('split', this.#halves());
  }

  repeatedSplit(): LastingFault {
    const system = this.#system;
    const sides = this.#halves();
    const first = this.#cut('repeated split', sides);
    let repair: (() => void) | null = first.repair;
    const toggleLater = () => system.clock.after(this.#random.between(2_000, 12_000), toggle);
    const toggle = (): void => {
      repair?.();
      repair = repair === null ? system.cut(...sides) : null;
      system.note(`the repeated split ${repair === null ? 'pauses' : 'continues'}`);
      timer = toggleLater();
    };
    let timer = toggleLater();
    return {
      ...first,
      repair: () => {
        timer.cancel();
        repair?.();
      },
    };
  }

  oneWayCut(): LastingFault {
    const [a, b] = this.#anySides();
    return this.#cut('one-way cut', this.#random.chance(0.5) ? [a, b] : [b, a], { isOneWay: true });
  }

  /** Non-transitive: other hosts reach both sides. */
  partialCut(): LastingFault {
    return this.#cut('partial cut', this.#groups());
  }

  loss(): LastingFault {
    const lossShare = this.#random.pick([0.02, 0.1, 0.2, 0.3]);
    return this.#cut(`loss of ${lossShare * 100} %`, this.#allOrSides(), { lossShare });
  }

  reject(): LastingFault {
    const action = this.#random.pick(['reject', 'prohibit', 'reset'] as const);
    return this.#cut(`firewall (${action})`, this.#anySides(), { action });
  }

  blockUdp(): LastingFault {
    return this.#cut('UDP blocked', this.#allOrSides(), { traffic: ['gossip-udp'] });
  }

  blockGossip(): LastingFault {
    return this.#cut('gossip port blocked', this.#anySides(), { traffic: ['gossip-udp', 'gossip-tcp'] });
  }

  sizeLimit(): LastingFault {
    const { servers } = this.#system;
    const bytesMax = this.#random.pick([500, 1_000, 1_300]);
    const sides: Sides = this.#random.chance(0.5) ? [servers, servers] : this.#allOrSides();
    return this.#cut(`limit of ${bytesMax} bytes`, sides, { bytesMax });
  }

  fullDisk(): LastingFault {
    const { hosts, servers } = this.#system;
    const chosen = this.#random.pick([[this.#server()], [this.#random.pick(hosts)], servers]);
    const full = chosen.filter(({ host }) => !host.disk.isFull);
    const set = (isFull: boolean) => {
      for (const { host } of full) host.disk.isFull = isFull;
      this.#system.truth.sample();
    };
    set(true);
    return { text: `full disk: ${this.#names(full)}`, hosts: full, repair: () => set(false) };
  }

  /** One host at a time, because the checkers compare the times of events with the true time. */
  wrongClock(): LastingFault {
    const { hosts } = this.#system;
    const victim = this.#random.chance(0.7) ? this.#server() : this.#random.pick(hosts);
    const isOtherWrong = hosts.some(({ host }) => host.hasWrongClock);
    const sizeMs = isOtherWrong ? 0 : this.#random.pick([60_000, 3_600_000, 365 * 86_400_000]);
    const stepMs = this.#random.pick([sizeMs, -sizeMs]);
    victim.host.shiftWallClock(stepMs);
    const text = `wrong clock: ${victim.name} by ${stepMs / 1_000} s`;
    return { text, hosts: [victim], repair: () => victim.host.shiftWallClock(-stepMs) };
  }

  slowDisks(): LastingFault {
    const hosts = this.#random.pick([[this.#server()], this.#system.servers]);
    const flushMs = this.#random.pick([300, 700, 2_000]);
    const set = (ms: number) => {
      for (const { host } of hosts) host.disk.slowFlushMs = ms;
    };
    set(flushMs);
    return { text: `flushes of ${flushMs} ms: ${this.#names(hosts)}`, hosts, repair: () => set(0) };
  }

  blockReceivers(): LastingFault {
    const { servers, receivers } = this.#system;
    const hosts = this.#random.pick([[this.#server()], servers]);
    const names = this.#random.pick([receiverNames, [this.#random.pick(receiverNames)]]);
    const text = `receivers blocked: ${this.#names(hosts)} | ${names.join(' ')}`;
    return { text, hosts, repair: receivers.block(hosts, names) };
  }

  #cut(what: string, [a, b]: Sides, rule: FirewallRule = {}): LastingFault {
    const text = `${what}: ${this.#names(a)} ${rule.isOneWay ? '→' : '|'} ${this.#names(b)}`;
    return { text, hosts: a, repair: this.#system.cut(a, b, rule) };
  }

  /** Some hosts with at most half of the servers, and all others. */
  #halves(): Sides {
    const { hosts, servers, clients } = this.#system;
    const ordered = [...new Set([this.#server(), ...this.#random.shuffle(servers)])];
    const count = this.#random.pick([0, 1, 1, Math.floor(servers.length / 2)]);
    const hasClients = count === 0 || this.#random.chance(0.75);
    const side = [...ordered.slice(0, count), ...(hasClients ? this.#some(clients) : [])];
    return [side, hosts.filter((host) => !side.includes(host))];
  }

  /** Two groups that are not the whole cluster. */
  #groups(): Sides {
    const { hosts, servers, clients } = this.#system;
    const server = this.#server();
    const [, ...others] = this.#random.shuffle(hosts);
    const some = this.#some(others.slice(1));
    const zone = this.#some(clients.slice(1));
    return this.#random.pick<Sides>([
      [[server], clients],
      [[server], this.#some(servers.filter((each) => each !== server))],
      [zone, clients.filter((host) => !zone.includes(host))],
      [some, this.#some(others.filter((host) => !some.includes(host)))],
    ]);
  }

  #anySides(): Sides {
    return this.#random.chance(0.5) ? this.#halves() : this.#groups();
  }

  #allOrSides(): Sides {
    const { hosts } = this.#system;
    return this.#random.chance(0.5) ? [hosts, hosts] : this.#anySides();
  }

  /** Often the leader. */
  #server(): SystemHost {
    const { leader, servers } = this.#system;
    return leader !== undefined && this.#random.chance(0.3) ? leader : this.#random.pick(servers);
  }

  #some(hosts: readonly SystemHost[]): SystemHost[] {
    return this.#random.shuffle(hosts).slice(0, this.#random.int(1, hosts.length + 1));
  }

  #names(hosts: readonly SystemHost[]): string {
    return hosts.length === this.#system.hosts.length ? 'all' : hosts.map(({ name }) => name).join(' ');
  }
}
