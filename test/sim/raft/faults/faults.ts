/**
 * Injects random faults into a cluster. Most of them end after some time; `heal` ends all of them before the
 * liveness phase.
 */

import type { CrashKind } from '../../machine/disk.ts';
import type { SeededRandom } from '../../machine/random.ts';
import type { RaftCluster } from '../cluster.ts';
import { type FaultClass, randomLinkQuality } from '../configuration.ts';
import type { RaftServer } from '../server.ts';
import { injectAgentFault } from './agents.ts';
import { injectMembershipFault } from './membership.ts';
import { injectNetworkFault, isolatePausedLeader } from './network.ts';

export interface FaultTools {
  readonly cluster: RaftCluster;
  readonly random: SeededRandom;
  /** Runs the callback after a random time in this range, unless the safety phase has ended. */
  later(fromMs: number, toMs: number, run: () => void): void;
}

export class Faults {
  readonly #cluster: RaftCluster;
  readonly #random: SeededRandom;
  readonly #tools: FaultTools;
  /** Number of faults by class. */
  readonly injected = new Map<FaultClass, number>();
  /** They remove the rules of the firewall. */
  readonly #repairs: (() => void)[] = [];
  #over = false;

  constructor(cluster: RaftCluster) {
    this.#cluster = cluster;
    this.#random = cluster.random.fork('faults');
    this.#tools = {
      cluster,
      random: this.#random,
      later: (fromMs, toMs, run) => {
        cluster.clock.after(this.#random.between(fromMs, toMs), () => {
          if (!this.#over) run();
        });
      },
    };
  }

  get count(): number {
    return [...this.injected.values()].reduce((sum, count) => sum + count, 0);
  }

  start(): void {
    const { firstFaultMs, faultEveryMs, faults } = this.#cluster.configuration;
    const next = () => {
      const name = this.#random.pick(faults);
      const text = this.#inject(name);
      if (text !== null) {
        this.injected.set(name, (this.injected.get(name) ?? 0) + 1);
        this.#cluster.note(`${name}: ${text}`);
      }
      this.#tools.later(0, 2 * faultEveryMs, next);
    };
    this.#tools.later(firstFaultMs, firstFaultMs + faultEveryMs, next);
  }

  /** Ends all faults and injects no more. Servers in `except` stay killed or paused. */
  heal(except: readonly RaftServer[]): void {
    this.#over = true;
    const cluster = this.#cluster;
    for (const repair of this.#repairs) repair();
    cluster.network.heal();
    cluster.network.linkQuality = randomLinkQuality(this.#random, 0.05);
    for (const server of cluster.servers) {
      server.onSend = null;
      server.host.disk.onOperation = null;
      server.host.disk.slowMs = 0;
      server.host.disk.injectedErrors.length = 0;
      server.host.disk.release();
      if (except.includes(server)) continue;
      server.host.resume();
      server.host.setClockSpeed(1);
      if (server.isLeaving) server.host.kill();
      if (!server.host.up) server.start();
    }
    for (const agent of cluster.system.clients) {
      agent.host.disk.slowMs = 0;
      agent.host.disk.release();
      agent.host.resume();
      if (!agent.host.up) agent.start();
    }
  }

  /** Describes the fault; null when it is not possible now. */
  #inject(name: FaultClass): string | null {
    switch (name) {
      case 'linkQuality':
      case 'partition':
        return injectNetworkFault(this.#tools, name);
      case 'crash':
        return this.#crash();
      case 'crashPoint':
        return this.#crashAtNextSteps();
      case 'pause':
        return this.#pause();
      case 'isolatedLeader':
        return isolatePausedLeader(this.#tools);
      case 'disk':
        return this.#injectDiskFault();
      case 'clock':
        return this.#setClock();
      case 'membership':
        return injectMembershipFault(this.#tools);
      case 'snapshot':
        return this.#takeSnapshots();
      case 'gossip':
        return this.#blockGossip();
      case 'agents':
        return injectAgentFault(this.#tools);
    }
  }

  /** Ends one or several servers: the process only, or the host, which loses unsynced writes. */
  #crash(): string | null {
    const up = this.#cluster.servers.filter(({ host }) => host.up);
    if (up.length === 0) return null;
    const count = this.#random.chance(0.6) ? 1 : this.#random.int(1, up.length + 1);
    const victims = this.#random.shuffle(up).slice(0, count);
    if (count === 1 && this.#random.chance(0.4)) victims[0] = this.#cluster.leader ?? victims[0]!;
    const how = this.#random.pick(['kill', 'all', 'some', 'torn'] as const);
    for (const victim of victims) this.#end(victim, how);
    return `${victims.map(({ name }) => name).join(' ')} ${how === 'kill' ? 'killed' : `lost power (${how})`}`;
  }

  #end(victim: RaftServer, how: CrashKind | 'kill'): void {
    victim.onSend = null;
    victim.host.disk.onOperation = null;
    if (how === 'kill') victim.host.kill();
    else victim.host.crash(how);
    this.#tools.later(10, this.#random.pick([500, 3_000, 10_000]), () => {
      if (!victim.host.up && this.#cluster.servers.includes(victim)) victim.start();
    });
  }

  /** Ends a server before one of its next disk operations or messages. */
  #crashAtNextSteps(): string | null {
    const victim = this.#upServer();
    if (victim === undefined) return null;
    const how = this.#random.pick(['kill', 'all', 'some', 'torn'] as const);
    let left = this.#random.int(0, 25);
    const step = () => {
      left -= 1;
      if (left >= 0) return;
      this.#cluster.note(`${victim.name} reaches its crash point (${how})`);
      this.#end(victim, how);
    };
    const where = this.#random.pick(['disk', 'disk', 'message'] as const);
    // So that the crash may interrupt a snapshot.
    if (where === 'disk' && this.#random.chance(0.5)) victim.consensus?.snapshotter.take();
    if (where === 'disk') victim.host.disk.onOperation = step;
    else victim.onSend = step;
    return `${victim.name} will crash at ${where === 'disk' ? 'disk operation' : 'message'} ${left + 1}`;
  }

  #pause(): string | null {
    const victim = this.#runningServer();
    if (victim === undefined) return null;
    const { host } = victim;
    host.pause();
    this.#tools.later(50, this.#random.pick([500, 3_000, 15_000]), () => host.resume());
    return `${victim.name} is paused`;
  }

  #injectDiskFault(): string | null {
    const victim = this.#upServer();
    if (victim === undefined) return null;
    const { disk } = victim.host;
    switch (this.#random.int(0, 3)) {
      case 0: {
        disk.slowMs = this.#random.pick([5, 50, 300]);
        this.#tools.later(1_000, 10_000, () => {
          disk.slowMs = 0;
        });
        return `${victim.name} has a slow disk (${disk.slowMs} ms)`;
      }
      case 1:
        disk.hang();
        this.#tools.later(200, 10_000, () => disk.release());
        return `${victim.name}'s disk hangs`;
      default: {
        const name = this.#random.pick(['write', 'sync', 'syncFolder', 'rename', 'open']);
        const code = this.#random.pick(['EIO', 'ENOSPC']);
        victim.host.failNextDiskOperation(name, code);
        // After a failed sync, the restarted server may read data that is not durable. A power loss then
        // removes it.
        if (this.#random.chance(0.5))
          this.#tools.later(1_000, 6_000, () => victim.host.up && this.#end(victim, 'all'));
        return `${victim.name}'s next ${name} fails with ${code}`;
      }
    }
  }

  #setClock(): string {
    const victim = this.#random.pick(this.#cluster.servers);
    const byMs = this.#random.pick([-3_600_000, -5_000, 5_000, 3_600_000]);
    victim.host.shiftWallClock(byMs);
    return `the wall clock of ${victim.name} is changed by ${byMs / 1_000} s`;
  }

  /** Takes snapshots on some servers, or trims the event log. */
  #takeSnapshots(): string {
    const cluster = this.#cluster;
    const { leader } = cluster;
    if (leader !== undefined && this.#random.chance(0.3)) {
      const { raftNode, events } = leader.consensus!;
      const firstKept = Math.max(1, events.last - this.#random.int(0, 50));
      raftNode.propose({ kind: 'events.trim', firstKept }).catch(() => {});
      return `events before ${firstKept} are trimmed`;
    }
    const takers = this.#random
      .shuffle(cluster.servers)
      .slice(0, this.#random.int(1, cluster.servers.length + 1));
    for (const { consensus } of takers) consensus?.snapshotter.take();
    return `snapshots on ${takers.map(({ name }) => name).join(' ')}`;
  }

  /** The other members suspect a healthy host, and may declare it failed. */
  #blockGossip(): string {
    const { system } = this.#cluster;
    const victim = this.#random.pick(system.hosts);
    const repair = system.split([victim], { traffic: ['gossip-udp', 'gossip-tcp'] });
    this.#repairs.push(repair);
    this.#tools.later(3_000, 15_000, repair);
    return `the gossip of ${victim.name} is blocked`;
  }

  #upServer(): RaftServer | undefined {
    const up = this.#cluster.servers.filter(({ host }) => host.up);
    if (up.length === 0) return undefined;
    return this.#random.chance(0.3) ? (this.#cluster.leader ?? up[0]) : this.#random.pick(up);
  }

  #runningServer(): RaftServer | undefined {
    const running = this.#cluster.servers.filter(({ host }) => host.running);
    if (running.length === 0) return undefined;
    const { leader } = this.#cluster;
    return this.#random.chance(0.3) && leader?.host.running ? leader : this.#random.pick(running);
  }
}
