/**
 * Records who could reach whom, from the processes, disks and firewall rules of the simulator, and gives that
 * to the checkers. It asks no agent for its opinion.
 */
import { learnedMs, untoldFailure, untoldOutage } from '../checkers/own-failures.ts';
import { Periods } from '../checkers/periods.ts';
import { allTraffic, blocksAll, type FirewallRule, type Traffic } from '../machine/firewall.ts';
import type { WholeSystem } from './cluster.ts';
import type { SystemHost } from './host.ts';
import { receiverNames } from './receivers.ts';

const sampleMs = 250;

export class Truth {
  readonly #system: WholeSystem;
  /** By the name of the condition. */
  readonly #conditions = new Map<string, Periods>();
  /** The simulations with checkers of their own do not start this one. */
  #isStarted = false;
  #sampled = { state: '', rules: [] as readonly FirewallRule[] };

  constructor(system: WholeSystem) {
    this.#system = system;
  }

  start(): void {
    this.#isStarted = true;
    this.sample();
    this.#system.clock.after(sampleMs, () => this.start());
  }

  /**
   * Call it before each fault, or a state that lasts less than the interval is missed. Call it also when a
   * host returns or a fault is repaired, because the event log can have the return a few milliseconds later.
   */
  sample(): void {
    if (!this.#isStarted) return;
    const { hosts, network, receivers } = this.#system;
    const { rules } = network.firewall;
    let state = `${receivers.changes} ${this.#system.tcp.blocked.size}`;
    for (const { up, host, history } of hosts)
      state += ` ${up && host.running} ${host.starts} ${host.disk.isFull} ${history.changes}`;
    if (state !== this.#sampled.state || rules !== this.#sampled.rules) {
      this.#sampled = { state, rules };
      this.#recordHosts();
      this.#recordOwnFailures();
    }
  }

  #recordHosts(): void {
    const { hosts, servers, clock } = this.#system;
    const quorum = this.#undisturbedQuorum();
    const isDisturbed =
      this.#system.network.firewall.rules.length + this.#system.tcp.blocked.size > 0 ||
      hosts.some(({ host }) => host.disk.isFull);
    const connected = new Set(quorum);
    // Even a link in one direction carries the refutation of a suspicion.
    for (const near of connected)
      for (const far of hosts) if (runs(far) && !this.#isSeparated(near, far)) connected.add(far);
    for (const host of hosts) {
      const linked = servers.filter((server) => allTraffic.some((kind) => this.#isOpen(host, server, kind)));
      const isCutOff = linked.length < servers.length && !this.#isMajority(linked.filter(runs));
      const isUnheard = this.#isUnheard(host);
      for (const history of host.histories) {
        const isCurrent = history === host.history;
        history.cutOff.set(isCurrent && isCutOff, clock.nowMs());
        history.unheard.set(isUnheard, clock.nowMs());
        history.disturbed.set(isDisturbed, clock.nowMs());
        history.gone.set(quorum.length > 0 && !(isCurrent && connected.has(host)), clock.nowMs());
      }
    }
  }

  /**
   * True if the servers may never learn of a leave of this host in time. That is so if its gossip reaches no
   * running server, and servers that start later may get their member list from an agent that has not heard
   * it either.
   */
  #isUnheard(host: SystemHost): boolean {
    const others = this.#system.hosts.filter((other) => other !== host && runs(other));
    const reached = new Set([host]);
    for (const near of reached)
      for (const far of others) if (this.#isOpen(near, far, 'gossip-udp')) reached.add(far);
    const hearing = others.filter((other) => reached.has(other));
    if (hearing.some(({ isServer }) => isServer)) return false;
    return hearing.length === 0 || hearing.length < others.length;
  }

  #recordOwnFailures(): void {
    const { hosts, servers, receivers } = this.#system;
    for (const server of servers) {
      for (const name of receiverNames)
        this.#set(`${server.host.name} reaches ${name}`, works(server) && receivers.reaches(server, name));
    }
    const working = servers.filter(works);
    const canRecord = working.some((leader) =>
      this.#isMajority(working.filter((server) => this.#isOpen(leader, server, 'rpc'))),
    );
    this.#whenItLasts('no quorum', !canRecord, (fromMs) => [untoldOutage(receivers, this.#since(fromMs))]);
    for (const host of hosts) {
      for (const history of host.histories) {
        const node = history.name;
        for (const [check, status] of history.statuses()) {
          const fails = status === 'critical' && runs(host) && history === host.history;
          this.#whenItLasts(`${node}/${check} fails`, fails, (fromMs) =>
            receiverNames.map((name) =>
              untoldFailure(receivers, { ...this.#since(fromMs), node, check }, name),
            ),
          );
        }
      }
    }
  }

  /** Calls `check` when the condition has been true for `learnedMs`. */
  #whenItLasts(name: string, isTrue: boolean, check: (fromMs: number) => string[]): void {
    const { clock, violations } = this.#system;
    const fromMs = clock.nowMs();
    const periods = this.#set(name, isTrue);
    if (periods.list.at(-1)?.fromMs !== fromMs) return;
    clock.after(learnedMs, () => {
      if (!periods.covers(fromMs, clock.nowMs())) return;
      for (const text of check(fromMs)) violations.check(text === '', 'own failures are told', () => text);
    });
  }

  #set(name: string, isTrue: boolean): Periods {
    const periods = this.#conditions.get(name) ?? new Periods();
    this.#conditions.set(name, periods);
    periods.set(isTrue, this.#system.clock.nowMs());
    return periods;
  }

  #since(fromMs: number) {
    const reachable = receiverNames.filter((name) =>
      this.#system.servers.some(({ host }) =>
        this.#conditions.get(`${host.name} reaches ${name}`)?.covers(fromMs, fromMs + learnedMs),
      ),
    );
    return { fromMs, reachable };
  }

  /** A majority of the servers with no fault on the RPC connections among them; empty if there is none. */
  #undisturbedQuorum(): SystemHost[] {
    const working = this.#system.servers.filter(works);
    for (const first of working) {
      const group = [first];
      for (const next of working) {
        if (next !== first && group.every((each) => this.#rules(each, next, 'rpc').length === 0))
          group.push(next);
      }
      if (this.#isMajority(group)) return group;
    }
    return [];
  }

  #isMajority(servers: readonly SystemHost[]): boolean {
    return servers.length > this.#system.servers.length / 2;
  }

  /** Messages pass in both directions, though perhaps only small ones, or not at the first attempt. */
  #isOpen(a: SystemHost, b: SystemHost, traffic: Traffic): boolean {
    return !this.#rules(a, b, traffic).some(blocksAll);
  }

  #isSeparated(a: SystemHost, b: SystemHost): boolean {
    return allTraffic.every((kind) =>
      this.#rules(a, b, kind).some((rule) => blocksAll(rule) && !rule.isOneWay),
    );
  }

  #rules(a: SystemHost, b: SystemHost, traffic: Traffic): FirewallRule[] {
    return this.#system.network.firewall.rulesBetween({ from: a.host.site, to: b.host.site, traffic });
  }
}

function runs({ up, host }: SystemHost): boolean {
  return up && host.running;
}

function works(server: SystemHost): boolean {
  return runs(server) && !server.host.disk.isFull;
}
